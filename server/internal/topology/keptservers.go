package topology

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// A discovery result without any healthy server is more often an error than the truth: an empty zone, a registry that
// has just started, a broken template. So previous servers that pass their health check are kept until the source
// returns a healthy server or an operator confirms the result. A result with a healthy server is trusted, because that
// is how servers are normally taken out of service.

// keptInterval is how often kept servers are reviewed.
const keptInterval = time.Second

// keptServers returns the previous endpoints that stay in use although a source's result omits them. works reports
// whether a server passes its health check.
func keptServers(previous, result []upstream.Endpoint, works func(netip.AddrPort) bool) (kept []upstream.Endpoint) {
	if slices.ContainsFunc(result, func(e upstream.Endpoint) bool { return works(e.Addr) }) {
		return nil
	}
	named := plan.AddrSet(result)
	for _, e := range previous {
		if !named[e.Addr] && works(e.Addr) {
			kept = append(kept, e)
		}
	}
	return kept
}

// endpoints returns the backends that the source adds to its pool.
func (s *source) endpoints() []upstream.Endpoint {
	if len(s.kept) == 0 {
		return s.result
	}
	return discovery.Union(s.result, s.kept)
}

// updateKept decides again which servers to keep although the last result omits them.
func (s *source) updateKept(p *Pool, now time.Time) {
	if s.exact {
		s.previous, s.kept = nil, nil
		return
	}
	before := plan.AddrSet(s.kept)
	s.kept = keptServers(s.previous, s.result, func(a netip.AddrPort) bool {
		b := p.find(a)
		if b == nil || b.check == nil {
			return false
		}
		// A kept server may fail for a while, because the cause may be on this host.
		since := b.lastStatus().Since
		return b.live.Health() == upstream.Up || before[a] && (since.IsZero() || now.Sub(since) < retainedHealthTTL)
	})
	if len(s.kept) == 0 {
		s.previous = nil
	}
}

// reviewKept removes the kept servers that are no longer needed, and repeats while any are left.
func (t *Topology) reviewKept() {
	t.keptTimer = nil
	now := time.Now()
	for p, s := range t.sources {
		if len(s.previous) == 0 {
			continue
		}
		before := s.kept
		if s.updateKept(p, now); !slices.Equal(before, s.kept) {
			t.finishSourceChange(t.refill(p, s, now))
		}
	}
	t.scheduleReview()
}

// scheduleReview schedules reviewKept if any source has kept servers.
func (t *Topology) scheduleReview() {
	if t.keptTimer != nil {
		return
	}
	for _, p := range t.sorted {
		if slices.ContainsFunc(p.sources, func(s *source) bool { return len(s.previous) > 0 }) {
			t.keptTimer = time.AfterFunc(keptInterval, func() { t.loop.Call(t.reviewKept) })
			return
		}
	}
}

// ConfirmSources accepts the last results of a service's sources, and returns how many kept servers this removes. It
// must not be called on the control goroutine.
func (t *Topology) ConfirmSources(want admin.ConfirmSources) (removed int, err error) {
	err = fmt.Errorf("%w: no service with discovery is named %s", admin.ErrNoSuch, want.Service)
	now := time.Now()
	done := t.loop.Call(func() {
		for p, s := range t.sources {
			if !p.service.Matches(want.Service, want.Protocol) {
				continue
			}
			err = nil
			if len(s.previous) > 0 {
				s.previous, s.kept = nil, nil
				c := t.refill(p, s, now)
				removed += len(c.removed)
				t.finishSourceChange(c)
			}
		}
	})
	if !done {
		return 0, control.ErrStopping
	}
	if err == nil {
		t.loop.Settle(t.loop.Context())
		t.log.Info("discovery results confirmed", "service", want.Service, "removed", removed, "by", want.By)
		text := fmt.Sprintf("discovery results confirmed; %d servers removed", removed)
		t.loop.Events.Info(admin.Event{Kind: "order", Service: want.Service, Text: text, By: want.By})
	}
	return removed, err
}
