package account

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// claimLifetime is how long slots stay free for the waiting clients of a process that has stopped reporting.
const claimLifetime = 10 * time.Second

// process is a replaced process. Only the control goroutine uses it.
type process struct {
	contact
	ledger     *l4.Ledger
	plan       *plan.Plan // under which the ledger was last set
	reportedAt time.Time
	fences     map[upstream.Key]accesslog.Reason // not sent yet
	fencing    bool                              // it has not reported since the last fences, and may hang
}

func newProcess(pid int, engine *l4.Server) *process {
	c := contact{pid: pid, usage: usage{PID: pid, Estimated: true}, exited: make(chan struct{}), hung: new(atomic.Bool)}
	return &process{contact: c, ledger: l4.NewLedger(engine), fences: make(map[upstream.Key]accesslog.Reason)}
}

func (p *process) setUsage(u usage, t *topology.Topology) {
	u.PID = p.pid
	p.usage, p.reportedAt, p.fencing = u, time.Now(), false
	p.hung.Store(false)
	p.count(t)
}

// count enters the usage in the ledger.
func (p *process) count(t *topology.Topology) {
	find, before := topology.ConnTargets(t), p.servers
	p.servers, p.entrypoints, p.services = make(map[upstream.Key]server), make(renames), make(renames)
	locate := func(g l4.ConnGroup) l4.ConnTarget {
		target := find(&l4.PassedConn{
			Entrypoint: g.Entrypoint, Local: g.Local, Router: g.Router, Service: g.Service, Backend: g.Backend,
		})
		// A removed backend keeps its connections until it has drained.
		s := cmp.Or(server{target.Pool, target.Backend}, p.servers[g.Backend], before[g.Backend])
		if s.backend == nil && g.Entrypoint == "" { // without an entrypoint, only the address is left to go by
			s = renamedServer(t, g.Backend)
		}
		p.servers[g.Backend] = s
		target.Pool, target.Backend = s.pool, s.backend
		return target
	}
	var entries []l4.LedgerEntry
	for _, g := range p.usage.Groups {
		e := l4.LedgerEntry{ConnTarget: locate(g.ConnGroup), Client: g.Client, Accepted: g.Entrypoint != "", Open: g.Open}
		if e.Entrypoint != nil {
			p.entrypoints.add(g.Entrypoint, e.Entrypoint.Name())
		}
		if e.Service != nil {
			p.services.add(g.Service, e.Service.Name())
		}
		entries = append(entries, e)
	}
	for _, c := range p.usage.Claims {
		entries = append(entries, l4.LedgerEntry{ConnTarget: locate(l4.ConnGroup{Backend: c.Backend}), Waiting: c.Waiting})
	}
	p.ledger.Set(entries)
	p.plan = t.Plan()
}

// renamedServer returns the only server with the address and protocol of a key whose service is gone, or zero.
func renamedServer(t *topology.Topology, k upstream.Key) (found server) {
	old := plan.ParseServiceKey(k.Service)
	if !k.Addr.IsValid() || t.Pool(old) != nil {
		return server{}
	}
	for service := range t.Pools() {
		switch pool, b := t.LiveBackend(upstream.Key{Service: service.String(), Addr: k.Addr}); {
		case b == nil || service.Protocol != old.Protocol:
		case found.backend != nil:
			return server{}
		default:
			found = server{pool, b}
		}
	}
	return found
}

// expireClaims frees the slots that a hung process would block. It returns when that is due, or zero.
func (p *process) expireClaims(t *topology.Topology, now time.Time) time.Time {
	if !slices.ContainsFunc(p.usage.Claims, func(c claim) bool { return c.Waiting > 0 }) {
		return time.Time{}
	}
	if end := p.reportedAt.Add(claimLifetime); now.Before(end) {
		return end
	}
	p.usage.Claims = nil
	p.count(t)
	return time.Time{}
}

// fence schedules the end of the connections to the matching backends, whatever their entrypoint.
func (p *process) fence(match topology.FlowFilter, reason accesslog.Reason) {
	for key, s := range p.servers {
		if match.Backends[s.backend] {
			p.fences[key] = reason
		}
	}
}

// sendFences sends one message for each report at most, so that a hung process cannot block this one.
func (p *process) sendFences() {
	if len(p.fences) == 0 || p.fencing || p.link == nil {
		return
	}
	var all []fence
	for key, reason := range p.fences {
		all = append(all, fence{key, reason == accesslog.BackendDown})
	}
	clear(p.fences)
	p.fencing = true
	_ = p.link.Send(messageFence, all) // fails only if the process is exiting
}
