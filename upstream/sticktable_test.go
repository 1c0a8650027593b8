package upstream

import (
	"errors"
	"net/netip"
	"testing"
	"time"
)

type mapStickTable map[uint64]uint64

func (m mapStickTable) Lookup(key uint64) uint64 { return m[key] }

func (m mapStickTable) Swap(key, old, server uint64) bool {
	if m[key] == old {
		m[key] = server
	}
	return m[key] == server
}

func TestStickTableFollowsTheBackendState(t *testing.T) {
	for _, tt := range []struct {
		name           string
		change         func(*Backend)
		stays, returns bool
	}{
		{"weight 0", func(b *Backend) { edit(b, func(e *Endpoint) { e.Weight = 0 }) }, true, true},
		{"backup tier", func(b *Backend) { edit(b, func(e *Endpoint) { e.Priority = 1 }) }, true, true},
		{"full", func(b *Backend) { limitAll([]*Backend{b}, 1) }, false, true},
		{"unchecked", (*Backend).SetUnproven, false, true},
		{"down", func(b *Backend) { b.SetHealth(Down, start) }, false, false},
		{"draining", func(b *Backend) { b.SetDraining(true, start) }, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o, backends := Options{Stick: &mapStickTable{}}, backendsOf(1, 1, 1)
			p := poolOf(o, backends...)
			first := mustAcquire(t, p, 1, start)
			check := func(when string, want bool) {
				p.Update(o, backends, start)
				for range 4 {
					if got := mustAcquire(t, p, 1, start) == first; got != want {
						t.Fatalf("%s: the client has its first backend: %t, want %t", when, got, want)
					}
				}
			}
			tt.change(first)
			check("after the change", tt.stays)
			first.SetEndpoint(Endpoint{Weight: 1})
			first.SetHealth(Up, start)
			first.SetDraining(false, start)
			check("after the recovery", tt.returns)
		})
	}
}

func TestStickTableRespectsHoldsAndRetries(t *testing.T) {
	o, backends := Options{Stick: &mapStickTable{}, Queue: QueueOptions{Limit: 1}}, backendsOf(1, 1, 1)
	p := poolOf(o, backends...)
	first := mustAcquire(t, p, 1, start)
	second, err := p.Acquire(1, []*Backend{first}, start)
	if err != nil || second == first {
		t.Fatalf("the retry got the same backend, or the error %v", err)
	}
	o.HeldUntil = start.Add(time.Second)
	p.Update(o, backends, start)
	var granted *Backend
	_, err = p.Acquire(1, nil, start)
	if !errors.Is(err, ErrFull) || p.Wait(&Waiter{Key: 1, Grant: func(b *Backend) { granted = b }}) != nil || granted != nil {
		t.Fatal("a known client does not wait during a hold")
	}
	p.Update(o, backends, o.HeldUntil)
	if granted != second {
		t.Error("the held client did not get the backend of its retry")
	}
}

func TestIgnorePort(t *testing.T) {
	for _, strategy := range Strategies() {
		if !strategy.Hashes() {
			continue
		}
		pool := func(addrs ...string) *Pool {
			var backends []*Backend
			for _, a := range addrs {
				backends = append(backends, NewBackend("shop", Endpoint{Addr: netip.MustParseAddrPort(a), Weight: 1}))
			}
			return poolOf(Options{Strategy: strategy, IgnorePort: true}, backends...)
		}
		ike := pool("10.0.0.1:500", "10.0.0.1:501", "10.0.0.2:500")
		nat := pool("10.0.0.2:4500", "10.0.0.1:4501", "10.0.0.1:4500")
		for key := range uint64(900) {
			a, b := mustAcquire(t, ike, mix(key), start).Addr(), mustAcquire(t, nat, mix(key), start).Addr()
			if a.Addr() != b.Addr() || a.Port()+4000 != b.Port() {
				t.Fatalf("%s: key %d reaches %s and %s", strategy, key, a, b)
			}
		}
		for _, b := range ike.Backends() {
			if b.Active() < 240 {
				t.Errorf("%s: %s has %d of 900 keys", strategy, b.Addr(), b.Active())
			}
		}
	}
}
