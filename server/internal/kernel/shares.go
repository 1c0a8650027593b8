package kernel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// adjustEvery is how often the shares of servers follow their open connections.
const adjustEvery = time.Second

// kernelShares decides which servers get new connections from the kernel, and how many. The kernel itself knows nothing but fixed shares.
type kernelShares struct {
	full  map[*upstream.Backend]bool // close to their maxConnections
	pools map[*topology.Pool]*poolShares
}

// poolShares is what the shares of a pool follow from.
type poolShares struct {
	at    time.Time // of begun
	begun uint64    // connections to its servers so far
	rate  float64   // new ones a second
	last  []nat.Target
}

// adjusts reports whether the shares of a pool change with its connections.
func adjusts(p *topology.Pool) bool {
	return followsConnections(p.Options().Strategy) || slices.ContainsFunc(p.Backends(), func(b *topology.Backend) bool { return b.Live().Endpoint().MaxConnections > 0 })
}

func followsConnections(s upstream.Strategy) bool {
	return s == upstream.LeastConn || s == upstream.P2C
}

// targets returns the servers of a pool that get new connections from the kernel. The process relays if there are none.
func (k *kernelShares) targets(p *topology.Pool, now time.Time) (all []nat.Target) {
	var active []int64
	for _, b := range p.Live().InUse() {
		if !k.isFull(b.Backend) {
			all, active = append(all, nat.Target{Addr: b.Backend.Addr(), Weight: b.Weight}), append(active, b.Backend.Active())
		}
	}
	if !followsConnections(p.Options().Strategy) || len(all) < 2 {
		return all
	}
	s := k.pools[p]
	if s == nil {
		s = &poolShares{at: now}
		k.pools[p] = s
	}
	s.measure(p, now)
	shares := evenOut(all, active, s.rate*2*adjustEvery.Seconds())
	if !similar(shares, s.last) {
		s.last = shares
	}
	return s.last
}

// measure updates the rate of new connections.
func (s *poolShares) measure(p *topology.Pool, now time.Time) {
	passed := now.Sub(s.at)
	if passed < adjustEvery/2 {
		return
	}
	begun := uint64(0)
	for _, b := range p.Backends() {
		begun += b.Live().Stats().Connections
	}
	if s.begun > 0 && begun >= s.begun {
		s.rate = float64(begun-s.begun) / passed.Seconds()
	}
	s.at, s.begun = now, begun
}

// reserve is how many connections below its limit a server gets no more from the kernel, because the process learns of them a little later. The
// process fills the rest itself, and exactly.
func reserve(limit int64) int64 { return max(8, limit/10) }

// soon is how many connections a server gets within nat.Patience at most. Closer to its limit, the process has to hear of them sooner.
const soon = 200

// nearsLimit returns a function that reports whether some server may soon get its last connection from the kernel.
func (k *Forwarder) nearsLimit() func() bool {
	var limited []*upstream.Backend
	for r := range k.accounts {
		if r.backend.Endpoint().MaxConnections > 0 {
			limited = append(limited, r.backend)
		}
	}
	return func() bool {
		return slices.ContainsFunc(limited, func(b *upstream.Backend) bool {
			limit := int64(b.Endpoint().MaxConnections)
			free := limit - b.Active() - reserve(limit)
			return free > 0 && free <= soon
		})
	}
}

// isFull reports whether a server is close to its limit. It is no longer only when twice as much is free, so that it does not alternate.
func (k *kernelShares) isFull(b *upstream.Backend) bool {
	limit := int64(b.Endpoint().MaxConnections)
	needed := reserve(limit)
	if k.full[b] {
		needed *= 2
	}
	if limit == 0 || limit-b.Active() > needed {
		delete(k.full, b)
		return false
	}
	k.full[b] = true
	return true
}

// parts is the precision of evenOut: the shares add up to about as many.
const parts = 20

// evenOut returns the shares with which servers come to have the same number of connections relative to their weights. arriving is how many
// connections are expected until the next time; it counts as at least half of the open ones, so that many at once do not all go to one server.
func evenOut(all []nat.Target, active []int64, arriving float64) (shares []nat.Target) {
	order := make([]int, len(all))
	open := 0.0
	for i, n := range active {
		order[i], open = i, open+float64(n)
	}
	arriving = max(arriving, open/2, float64(len(all)))
	load := func(i int) float64 { return float64(active[i]) / float64(all[i].Weight) }
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(load(a), load(b)) })
	// As many servers get connections as it takes for all of them to reach the same level.
	connections, weight, level := arriving, 0.0, 0.0
	for n, i := range order {
		connections, weight = connections+float64(active[i]), weight+float64(all[i].Weight)
		if level = connections / weight; n+1 == len(order) || level <= load(order[n+1]) {
			break
		}
	}
	for i, t := range all {
		if t.Weight = int(math.Round(parts * (level*float64(t.Weight) - float64(active[i])) / arriving)); t.Weight > 0 {
			shares = append(shares, t)
		}
	}
	if len(shares) == 0 { // more servers than parts
		return all
	}
	return shares
}

// similar reports whether new shares are not worth a change of the rules.
func similar(a, b []nat.Target) bool {
	return slices.EqualFunc(a, b, func(a, b nat.Target) bool { return a.Addr == b.Addr && max(a.Weight-b.Weight, b.Weight-a.Weight) <= 1 })
}
