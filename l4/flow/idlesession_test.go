package flow

import (
	"net/netip"
	"testing"
	"time"
)

func TestIdleSessionStays(t *testing.T) {
	for name, tt := range map[string]struct {
		flows, sockets   *Limit
		oneWay, draining bool
		want             int // idle timeouts
	}{
		"session":     {want: 10},
		"one-way":     {oneWay: true, want: 1},
		"drain":       {draining: true, want: 1},
		"few flows":   {flows: NewLimit(3), want: 1},
		"few sockets": {sockets: NewLimit(3), want: 1},
	} {
		backends := backendsOf(1)
		pick := through(poolOf(retries, backends...), 0, nil)
		x := newExecutor(t, Options{Pick: pick, SessionTimeout: 10 * time.Minute, Flows: tt.flows, Sockets: tt.sockets})
		x.client(1, 10)
		if !tt.oneWay {
			x.backend(1, 10)
		}
		backends[0].SetDraining(tt.draining, x.now)
		got := 0
		for ; x.table.Len() > 0 && got < 20; got++ {
			x.after(idle)
		}
		if got != tt.want {
			t.Errorf("%s: ended after %d timeouts, want %d", name, got, tt.want)
		}
		x.checkEmpty(backends)
	}
}

type admittedFlows int

func (n *admittedFlows) Enter(netip.Addr, time.Time) DropReason {
	*n++
	return NotDropped
}

func (n *admittedFlows) Leave(netip.Addr) { *n-- }

func TestIdleSessionDoesNotCountForItsClient(t *testing.T) {
	var admitted admittedFlows
	o := Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil), SessionTimeout: time.Hour, Gate: &admitted}
	x, upgraded := newExecutor(t, o), newExecutor(t, o)
	check := func(x *executor, want admittedFlows, wantIdle time.Duration) {
		t.Helper()
		if got := x.table.Idle(x.flow(1), x.now); admitted != want || got != wantIdle {
			t.Errorf("got %d admitted and %v idle, want %d and %v", admitted, got, want, wantIdle)
		}
	}
	x.client(1, 10)
	x.backend(1, 10)
	x.after(idle)
	check(x, 0, idle)
	x.table.Each(func(f *Flow, s Snapshot) { upgraded.table.Restore(s, f.assignment, x.now) })
	check(upgraded, 0, idle)
	expect(t, "after the pause", x.client(1, 10), "backend")
	check(x, 1, 0)
}
