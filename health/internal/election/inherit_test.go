package election

import (
	"encoding"
	"reflect"
	"testing"

	"github.com/weirlb/weir/health/internal/failure"
)

// upgrade returns a node that continues with the exported state. Its sessions have new numbers.
func (n *testNode) upgrade() *testNode {
	next := &testNode{
		testService: n.testService, peers: &Election{clock: n.tick}, check: n.check, due: map[string]bool{},
		results: map[string]error{},
	}
	exported, err := n.peers.Export()
	if err == nil {
		err = next.peers.Import(exported)
	}
	if err != nil {
		n.t.Fatalf("%v", err)
	}
	for name, st := range n.servers {
		if st != nil {
			st.Session += 1000
		}
		next.peers.Join(serverAddr(name), &Follower{func() { next.due[name] = true }})
	}
	return next
}

func TestUpgradePassesOnAllOfTheState(t *testing.T) {
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		switch kind := typ.Kind(); {
		case typ.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		case kind == reflect.Pointer, kind == reflect.Map, kind == reflect.Slice, kind == reflect.Array:
			visit(typ.Elem())
		case kind == reflect.Struct:
			for f := range typ.Fields() {
				if f.Tag.Get("json") == "-" {
					continue
				}
				if !f.IsExported() {
					t.Errorf("an upgrade would lose %v.%s, because it is not exported", typ, f.Name)
				}
				visit(f.Type)
			}
		case kind == reflect.Interface, kind == reflect.Func, kind == reflect.Chan:
			t.Errorf("the state contains %v, which an upgrade cannot pass on", typ)
		}
	}
	visit(reflect.TypeFor[state]())
}

func TestUpgradeRemembersWhichClaimCameFirst(t *testing.T) {
	s := newTestService(t, writable(), readOnly())
	n := s.start(PrimaryRecord{})
	n.expect("a")
	s.servers["b"].Role = failure.Primary
	n = n.upgrade()
	n.expect("a")
	n.expectConflict("b", "started to accept writes")
}

func TestUpgradeTellsAPromotionFromARestart(t *testing.T) {
	for run, promoted := range map[uint64]bool{1: true, 2: false} {
		s := newTestService(t, writable(), &Standing{Role: failure.Replica, Run: 1})
		n := s.start(PrimaryRecord{})
		n.expect("a")
		n = n.upgrade()
		s.servers["b"] = &Standing{Role: failure.Primary, Run: run}
		n.probe("b")
		if got := n.peers.core.Servers[serverAddr("b")].provesPromotion(); got != promoted {
			t.Errorf("instance %d: counts as promoted: %t, want %t", run, got, promoted)
		}
	}
}

func TestUpgradeDropsRemovedServers(t *testing.T) {
	s := newTestService(t, writable(), readOnly())
	n := s.start(PrimaryRecord{})
	n.expect("a")
	delete(s.servers, "a")
	s.servers["b"].Role = failure.Primary
	n.upgrade().expect("b")
}

func TestUpgradeKnowsAddressesOfThePrimaryBeforeTheirProbes(t *testing.T) {
	s := newTestService(t, &Standing{Role: failure.Primary, Run: 1}, &Standing{Role: failure.Primary, Run: 1}, readOnly())
	n := s.start(PrimaryRecord{})
	n.expect("ab")
	clear(s.servers)
	n = n.upgrade().upgrade()
	n.peers.Join(serverAddr("b"), &Follower{func() {}}) // the next upgrade comes before its first probe
	next := n.upgrade().peers
	for name, want := range map[string]bool{"a": true, "b": true, "c": false} {
		if got := next.IsPrimary(serverAddr(name)); got != want {
			t.Errorf("%s leads to the primary: %t, want %t", name, got, want)
		}
	}
}
