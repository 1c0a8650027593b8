package topology

import (
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/verdict"
	"github.com/weirlb/weir/upstream"
)

// Verdict returns the verdict about a backend of the pool, or about a removed one.
func (p *Pool) Verdict(b *Backend, now time.Time) verdict.Verdict {
	e := verdict.Evidence{
		Server: p.serverEvidence(b), Grace: b.grace.Grace,
		LastSuccess: p.live.ConnResults(b.live).Served, LastResponse: p.live.LastResponse(b.live),
	}
	s := &e.Service
	s.UDP, s.UDPSessions, s.CloseOnDown = b.service.Protocol == plan.UDP, p.HasUDPSessions(), p.Options().CloseOnDown
	if c := b.check; c != nil {
		o := c.Options
		s.Timeout, s.DetectionTime = o.Timeout, time.Duration(o.Fall)*(o.Interval+o.Timeout)
		s.Conclusive, s.ChecksRole = c.Conclusive, c.Role() != ""
	}
	if s.CloseOnDown {
		s.IsPrimary = p.wantsPrimary && p.peers.IsPrimary(b.live.Addr())
		s.Replaced = p.hasReplaced(b)
		s.HasOther = s.ChecksRole && p.hasServerUp() && !p.hasOtherAddressUp(b)
		s.HasFallback = s.ChecksRole && !s.HasOther && p.hasFallback()
	}
	return verdict.Decide(&e, now)
}

func (p *Pool) serverEvidence(b *Backend) verdict.Server {
	return verdict.Server{
		Status: b.live.Status(), Probe: b.lastStatus(), Checked: b.checker != nil, Standby: p.live.IsStandby(b.live),
	}
}

// Evidence returns what decides about the backend's new clients. status is the caller's copy of its status.
func (b BackendView) Evidence(status *upstream.Status) verdict.Server {
	return verdict.Server{
		Status: *status, Probe: b.Check(), Checked: b.Checker != nil, Removed: b.Removed, Standby: b.IsStandby(),
	}
}

// hasReplaced reports whether another server is the primary instead of a backend that is down.
func (p *Pool) hasReplaced(b *Backend) bool {
	if !p.wantsPrimary || p.peers.MultiWriter() {
		return false
	}
	if p.hasServerUp() {
		return !p.hasOtherAddressUp(b)
	}
	return p.peers.PrimaryAddr().IsValid() && !p.peers.IsPrimary(b.live.Addr())
}

// hasFallback reports whether another service takes the new clients of a pool of replicas.
func (p *Pool) hasFallback() bool {
	if p.wantsPrimary {
		return false
	}
	for _, c := range p.choosers {
		_, single := c.(*upstream.Pool)
		if !single && slices.Contains(upstream.Pools(c), p.live) && upstream.HasAlternative(c, p.live) {
			return true
		}
	}
	return false
}

func (p *Pool) hasServerUp() bool {
	return slices.ContainsFunc(p.backends, func(b *Backend) bool { return b.live.Health() == upstream.Up })
}
