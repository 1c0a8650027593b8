package server

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/upstream"
)

// coverageInterval is how often the services behind virtual and announced addresses are measured. With many services it is longer, up to
// maxCoverageInterval, so that measuring takes at most a fiftieth of the time.
const (
	coverageInterval    = 200 * time.Millisecond
	maxCoverageInterval = time.Second
)

// coverage measures which services behind the virtual addresses and the addresses of BGP this node can serve. Only Run's goroutine
// uses it.
type coverage struct {
	plan     *plan // of the next three fields
	routes   *config.BGP
	fronts   []*front
	services map[string]*frontService // by key

	ticker   *time.Ticker  // nil = there are no addresses
	measured *vip.Services // the last result
}

// front is a set of addresses that have the same entrypoints.
type front struct {
	virtual, announced []netip.Addr
	services           []*frontService
	coverage           vip.Coverage // as last measured
}

// due returns a channel that is ready when measure has to be called.
func (c *coverage) due() <-chan time.Time {
	if c.ticker == nil {
		return nil
	}
	return c.ticker.C
}

// follow finds the services behind the addresses. It reports whether the configuration has changed.
func (c *coverage) follow(p *plan, routes *config.BGP) bool {
	if p == c.plan && routes == c.routes {
		return false
	}
	before := c.services
	c.plan, c.routes, c.fronts, c.services = p, routes, nil, make(map[string]*frontService)
	byEntrypoints := make(map[string]*front)
	frontOf := func(addrs ...netip.Addr) *front {
		names := slices.DeleteFunc(sortedKeys(p.entrypoints), func(name string) bool { return !slices.ContainsFunc(addrs, p.entrypoints[name].listensAt) })
		id := strings.Join(names, "\n")
		if byEntrypoints[id] == nil {
			f := new(front)
			for _, key := range p.servicesOf(names) {
				if c.services[key] == nil {
					c.services[key] = cmp.Or(before[key], newFrontService(key))
				}
				f.services = append(f.services, c.services[key])
			}
			byEntrypoints[id], c.fronts = f, append(c.fronts, f)
		}
		return byEntrypoints[id]
	}
	for _, a := range p.addresses {
		f := frontOf(append([]netip.Addr{a.IP}, a.With...)...)
		f.virtual = append(f.virtual, a.IP)
	}
	for _, addr := range announcedAddrs(routes) {
		f := frontOf(addr)
		f.announced = append(f.announced, addr)
	}
	switch {
	case len(c.fronts) > 0 && c.ticker == nil:
		c.ticker = time.NewTicker(coverageInterval)
	case len(c.fronts) == 0:
		c.ticker = nil
	}
	return true
}

// servicesOf returns the keys of the services that the routers of entrypoints name, sorted.
func (p *plan) servicesOf(entrypoints []string) (keys []string) {
	var addHTTP func(routes []httpRoutePlan)
	addHTTP = func(routes []httpRoutePlan) {
		for _, r := range routes {
			if service := p.http.routers[r.router].service; service != "" {
				keys = append(keys, httpKey(service))
			}
			addHTTP(r.below)
		}
	}
	for _, name := range entrypoints {
		e := p.entrypoints[name]
		for _, router := range e.routers {
			keys = append(keys, p.routers[router].service)
		}
		if e.http != nil {
			addHTTP(e.http.routes)
		}
		if e.udp != nil {
			for _, router := range e.udp.routers {
				keys = append(keys, p.udpRouters[router].service)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// servingPools appends the pools that can get the clients of a service: not mirrors, and not services without weight.
func (t *topology) servingPools(pools []*pool, key string) []*pool {
	if p := t.pools[key]; p != nil {
		if slices.Contains(pools, p) {
			return pools
		}
		return append(pools, p)
	}
	children := t.plan.childKeys(key)
	weights := t.weighedChildren(key, t.plan.weightedChildren(key))
	if name, protocol := cutKey(key); protocol == "http" {
		switch s := t.plan.http.services[name]; {
		case s.mirroring != nil:
			children = children[:1]
		case s.highest != nil:
			weights = s.highest
		}
	}
	for i, child := range children {
		if len(weights) == 0 || weights[i].weight > 0 {
			pools = t.servingPools(pools, child)
		}
	}
	return pools
}

// measure looks at all services, and starts the probes that q asks for.
func (c *coverage) measure(t *topology, q *vip.Questions, now time.Time) {
	out := &vip.Services{Behind: make(map[netip.Addr]vip.Coverage), Announces: c.routes != nil}
	for key, s := range c.services {
		s.pools = t.servingPools(s.pools[:0], key)
		s.look(now)
		if since, asked := q.Asked[s.id]; asked && s.confirm(since, now) {
			out.Reached = append(out.Reached, s.id)
		}
		proven, disputed := q.Disputed[s.id]
		s.recheck(disputed && !proven, now)
	}
	slices.Sort(out.Reached)
	for _, f := range c.fronts {
		f.measure(q, now)
		for _, ip := range f.virtual {
			out.Behind[ip] = f.coverage
		}
		if len(f.announced) > 0 {
			out.Announced = append(out.Announced, f.coverage.Missing...)
		}
	}
	if len(out.Behind) > 0 {
		out.Share, out.Interval = t.checkedShare()
	}
	c.measured = out
	if c.ticker != nil {
		c.ticker.Reset(min(max(coverageInterval, 50*time.Since(now)), maxCoverageInterval))
	}
}

// measure counts the services of a front.
func (f *front) measure(q *vip.Questions, now time.Time) {
	inUse, wanted := len(f.announced) > 0, time.Time{}
	for _, ip := range f.virtual {
		inUse, wanted = inUse || q.Held[ip], later(wanted, q.Wanted[ip])
	}
	f.coverage = vip.Coverage{}
	for _, s := range f.services {
		switch s.state {
		case serviceServed:
			if f.coverage.Served++; inUse {
				s.keepWatch(now)
			}
			if !wanted.IsZero() && !f.coverage.Confirmed && f.coverage.Served <= maxProbedAtOnce {
				f.coverage.Confirmed = s.confirm(wanted, now)
			}
		case serviceMissing:
			f.coverage.Missing = append(f.coverage.Missing, vip.Outage{ID: s.id, Name: s.name, Failed: s.failed})
		case serviceUndecided:
		}
	}
}

// checkedShare returns how many of the checked servers are up, as in vip.Services.Share, and the longest interval of their checks.
func (t *topology) checkedShare() (share uint16, interval time.Duration) {
	servers, checked, up := 0, 0, 0
	for _, p := range t.pools {
		servers += len(p.backends)
		for _, b := range p.backends {
			if b.checker == nil {
				continue
			}
			checked++
			interval = max(interval, b.check.options.Interval, b.check.options.UnhealthyInterval)
			if b.live.Health() == upstream.Up {
				up++
			}
		}
	}
	if checked == 0 && servers > 0 {
		return 1000, 0
	}
	return uint16(1000 * up / max(checked, 1)), interval
}

// measureCoverage measures the services behind the addresses if that is due, or if the configuration has changed.
func (s *Server) measureCoverage(due bool) {
	var routes *config.BGP
	if s.reload.current != nil {
		routes = s.reload.current.BGP
	}
	if changed := s.coverage.follow(s.plan, routes); changed || due && !s.replaced() {
		s.coverage.measure(s.topology, s.questions(), time.Now())
	}
}

// questions returns what the comparison with the other nodes needs and has found.
func (s *Server) questions() *vip.Questions {
	if m := s.addresses.Load(); m != nil {
		return m.Questions()
	}
	return new(vip.Questions)
}
