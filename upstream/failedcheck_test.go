package upstream

import (
	"slices"
	"testing"
	"time"
)

func TestDatagramsFailOverWhileAllChecksFail(t *testing.T) {
	backends := backendsOf(1, 1, 1)
	edit(backends[2], func(e *Endpoint) { e.Priority = 1 })
	for _, b := range backends {
		b.SetHealth(Down, start)
	}
	o := Options{Datagrams: true, PanicThreshold: 1}
	o.Passive = PassiveOptions{MaxFailedAttempts: 1, FailureWindow: time.Minute, EjectionTime: time.Minute}
	p := poolOf(o, backends...)
	if b, err := p.Acquire(0, backends[:2], start); b != backends[2] {
		t.Errorf("a retry does not reach the backup: %v", err)
	}
	for i, want := range [][]int{{1}, {2}, {2}} {
		p.Refused(backends[i], start.Add(time.Second))
		p.Update(o, backends, start.Add(time.Second))
		if got := inUse(p, backends); !slices.Equal(got, want) || !p.Stats().Panic || p.Stats().Usable != 0 {
			t.Errorf("after port %d has closed: %v in use, want %v in panic mode; %+v", i, got, want, p.Stats())
		}
	}
}

// The last usable backend closes its port. The other one has been ejected, or fails only its check.
func TestDatagramsLeaveTheLastClosedPort(t *testing.T) {
	for _, health := range []Health{Up, Down} {
		backends := backendsOf(1, 1)
		backends[0].SetHealth(health, start)
		o := Options{Datagrams: true, PanicThreshold: 1}
		o.Passive = PassiveOptions{MaxFailedAttempts: 1, FailureWindow: time.Minute, EjectionTime: time.Minute}
		p := poolOf(o, backends...)
		for second, closed := range []int{0, 1, 1} {
			now := start.Add(time.Duration(second+1) * time.Second)
			p.Refused(backends[closed], now)
			p.Update(o, backends, now)
		}
		if got := inUse(p, backends); !slices.Equal(got, []int{0}) {
			t.Errorf("first backend %v: %v in use, want only the first", health, got)
		}
	}
}
