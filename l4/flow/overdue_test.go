package flow

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

// TestQuietBackends sends 20 requests to three backends. Each lost request takes a second.
func TestQuietBackends(t *testing.T) {
	samePort := func(int) Key { return keyOf(1) }
	newPort := func(n int) Key { return Key{netip.AddrPortFrom(keyOf(1).Client.Addr(), uint16(1+n)), local} }
	for name, tt := range map[string]struct {
		strategy              upstream.Strategy
		key                   func(int) Key
		quiet                 int  // this many backends ignore the requests, in the order of their first use
		busy                  bool // all backends respond to other clients
		wantLost, wantEjected int
	}{
		"retransmissions":      {upstream.HRW, samePort, 1, false, 1, 0},
		"new ports":            {upstream.WRR, newPort, 1, false, 1, 0},
		"new ports and a hash": {upstream.HRW, newPort, 1, false, 1, 0},
		"many clients":         {upstream.First, func(n int) Key { return keyOf(n / 2) }, 1, false, 5, 1},
		"two are dead":         {upstream.HRW, newPort, 2, false, 2, 0},
		"all ignore a client":  {upstream.WRR, newPort, 3, false, 20, 0},
		"all ignore a flow":    {upstream.WRR, samePort, 3, false, 20, 0},
		"others get responses": {upstream.HRW, newPort, 1, true, 20, 0},
	} {
		o := passive
		o.Strategy = tt.strategy
		backends := backendsOf(3)
		pool := poolOf(o, backends...)
		s := newExecutor(t, Options{Pick: func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error) {
			c, err := through(pool, 0, nil)(key, tried, now)
			c.ResponseTimeout = time.Second
			return c, err
		}})
		quiet := map[*upstream.Backend]bool{}
		var lost, ejected int
		for n := range 20 {
			actions := s.table.FromClient(tt.key(n), 10, s.now, nil)
			s.run(actions)
			f := actions[0].Flow
			if len(quiet) < tt.quiet {
				quiet[f.Backend()] = true
			}
			s.after(time.Millisecond)
			if tt.busy {
				for _, b := range backends {
					pool.Succeeded(b, s.now)
				}
			}
			if quiet[f.Backend()] {
				lost++
				s.after(time.Second)
			} else {
				s.run(s.table.FromBackend(f, 10, s.now, nil))
			}
			pool.Update(o, backends, s.now)
		}
		for _, b := range backends {
			ejected += int(b.Stats().Ejections)
		}
		if lost != tt.wantLost || ejected != tt.wantEjected {
			t.Errorf("%s: got %d lost and %d ejected, want %d and %d", name, lost, ejected, tt.wantLost, tt.wantEjected)
		}
		s.after(idle)
		if got := active(backends); got != 0 || s.table.waits != (waitList{}) {
			t.Errorf("%s: got %d slots and the waits %v at the end, want none", name, got, s.table.waits)
		}
	}
}

func TestRetransmissionMovesOnlyForAccounting(t *testing.T) {
	const login, accounting = 1, 4
	for code, want := range map[byte]bool{login: false, accounting: true} {
		o, backends := passive, backendsOf(2)
		o.Strategy = upstream.First
		pool := poolOf(o, backends...)
		pick := through(pool, 0, nil)
		x := newExecutor(t, Options{Pick: func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error) {
			c, err := pick(key, tried, now)
			c.ResponseTimeout = 2 * time.Second
			return c, err
		}})
		request := [20]byte{code, 0, 0, 20}
		for _, answered := range []bool{true, false, true} {
			x.after(3 * time.Second)
			x.client(1, len(request))
			x.flow(1).Inspect(request[:])
			if answered {
				x.backend(1, 20)
			}
		}
		if moved := x.flow(1).Backend() != backends[0]; moved != want {
			t.Errorf("code %d: got moved %t, want %t", code, moved, want)
		}
		if bypassed := !pool.BypassedAt(backends[0]).IsZero(); bypassed != want {
			t.Errorf("code %d: got bypassed %t, want %t", code, bypassed, want)
		}
		pool.Succeeded(backends[0], x.now)
		if !pool.BypassedAt(backends[0]).IsZero() {
			t.Errorf("code %d: the server counts as bypassed after a response", code)
		}
	}
}
