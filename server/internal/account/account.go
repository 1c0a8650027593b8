// Package account knows the open connections, whichever process, data path or node has them.
//
// The counters of backends, services and entrypoints cover the whole node. The event loops count their connections
// there, package kernel adds the kernel's flows, and this package adds what replaced processes report. So limits,
// strategies, holds, drains and switchovers read one number, without a lock.
//
// To list or close connections, the account asks the replaced processes and the other nodes, and names those that do
// not respond.
package account

import (
	"cmp"
	"math"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Account is the part that knows the connections. Only the control goroutine may call its methods, unless a method says
// otherwise.
type Account struct {
	loop     *control.Loop
	topology *topology.Topology
	kernel   *kernel.Forwarder
	own      ownConnections
	reporter *Reporter
	peers    *peers
	cache    listCache

	processes  []*process // the replaced processes, the oldest first
	handedOver []*process // the successor counts them, unless the upgrade is rolled back
	recounting bool       // the counters are incomplete after a rollback
	contacts   atomic.Pointer[[]contact]
}

// New returns an account that responds to other nodes, and to a successor.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, k *kernel.Forwarder) *Account {
	a := &Account{loop: loop, topology: t, kernel: k, own: ownConnections{loop, t, k}}
	a.reporter = newReporter(a.own)
	a.peers = newPeers(loop, n, a.askNode)
	a.publish()
	return a
}

// Reporter returns what this process needs once it has been replaced. It is safe on any goroutine.
func (a *Account) Reporter() *Reporter { return a.reporter }

// Export implements control.Part. The entrypoints must have stopped accepting before the transfer.
func (a *Account) Export(parcel *control.Parcel) {
	if parcel.Stage != control.Transfer {
		return
	}
	var all []usage
	for _, p := range a.processes {
		all = append(all, p.usage)
	}
	own := measure(a.topology.View(), a.processes)
	own.PID = os.Getpid()
	parcel.Put("usage", append(all, own))
}

// Import implements control.Part. It counts the connections of all earlier processes before this one accepts any.
func (a *Account) Import(parcel *control.Parcel) {
	var all []usage
	parcel.Get("usage", &all)
	for _, u := range all {
		p := a.process(u.PID)
		p.setUsage(u, a.topology)
		if u.Offloaded {
			a.kernel.ExpectOffloaded(p.ledger)
		}
	}
	a.publish()
}

func (a *Account) find(pid int) *process {
	if i := slices.IndexFunc(a.processes, func(p *process) bool { return p.pid == pid }); i >= 0 {
		return a.processes[i]
	}
	return nil
}

// process is like find, but adds a process that is unknown.
func (a *Account) process(pid int) *process {
	p := a.find(pid)
	if p == nil {
		p = newProcess(pid, a.topology.Engine())
		a.processes = append(a.processes, p)
	}
	return p
}

// Replaced is a replaced process that is still running.
type Replaced struct {
	Link  *handover.Link
	State *admin.State // from its last report; may be nil
}

// SetReplaced sets the replaced processes, by process ID.
func (a *Account) SetReplaced(all map[int]Replaced) {
	if !a.loop.Phase().Replaced() {
		for _, p := range a.handedOver {
			p.setUsage(p.usage, a.topology)
		}
		a.processes, a.handedOver = append(a.handedOver, a.processes...), nil
	}
	a.processes = slices.DeleteFunc(a.processes, func(p *process) bool {
		if _, running := all[p.pid]; running {
			return false
		}
		if a.loop.Phase().Replaced() {
			p.ledger.HandOver()
			a.handedOver = append(a.handedOver, p)
		} else {
			a.update(p, usage{})
			close(p.exited)
		}
		return true
	})
	for pid, r := range all {
		p := a.process(pid)
		p.link = r.Link
		if p.usage.Estimated && r.State != nil {
			a.update(p, estimate(r.State))
		}
	}
	a.publish()
}

// Ledger returns the ledger of a replaced process, or nil.
func (a *Account) Ledger(pid int) *l4.Ledger {
	if p := a.find(pid); p != nil {
		return p.ledger
	}
	return nil
}

// Receive handles a message from a replaced process. It ignores the messages of other parts.
func (a *Account) Receive(pid int, m *handover.Message) {
	var u usage
	p := a.find(pid)
	if m.Kind != messageUsage || p == nil || p.link == nil || m.Decode(&u) != nil {
		return
	}
	if a.loop.Phase().Replaced() || a.recounting { // connections in the kernel may be missing from the counters
		return
	}
	a.update(p, u)
	a.publish()
	_ = p.link.Send(messageRoom, a.roomFor(p)) // fails only if the process is exiting
}

func (a *Account) update(p *process, u usage) {
	if p.usage.Offloaded { // first, so that their slots are never free
		a.kernel.AdoptOffloaded(time.Now())
	}
	p.setUsage(u, a.topology)
}

// roomFor returns how many connections a process may have to each server. Clients of older processes come first.
func (a *Account) roomFor(p *process) room {
	r := room{Number: p.usage.Number}
	older := a.processes[:slices.Index(a.processes, p)]
	for _, c := range p.usage.Claims {
		s := p.servers[c.Backend]
		if s.backend == nil {
			r.Slots = append(r.Slots, c.Limit)
			continue
		}
		limit := cmp.Or(int64(s.backend.Endpoint().MaxConnections), math.MaxInt32)
		slots := limit - s.backend.Active() + p.ledger.Open(s.pool, s.backend)
		for _, other := range older {
			slots -= other.ledger.Waiting(s.pool, s.backend)
		}
		r.Slots = append(r.Slots, slots)
	}
	return r
}

func (a *Account) publish() {
	var all []contact
	for _, p := range a.processes {
		all = append(all, p.contact)
	}
	a.contacts.Store(&all)
}

// Prepare implements topology.Offload.
func (a *Account) Prepare(to *plan.Plan, entrypoint string) { a.kernel.Prepare(to, entrypoint) }

// ProbeFlows implements topology.Offload.
func (a *Account) ProbeFlows(backends map[*upstream.Backend]bool) { a.kernel.ProbeFlows(backends) }

// EndFlows implements topology.Offload for the kernel and the replaced processes. These processes take no part in a
// gradual end, but its deadline reaches them.
func (a *Account) EndFlows(match topology.FlowFilter, reason accesslog.Reason, deadline time.Time) (cancel func()) {
	if deadline.IsZero() {
		for _, p := range a.processes {
			p.fence(match, reason)
		}
	}
	return a.kernel.EndFlows(match, reason, deadline)
}

// Reconcile implements control.Reconciler.
func (a *Account) Reconcile(now time.Time) (next time.Time) {
	for _, p := range a.processes {
		if p.plan != a.topology.Plan() {
			p.count(a.topology)
			a.publish()
		}
		p.sendFences()
		next = control.Earlier(next, p.expireClaims(a.topology, now))
	}
	return next
}
