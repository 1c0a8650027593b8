package vip

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// slowHost is a host on which nftables and listings take longer than peerTimeout.
type slowHost struct {
	host
	loaded   atomic.Bool // forward has returned
	assigned atomic.Bool
	idle     atomic.Bool // the last session has ended
}

func (*slowHost) wait() error {
	time.Sleep(time.Second)
	return nil
}

func (h *slowHost) refresh([]Address)                              { _ = h.wait() }
func (h *slowHost) prepare(Address) error                          { return h.wait() }
func (h *slowHost) testRules(Address) error                        { return h.wait() }
func (h *slowHost) drain(Address, forwarding, time.Duration) error { return h.wait() }
func (h *slowHost) release(Address) error                          { return h.wait() }
func (h *slowHost) withholdResets([]netip.Addr) error              { return h.wait() }
func (*slowHost) usable(Address) error                             { return nil }
func (*slowHost) unnumbered(Address) bool                          { return false }
func (*slowHost) unrouted() ipVersions                             { return 0 }
func (*slowHost) has(netip.Addr) (_, _ bool)                       { return false, false }
func (*slowHost) hasRules(Address) bool                            { return false }
func (*slowHost) mac(Address) macAddr                              { return macAddr{1} }
func (*slowHost) linkID(Address) string                            { return "" }
func (*slowHost) announce(Address) error                           { return nil }
func (*slowHost) probe(Address, macAddr) error                     { return nil }
func (h *slowHost) listRules()                                     { _ = h.wait() }
func (*slowHost) close()                                           {}

func (*slowHost) observations() <-chan Observation { return nil }
func (*slowHost) network(Address) (network, bool)  { return network{}, false }
func (*slowHost) lastHeard(string) time.Time       { return time.Time{} }

func (h *slowHost) forward(Address, forwarding) error {
	defer h.loaded.Store(true)
	time.Sleep(Lease)
	return nil
}

func (h *slowHost) sessions([]Address) (map[netip.Addr]*sessionList, error) {
	list := &sessionList{ip: ip1, mac: macAddr{1}}
	if !h.idle.Load() {
		list.tcp = []Flow{{netip.AddrPortFrom(ip2, 1024), netip.AddrPortFrom(ip1, 80)}}
	}
	time.Sleep(listInterval / listPauseFactor)
	return map[netip.Addr]*sessionList{ip1: list}, nil
}

func (h *slowHost) assign(Address, time.Duration) error {
	h.assigned.Store(true)
	return nil
}

func (h *slowHost) sawForwarded(Address, macAddr) (bool, error) {
	return true, h.wait()
}

// startManager starts the node lb-1 with the address ip1.
func startManager(h host, send func([]byte)) *Manager {
	log := slog.New(slog.DiscardHandler)
	m := New(Options{
		Self: "lb-1", Send: send, Log: log, Sweeper: sweep.New(sweep.Options{Log: log}), Event: func(Event) {},
		Eligibility: func() Eligibility { return Eligibility{Ready: true} },
		LostNodes:   func() map[string]netip.Addr { return nil }, host: func(Options) host { return h },
		LocalFlows: func() []Flow { return nil }, HasClients: func() bool { return false },
	})
	m.Set([]Address{{IP: ip1}}, false, nil)
	return m
}

// The address moves here and back, and then the drain ends with its last session.
func TestElectionDoesNotWaitForTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(slowHost)
		var last atomic.Pointer[Heartbeat]
		var sent time.Time
		send := func(b []byte) {
			hb, err := DecodeHeartbeat(b)
			if err != nil {
				return // a report
			}
			if gap := time.Since(sent); last.Swap(hb) != nil && gap > HeartbeatInterval+tickInterval {
				t.Errorf("no heartbeat for %v, want one every %v", gap, HeartbeatInterval)
			}
			sent = time.Now()
			if !h.loaded.Load() && (hb.Claims[0].Role >= Owner || h.assigned.Load()) {
				t.Error("the node has taken the address before its rules were loaded")
			}
		}
		m := startManager(h, send)
		defer m.Close()
		sweeper := m.options.Sweeper.(*sweep.Sweeper)
		peer := Heartbeat{Epoch: 1, Ready: true, Peers: []nodeID{idOf("lb-1")}, Drains: []DrainInfo{{ip1, macAddr{2}}}}
		expect := func(peerRole, role Role, presence sweep.Presence) {
			t.Helper()
			peer.Claims = []Claim{{IP: ip1, Role: peerRole, Node: idOf("lb-1")}}
			for range 30 {
				peer.Seq++
				m.Receive("lb-2", peer.Encode())
				time.Sleep(HeartbeatInterval)
			}
			if got := last.Load().Claims[0].Role; got != role || sweeper.Presence(ip1) != presence {
				t.Fatalf("role %d, presence %d; want %d, %d", got, sweeper.Presence(ip1), role, presence)
			}
		}
		expect(Leaving, Owner, sweep.Shared)
		peer.Drains = nil
		expect(Standby, Owner, sweep.Owned)
		if err := m.Move(ip1, "lb-2"); err != nil {
			t.Fatal(err)
		}
		expect(Owner, Standby, sweep.Shared)
		h.idle.Store(true)
		expect(Owner, Standby, sweep.Elsewhere)
	})
}
