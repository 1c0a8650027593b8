package announce

import (
	"iter"
	"time"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

const (
	// emptyGrace is how long a service must have no servers before that counts as a failed probe. Discovery does not
	// update all nodes at the same time.
	emptyGrace = 3 * time.Second
	// reconnectInterval is how often weir connects to a failing server that has no health check.
	reconnectInterval = 2 * time.Second
	// reachableFor is how long a successful connect outweighs failed requests, which are then not this node's fault.
	reachableFor = 10 * time.Second
	// maxProbedAtOnce limits the servers or services that are probed in search of one that works.
	maxProbedAtOnce = 16
)

// serviceState says whether this node can serve a service.
type serviceState byte

const (
	serviceUndecided serviceState = iota // it needs no servers, or their first probe is pending
	serviceServed                        // it has a usable server, or an operator holds its clients
	serviceMissing
)

// service is a service that a router behind a virtual IP or a BGP route refers to.
type service struct {
	id   vip.ServiceID
	name string
	udp  bool

	pools  []*topology.Pool
	state  serviceState
	failed time.Time // see vip.Outage.Failed
	empty  time.Time // since when it has had no servers, or zero
	probed time.Time // when probes were last requested
}

func newService(key plan.ServiceKey) *service {
	return &service{id: vip.NewServiceID(key.String()), name: key.Name, udp: key.Protocol == plan.UDP}
}

// servers returns the servers that would get clients if they were up.
func (s *service) servers() iter.Seq2[*topology.Pool, *topology.Backend] {
	return func(yield func(*topology.Pool, *topology.Backend) bool) {
		for _, p := range s.pools {
			for _, b := range p.Backends() {
				if p.Live().IsStandby(b.Live()) && p.Options().Active != nil && !leaving(p.Options().Active) {
					continue
				}
				if !leaving(b.Live()) && !yield(p, b) {
					return
				}
			}
		}
	}
}

// leaving reports whether a server gets no new clients, whatever its health is.
func leaving(b *upstream.Backend) bool {
	status := b.Status()
	return status.Weight == 0 || status.Draining
}

// connectable reports whether a TCP connect can probe the servers of a pool that has no health check.
func (s *service) connectable(p *topology.Pool) bool { return !s.udp && !p.Options().KeepPort }

// usable reports whether a server works as far as this node knows. Ejections do not count, because only the node with
// the traffic has any.
func (s *service) usable(p *topology.Pool, b *topology.Backend) bool {
	if b.Checker() != nil || !s.connectable(p) {
		status := b.Live().Status()
		return status.Health != upstream.Down && !status.Unproven
	}
	conns := p.Live().ConnResults(b.Live())
	return conns.Failures == 0 || conns.Failed.Sub(b.LastConnect()) < reachableFor
}

// updateState updates state, failed and empty.
func (s *service) updateState(now time.Time) {
	empty := s.empty
	s.state, s.failed, s.empty = serviceUndecided, now, time.Time{}
	for _, p := range s.pools {
		if p.Live().Held() {
			s.state = serviceServed
			return
		}
	}
	pending, servers := len(s.pools) == 0, 0
	for p, b := range s.servers() {
		if s.usable(p, b) {
			s.state = serviceServed
			return
		}
		servers++
		pending = pending || b.Live().Status().Unproven
		if at := failingAt(b, now); at.Before(s.failed) {
			s.failed = at
		}
	}
	if pending {
		return
	}
	s.state = serviceMissing
	if servers == 0 {
		if s.empty = control.Earlier(empty, now); now.Sub(s.empty) < emptyGrace {
			s.failed = time.Time{}
		}
	}
}

// failingAt returns when the last probe of an unusable server began, or zero if that probe succeeded.
func failingAt(b *topology.Backend, now time.Time) time.Time {
	if b.Checker() == nil {
		return now.Add(-topology.ConnectProbeTimeout - vip.ProbeInterval) // a later connect may still succeed
	}
	if status := b.Checker().Status(); status.Err != nil {
		return status.At
	}
	return time.Time{}
}

// mayProbe reports whether the last probes are at least an interval old. If so, the caller must probe.
func (s *service) mayProbe(interval time.Duration, now time.Time) bool {
	if now.Sub(s.probed) < interval-coverageInterval/2 {
		return false
	}
	s.probed = now
	return true
}

// confirm reports whether a usable server has passed its last probe and that probe began after since. It also keeps
// probing. Servers that cannot be probed count as having passed.
func (s *service) confirm(since, now time.Time) bool {
	if s.state != serviceServed {
		return false
	}
	var candidates []*topology.Backend
	for p, b := range s.servers() {
		checked := b.Checker() != nil
		switch {
		case !s.usable(p, b):
		case !checked && !s.connectable(p):
			return true
		case b.RespondedSince(since) && (checked || b.RespondedSince(now.Add(-topology.ConnectProbeTimeout))):
			if s.mayProbe(vip.ProbeInterval, now) {
				b.ProbeNow()
			}
			return true
		case len(candidates) < maxProbedAtOnce:
			candidates = append(candidates, b)
		}
	}
	if s.mayProbe(vip.ProbeInterval, now) {
		for _, b := range candidates {
			b.ProbeNow()
		}
		s.refresh()
	}
	return false
}

// recheck probes the servers of a missing service: all servers if another node reaches the service, otherwise only the
// servers without a health check.
func (s *service) recheck(disputed bool, now time.Time) {
	interval := reconnectInterval
	if disputed {
		interval = vip.ProbeInterval
	}
	if s.state != serviceMissing || !s.mayProbe(interval, now) {
		return
	}
	for _, b := range s.servers() {
		if disputed || b.Checker() == nil {
			b.ProbeNow()
		}
	}
	if disputed {
		s.refresh()
	}
}

// refresh makes discovery look for other servers.
func (s *service) refresh() {
	for _, p := range s.pools {
		p.RefreshSources()
	}
}

// ensureProbed makes sure that this node probes a server of the service. In a large cluster, all servers may be
// assigned to other nodes, and this node would not notice that it can no longer reach them.
func (s *service) ensureProbed(now time.Time) {
	var unprobed []*topology.Backend
	failing := false
	for p, b := range s.servers() {
		if b.Checker() == nil {
			continue
		}
		status, interval := b.Checker().Status(), b.Check().Options.Interval
		recent := b.ProbedHere() || now.Sub(status.Ended()) < interval
		if recent && status.Err == nil {
			return
		}
		failing = failing || status.Err != nil
		if !recent && s.usable(p, b) {
			unprobed = append(unprobed, b)
		}
	}
	if len(unprobed) == 0 || !s.mayProbe(vip.ProbeInterval, now) {
		return
	}
	if !failing {
		unprobed = unprobed[:1]
	}
	for _, b := range unprobed {
		b.ProbeNow()
	}
}
