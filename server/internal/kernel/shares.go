package kernel

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// adjustInterval is how often the servers' shares are adjusted to their open connections.
const adjustInterval = time.Second

// shares decides which servers get new connections from the kernel, and how many. The kernel knows only fixed shares.
type shares struct {
	full  map[*upstream.Backend]bool // backends that are close to their maxConnections
	pools map[*topology.Pool]*poolShares
}

// poolShares holds the measurements from which a pool's shares are computed.
type poolShares struct {
	at    time.Time // time of the last measurement
	total uint64    // total connections to the servers at that time
	rate  float64   // new connections per second
	last  []nat.Target
}

// prune forgets the pools and backends that have been removed.
func (k *shares) prune(t *topology.Topology) {
	maps.DeleteFunc(k.pools, func(p *topology.Pool, _ *poolShares) bool { return t.Pool(p.Service()) != p })
	maps.DeleteFunc(k.full, func(b *upstream.Backend, _ bool) bool {
		_, current := t.LiveBackend(b.Key())
		return current != b
	})
}

// isDynamic reports whether a pool's shares depend on its open connections.
func isDynamic(p *topology.Pool) bool {
	limited := func(b *topology.Backend) bool { return b.Live().Endpoint().MaxConnections > 0 }
	return p.Options().Strategy.Traits().CountsConnections || slices.ContainsFunc(p.Backends(), limited)
}

// targets returns the servers that get new connections from the kernel. If there are none, the process relays.
func (k *shares) targets(p *topology.Pool, now time.Time) (all []nat.Target) {
	var active []int64
	for _, b := range p.Live().InUse() {
		if !k.isFull(b.Backend) {
			all = append(all, nat.Target{Addr: b.Backend.Addr(), Weight: b.Weight})
			active = append(active, b.Backend.Active())
		}
	}
	if !p.Options().Strategy.Traits().CountsConnections || len(all) < 2 {
		return all
	}
	s := k.pools[p]
	if s == nil {
		s = &poolShares{at: now}
		k.pools[p] = s
	}
	s.measure(p, now)
	if next := evenOut(all, active, s.rate*2*adjustInterval.Seconds()); !similar(next, s.last) {
		s.last = next
	}
	return s.last
}

// measure updates the rate of new connections.
func (s *poolShares) measure(p *topology.Pool, now time.Time) {
	elapsed := now.Sub(s.at)
	if elapsed < adjustInterval/2 {
		return
	}
	total := uint64(0)
	for _, b := range p.Backends() {
		total += b.Live().Stats().Connections
	}
	if s.total > 0 && total >= s.total {
		s.rate = float64(total-s.total) / elapsed.Seconds()
	}
	s.at, s.total = now, total
}

// reserve is how far below its limit a server stops getting connections from the kernel, because the process learns of
// them with a delay. The relay fills the rest exactly.
func reserve(limit int64) int64 { return max(8, limit/10) }

// maxBurst is the most connections that a server is expected to get within nat.EventDelay. Closer to its limit, the
// process must learn of connections sooner.
const maxBurst = 200

// nearsLimit returns a function that reports whether any server is about to reach its reserve.
func (k *Forwarder) nearsLimit() func() bool {
	var limited []*upstream.Backend
	for r := range k.counters {
		if r.backend.Endpoint().MaxConnections > 0 {
			limited = append(limited, r.backend)
		}
	}
	return func() bool {
		return slices.ContainsFunc(limited, func(b *upstream.Backend) bool {
			limit := int64(b.Endpoint().MaxConnections)
			free := limit - b.Active() - reserve(limit)
			return free > 0 && free <= maxBurst
		})
	}
}

// isFull reports whether a server is near its limit. To avoid flapping, a full server must free twice the reserve.
func (k *shares) isFull(b *upstream.Backend) bool {
	limit := int64(b.Endpoint().MaxConnections)
	needed := reserve(limit)
	if k.full[b] {
		needed *= 2
	}
	if limit == 0 || limit-b.Active()-b.Reserved() > needed {
		delete(k.full, b)
		return false
	}
	k.full[b] = true
	return true
}

// precision is roughly the sum of the shares that evenOut returns.
const precision = 20

// evenOut returns the shares that equalize the servers' connections relative to their weights. arriving is the number
// of connections expected until the next adjustment. It is raised to half of the open connections, so that a burst does
// not go to one server.
func evenOut(all []nat.Target, active []int64, arriving float64) (targets []nat.Target) {
	order := make([]int, len(all))
	open := 0.0
	for i, n := range active {
		order[i], open = i, open+float64(n)
	}
	arriving = max(arriving, open/2, float64(len(all)))
	load := func(i int) float64 { return float64(active[i]) / float64(all[i].Weight) }
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(load(a), load(b)) })
	// Fill the least loaded servers until they all reach the same level.
	connections, weight, level := arriving, 0.0, 0.0
	for n, i := range order {
		connections, weight = connections+float64(active[i]), weight+float64(all[i].Weight)
		if level = connections / weight; n+1 == len(order) || level <= load(order[n+1]) {
			break
		}
	}
	for i, t := range all {
		t.Weight = int(math.Round(precision * (level*float64(t.Weight) - float64(active[i])) / arriving))
		if t.Weight > 0 {
			targets = append(targets, t)
		}
	}
	if len(targets) == 0 { // too many servers for the precision
		return all
	}
	return targets
}

// similar reports whether two sets of shares differ too little to justify new rules.
func similar(a, b []nat.Target) bool {
	return slices.EqualFunc(a, b, func(a, b nat.Target) bool {
		return a.Addr == b.Addr && max(a.Weight-b.Weight, b.Weight-a.Weight) <= 1
	})
}
