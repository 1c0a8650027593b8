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
