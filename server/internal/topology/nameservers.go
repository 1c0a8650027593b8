package topology

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// weir does not parse DNS over TCP. A name server that fails its UDP queries therefore becomes a last resort of the TCP
// services with the same servers, until it answers again.

const (
	nameServerReviewInterval = time.Second
	// failedQueriesLifetime ends the demotion of a server that gets no more UDP queries. It outlasts any ejection.
	failedQueriesLifetime = upstream.MaxEjectionTime + time.Minute
)

// failingNameServers tracks the TCP backends with Backend.failsQueries.
type failingNameServers struct {
	due     time.Time // of the next review; zero if no server fails
	demoted map[*Backend]*Pool
}

func (n *failingNameServers) tick(pools map[plan.ServiceKey]*Pool, now time.Time) {
	if !n.due.IsZero() && !now.Before(n.due) {
		n.review(pools, now)
	}
}

// review demotes the servers that fail, and restores the others.
func (n *failingNameServers) review(pools map[plan.ServiceKey]*Pool, now time.Time) {
	before := n.demoted
	*n = failingNameServers{}
	if failing := findFailingOverUDP(pools, now); len(failing) > 0 {
		n.due = now.Add(nameServerReviewInterval)
		n.demoted = findTCPBackends(pools, failing)
	}
	changed := make(map[*Pool]bool)
	for _, backends := range []map[*Backend]*Pool{before, n.demoted} {
		for b, p := range backends {
			if fails := n.demoted[b] != nil; fails != b.failsQueries {
				b.failsQueries = fails
				changed[p] = true
			}
		}
	}
	for p := range changed {
		if pools[p.service] == p {
			p.update(now)
		}
	}
}

// findFailingOverUDP returns the servers that fail their queries, with the pools in which they do.
func findFailingOverUDP(pools map[plan.ServiceKey]*Pool, now time.Time) map[netip.AddrPort][]*Pool {
	failing := make(map[netip.AddrPort][]*Pool)
	for key, p := range pools {
		if key.Protocol != plan.UDP {
			continue
		}
		for _, b := range p.backends {
			if now.Sub(p.live.FailedQueriesAt(b.live)) < failedQueriesLifetime {
				failing[b.live.Addr()] = append(failing[b.live.Addr()], p)
			}
		}
	}
	return failing
}

// findTCPBackends returns the TCP backends of failing servers. A pool with further servers may serve other zones.
func findTCPBackends(pools map[plan.ServiceKey]*Pool, failing map[netip.AddrPort][]*Pool) map[*Backend]*Pool {
	found := make(map[*Backend]*Pool)
	for key, p := range pools {
		if key.Protocol != plan.TCP {
			continue
		}
		for _, b := range p.backends {
			for _, udp := range failing[b.live.Addr()] {
				if p.hasOnlyServersOf(udp) && (udp.live.FailsWidely(udp.find(b.live.Addr()).live) || p.canSpare(b, failing)) {
					found[b] = p
				}
			}
		}
	}
	return found
}

// canSpare reports whether a working server can take all connections of b, so that a wrong demotion fails no client. A
// backup cannot, because it may lack a zone or a blocklist.
func (p *Pool) canSpare(b *Backend, failing map[netip.AddrPort][]*Pool) bool {
	priority := b.live.Status().Priority
	return slices.ContainsFunc(p.live.InUse(), func(other upstream.WeightedBackend) bool {
		s := other.Backend.Status()
		return s.Priority <= priority && s.MaxConnections == 0 && failing[s.Addr] == nil
	})
}

func (p *Pool) hasOnlyServersOf(other *Pool) bool {
	return !slices.ContainsFunc(p.backends, func(b *Backend) bool { return other.find(b.live.Addr()) == nil })
}
