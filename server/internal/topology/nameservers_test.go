package topology

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestTCPAvoidsNameServerThatFailsOverUDP(t *testing.T) {
	now := time.Now()
	pools := make(map[plan.ServiceKey]*Pool)
	add := func(key plan.ServiceKey, hosts ...byte) *upstream.Pool {
		var backends []*Backend
		for _, host := range hosts {
			addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, host}), 53)
			backends = append(backends, &Backend{live: upstream.NewBackend(key.Name, upstream.Endpoint{Addr: addr, Weight: 1})})
		}
		pools[key] = &Pool{service: key, live: upstream.NewPool(key.Name, nil), work: newPoolWork()}
		pools[key].set(upstream.Options{}, backends, now.Add(-time.Hour))
		return pools[key].live
	}
	udp, tcp := add(plan.UDP.Key("dns"), 1, 2), add(plan.TCP.Key("dns"), 1, 2)
	other, alone := add(plan.TCP.Key("other"), 1, 3), add(plan.TCP.Key("alone"), 1)
	var n failingNameServers
	expect := func(after string, wait time.Duration, inUse int) {
		t.Helper()
		now = now.Add(wait)
		n.tick(pools, now)
		got, want := [3]int{len(tcp.InUse()), len(other.InUse()), len(alone.InUse())}, [3]int{inUse, 2, 1}
		if got != want {
			t.Errorf("after %s: got %v servers in use, want %v", after, got, want)
		}
	}
	failing := udp.Backends()[0]
	udp.FailedQueries(failing, false, now)
	n.review(pools, now)
	expect("failed queries", time.Minute, 1)
	udp.Succeeded(failing, now)
	expect("an answer", nameServerReviewInterval, 2)
	udp.FailedQueries(failing, false, now)
	n.review(pools, now)
	expect("the last query", failedQueriesLifetime, 2)
}

func TestOneClientDemotesOnlySpareNameServer(t *testing.T) {
	for name, second := range map[string]upstream.Endpoint{
		"backup":           {Weight: 1, Priority: 1},
		"connection limit": {Weight: 1, MaxConnections: 10},
		"unusable server":  {},
	} {
		now := time.Now()
		pools := make(map[plan.ServiceKey]*Pool)
		add := func(key plan.ServiceKey) *upstream.Pool {
			var backends []*Backend
			for i, e := range []upstream.Endpoint{{Weight: 1}, second, {Weight: 1, Priority: 1}} {
				e.Addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), 53)
				backends = append(backends, &Backend{live: upstream.NewBackend(key.Name, e)})
			}
			pools[key] = &Pool{service: key, live: upstream.NewPool(key.Name, nil), work: newPoolWork()}
			pools[key].set(upstream.Options{}, backends, now.Add(-time.Hour))
			return pools[key].live
		}
		udp, tcp := add(plan.UDP.Key("dns")), add(plan.TCP.Key("dns"))
		var n failingNameServers
		for _, widely := range []bool{false, true} {
			udp.FailedQueries(udp.Backends()[0], widely, now)
			n.review(pools, now)
			if demoted := tcp.Backends()[0].Status().LastResort > 0; demoted != widely {
				t.Errorf("%s: got demoted %t, want %t", name, demoted, widely)
			}
		}
	}
}
