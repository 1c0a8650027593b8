package topology

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// A discovery result without any healthy server is more often an error than the truth: an empty zone, a registry that has just started, a broken template. So previous servers that pass their health check are kept until the source returns a healthy server or an operator confirms the result. A result with a healthy server is trusted, because that is how servers are normally taken out of service.

// keptInterval is how often kept servers are reviewed.
const keptInterval = time.Second

// keptServers returns the previous endpoints that stay in use although a source's result omits them. works reports whether a server passes its health check.
func keptServers(former, answer []upstream.Endpoint, works func(netip.AddrPort) bool) (kept []upstream.Endpoint) {
	if slices.ContainsFunc(answer, func(e upstream.Endpoint) bool { return works(e.Addr) }) {
		return nil
	}
	named := plan.AddrSet(answer)
	for _, e := range former {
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
		// One that was kept may fail for a while: if all do, the cause may be here.
		return b.live.Health() == upstream.Up || before[a] && now.Sub(b.downSince(now)) < retainedHealthTTL
	})
	if len(s.kept) == 0 {
		s.previous = nil
	}
}

// downSince returns when a backend went down, as its checker knows it.
func (b *Backend) downSince(now time.Time) time.Time {
	var status health.Status
	if status = b.status; b.checker != nil {
		status = b.checker.Status()
	}
	if status.Since.IsZero() {
		return now
	}
	return status.Since
}

// reviewKept removes the kept servers that are no longer needed, and repeats while any are left.
func (t *Topology) reviewKept() {
	t.keptTimer = nil
	now := time.Now()
	for _, key := range plan.SortedKeys(t.pools) {
		p := t.pools[key]
		for _, from := range p.sources {
			if len(from.previous) == 0 {
				continue
			}
			before := from.kept
			if from.updateKept(p, now); !slices.Equal(before, from.kept) {
				t.finishSourceChange(t.refill(p, from, now))
			}
		}
	}
	t.scheduleReview()
}

// scheduleReview schedules reviewKept if any source has kept servers.
func (t *Topology) scheduleReview() {
	if t.keptTimer != nil {
		return
	}
	for _, p := range t.pools {
		if slices.ContainsFunc(p.sources, func(from *source) bool { return len(from.previous) > 0 }) {
			t.keptTimer = time.AfterFunc(keptInterval, func() { t.loop.Call(t.reviewKept) })
			return
		}
	}
}

// ConfirmSources accepts the last results of a service's sources, and returns how many kept servers this removes. It must not be called on the control goroutine.
func (t *Topology) ConfirmSources(want admin.ConfirmSources) (removed int, err error) {
	err = fmt.Errorf("%w: no service with discovery is named %s", admin.ErrNoSuch, want.Service)
	now := time.Now()
	done := t.loop.Call(func() {
		for _, key := range plan.SortedKeys(t.pools) {
			p := t.pools[key]
			if !key.Matches(want.Service, want.Protocol) || len(p.sources) == 0 {
				continue
			}
			err = nil
			for _, from := range p.sources {
				if len(from.previous) == 0 {
					continue
				}
				from.previous, from.kept = nil, nil
				c := t.refill(p, from, now)
				removed += len(c.removed)
				t.finishSourceChange(c)
			}
		}
	})
	if !done {
		return 0, control.ErrStopping
	}
	if err == nil {
		t.log.Info("results of discovery confirmed", "service", want.Service, "removed", removed, "by", want.By)
		t.loop.Events.Info(admin.Event{Kind: "order", Service: want.Service, Text: fmt.Sprintf("results of discovery confirmed; %d servers removed", removed), By: want.By})
	}
	return removed, err
}

// logKept logs that servers stay in use although the last answer lacks them.
func (t *Topology) logKept(c sourceChange) {
	var list []string
	for _, e := range c.source.kept {
		list = append(list, upstream.Show(e.Addr))
	}
	t.log.Warn("discovery names no server that passes its health check; earlier ones that do stay in use until it does, or you confirm",
		"service", c.key.Name, "source", c.source.plan.Name(), "kept", list, "confirm", "weir sources --service "+c.key.Name+" --confirm")
}

// sourceState is what a successor knows of a source before its first result.
type sourceState struct {
	Pool      plan.ServiceKey     `json:"pool"`
	Source    string              `json:"source"`
	Resolver  string              `json:"resolver,omitempty"`
	Endpoints []upstream.Endpoint `json:"endpoints"`
}

func (t *Topology) sourceStates() (all []sourceState) {
	for _, key := range plan.SortedKeys(t.pools) {
		for _, from := range t.pools[key].sources {
			if list := from.endpoints(); len(list) > 0 && from.plan.Provided == nil {
				all = append(all, sourceState{key, from.plan.Name(), from.plan.Resolver, list})
			}
		}
	}
	return all
}

// inheritSources gives sources the servers that they had in the process before, until they have an answer.
func (t *Topology) inheritSources(states []sourceState) {
	for _, state := range states {
		p := t.pools[state.Pool]
		if p == nil {
			continue
		}
		for _, from := range p.sources {
			if len(from.result) == 0 && from.plan.Name() == state.Source && from.plan.Resolver == state.Resolver {
				from.result, from.inherited = state.Endpoints, true
				t.refill(p, from, time.Now())
			}
		}
	}
}
