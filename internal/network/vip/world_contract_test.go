package vip

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// hostRig has two hosts, "a" and "b", that serve TCP and UDP on contractAddress, and a client.
type hostRig interface {
	on(name string, f func(host))
	// dial opens a session. send returns the name of the host that responds, "reset" or "silence".
	dial(kind packetKind) (f Flow, send func(patience time.Duration) string)
}

var contractAddress = Address{IP: netip.MustParseAddr("10.99.0.200")}

// checkHostContract checks the behavior of Linux on which the simulation relies. It moves an address from a to b.
func checkHostContract(t *testing.T, rig hostRig) {
	addr, macs := contractAddress, make(map[string]macAddr)
	must := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	eventually := func(name, what string, holds func(host) bool) {
		t.Helper()
		rig.on(name, func(h host) {
			if !weirtest.Poll(time.Minute, func() bool { return holds(h) }) {
				t.Errorf("%s: want %s", name, what)
			}
		})
	}
	wantState := func(name, other string, state kernelState, answers bool) {
		t.Helper()
		eventually(name, "another state in the kernel", func(h host) bool {
			h.refresh([]Address{addr})
			h.listRules()
			present, _ := h.has(addr.IP)
			return h.resume(addr) == state && present == (state != stateNone) &&
				h.hasRules(addr) == (state > stateOwned)
		})
		eventually(other, "another result of the query", func(h host) bool {
			answered, err := h.query(addr, macAddr{})
			return err == nil && answered == answers
		})
	}
	want := func(what string, send func(time.Duration) string, result string) {
		t.Helper()
		patience := time.Minute
		if result == "silence" {
			patience = 100 * ms
		}
		if got := send(patience); got != result {
			t.Errorf("%s: got %s, want %s", what, got, result)
		}
	}
	wantObserved := func(name string, o Observation) {
		t.Helper()
		eventually(name, "an observation", func(h host) (found bool) {
			for len(h.observations()) > 0 && !found {
				found = <-h.observations() == o
			}
			return found
		})
	}
	take := func(h host) {
		must(h.assign(addr, maxLease))
		must(h.announce(addr))
	}
	for _, name := range []string{"a", "b"} {
		rig.on(name, func(h host) {
			h.refresh([]Address{addr})
			must(h.testRules(addr))
			macs[name] = h.mac(addr)
		})
	}
	wantState("a", "b", stateNone, false)

	rig.on("a", take)
	higher, mark := macs["b"].String() > macs["a"].String(), newMark(ownerMark, 1, 1)
	wantObserved("b", Observation{IP: addr.IP, From: macs["a"], Higher: higher, Announces: true})
	rig.on("a", func(h host) { must(h.probe(addr, mark)) })
	wantObserved("b", Observation{IP: addr.IP, From: macs["a"], Higher: higher, Mark: mark})
	wantState("a", "b", stateOwned, true)
	conn, old := rig.dial(tcpData)
	flow, listed := rig.dial(udpData)
	want("a connection", old, "a")
	_, unlisted := rig.dial(tcpData)
	want("a second connection", unlisted, "a")

	rig.on("b", func(h host) {
		must(h.forward(addr, forwarding{previous: macs["a"]}))
		take(h)
	})
	rig.on("a", func(h host) {
		must(h.drain(addr, forwarding{}, maxLease))
		must(h.assign(addr, maxLease))
	})
	wantState("a", "b", stateDraining, false)
	wantState("b", "a", stateForwarding, true)
	for name, other := range map[string]string{"a": "b", "b": "a"} {
		eventually(name, "a forwarded packet", func(h host) bool {
			want("a connection of the previous owner", old, "a")
			seen, err := h.sawForwarded(addr, macs[other])
			return err == nil && seen
		})
	}
	_, fresh := rig.dial(tcpData)
	want("a new connection", fresh, "b")
	want("an unlisted flow", listed, "b")

	eventually("a", "the connection in its list", func(h host) bool {
		lists, err := h.sessions([]Address{addr})
		return err == nil && slices.Contains(lists[addr.IP].tcp, conn) && lists[addr.IP].mac == macs["a"]
	})
	list := &sessionList{ip: addr.IP, mac: macs["a"], tcp: []Flow{conn}, udp: []Flow{flow}}
	rig.on("b", func(h host) { must(h.forward(addr, forwarding{lists: []*sessionList{list}})) })
	want("a listed connection", old, "a")
	want("a listed flow", listed, "a")

	rig.on("a", func(h host) { must(h.release(addr)) })
	wantState("a", "b", stateNone, false)
	want("a connection to a released address", old, "silence")
	rig.on("b", func(h host) {
		must(h.withholdResets(addr.ips()))
		must(h.forward(addr, forwarding{}))
	})
	want("an unknown connection while resets are withheld", unlisted, "silence")
	rig.on("b", func(h host) { must(h.withholdResets(nil)) })
	want("an unknown connection", unlisted, "reset")

	rig.on("b", func(h host) { must(h.assign(addr, time.Second)) })
	wantState("b", "a", stateNone, false)
}

type simulatedRig struct{ *world }

func (r simulatedRig) on(name string, f func(host)) {
	f(r.machines[name[0]-'a'].process)
	time.Sleep(ms) // the frames arrive
}

func (r simulatedRig) dial(kind packetKind) (Flow, func(time.Duration) string) {
	defer r.lock().Unlock()
	c := r.accepting(contractAddress.IP).accept(contractAddress.IP, kind)
	c.idle = true // only the test sends
	return c.Flow, func(time.Duration) string {
		defer r.lock().Unlock()
		switch m := r.route(c.Flow, kind); {
		case kind == tcpData && m.resets(c):
			return "reset"
		case m.respondsTo(c):
			return string('a' + rune(slices.Index(r.machines, m)))
		}
		return "silence"
	}
}

func TestSimulatedHostContract(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		w := newWorld(0, setup{nodes: 2, addrs: []Address{contractAddress}, nftTime: ms})
		for _, m := range w.machines {
			m.process, m.listening = m.newProcess(), true
		}
		w.run(func() { w.unlocked("", func() { checkHostContract(t, simulatedRig{w}) }) })
	})
}
