package vip

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// resettingHost is a slow host that knows whether it would reset the connections of another node.
type resettingHost struct {
	slowHost
	filters, forwards atomic.Bool
}

func (h *resettingHost) resets() bool {
	return h.assigned.Load() && !h.filters.Load() && !h.forwards.Load()
}

func (*resettingHost) query(Address, macAddr) (bool, error) { return false, nil }

func (h *resettingHost) withholdResets(ips []netip.Addr) error {
	time.Sleep(time.Second)
	h.filters.Store(len(ips) > 0)
	return nil
}

func (h *resettingHost) forward(_ Address, f forwarding) error {
	if !f.empty() {
		time.Sleep(2 * listSettleTime)
	}
	h.forwards.Store(!f.empty())
	return nil
}

func TestSlowHostResetsNoConnectionOfAFormerOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(resettingHost)
		m := startManager(h, func([]byte) {})
		defer m.Close()
		peer := Heartbeat{
			Epoch: 1, Peers: []nodeID{idOf("lb-1")},
			Claims: []Claim{{IP: ip1, Role: Unavailable, Term: 1}}, Drains: []DrainInfo{{ip1, macAddr{2}}},
		}
		list := sessionList{ip: ip1, mac: macAddr{2}, tcp: []Flow{{netip.AddrPortFrom(ip2, 1024), netip.AddrPortFrom(ip1, 80)}}}
		listed := false
		for range 100 {
			peer.Seq++
			m.Receive("lb-2", peer.Encode())
			if h.assigned.Load() && !listed {
				listed = true
				m.Receive("lb-2", list.encode(version{peer.Epoch, peer.Seq})[0])
			}
			time.Sleep(HeartbeatInterval)
			if h.resets() {
				t.Fatalf("the host resets the former owner's connections (list sent: %v)", listed)
			}
		}
		if !h.forwards.Load() || h.filters.Load() {
			t.Errorf("forwards: %v, withholds resets: %v; want only the first", h.forwards.Load(), h.filters.Load())
		}
	})
}
