// Package kernel keeps the nftables rules of kernel forwarding equal to the pools, and runs the offload engine.
package kernel

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Forwarder keeps the kernel's forwarding rules up to date. The entrypoints still listen: they get the connections that
// the kernel does not take, because no backend is usable or the rules cannot be loaded. Only the control goroutine may
// call its methods, unless a method says otherwise.
type Forwarder struct {
	loop     *control.Loop
	log      *slog.Logger
	topology *topology.Topology
	node     *node.Node
	table    string                        // name of the nftables table
	nat      atomic.Pointer[nat.Forwarder] // nil until it is needed
	sweeper  *sweep.Sweeper

	summary     planSummary
	applied     ruleInputs
	lastChange  atomic.Pointer[nat.Change] // nil before the first change
	ending      []func()                   // end flows in the next Reconcile, once new clients get other servers
	early       []func()                   // repeat the calls of EndFlows from before the first rules
	origins     map[nat.Server]*origin
	formerPools []*topology.Pool    // the pools of former origins
	counters    map[route]*counters // of the origins
	index       counterIndex
	flows       map[*upstream.Backend]*backendFlows
	adopted     chan struct{}     // closed when the flows of earlier processes have been counted
	records     *accesslog.Buffer // shared by all counters
	removed     removedAddrs
	shares      shares
	hashInputs  *hashInputs
	routing     clientRouting
	offload     offloader
	keeper      keeper
	changed     atomic.Bool // the servers' shares may need to change
	adjust      *time.Timer // sets changed; nil until it is needed
}

// ruleInputs changes whenever the rules may have to change.
type ruleInputs struct {
	plan     *plan.Plan
	updates  uint64 // sum of Pool.Updates
	closed   int    // number of forwarded entrypoints that the shutdown has closed
	replaced bool
}

// TableName returns the name of this server's nftables table. The name survives a restart, whatever the configuration
// contains by then, and differs for a server on the same host that was started with other files.
func TableName(paths []string, cfg *config.Config) string {
	if texts := cfg.Texts(); len(paths) == 0 && len(texts) > 0 {
		paths = []string{texts[0].File}
	}
	sum := sha256.New()
	for _, path := range paths {
		if absolute, err := filepath.Abs(path); err == nil {
			path = absolute
		}
		fmt.Fprintf(sum, "%s\n", path)
	}
	return "weir_" + hex.EncodeToString(sum.Sum(nil)[:4])
}

// New returns a forwarder that creates its nftables table only when an entrypoint needs it.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, table string) *Forwarder {
	k := &Forwarder{loop: loop, log: loop.Log, topology: t, node: n, table: table}
	k.flows, k.adopted = make(map[*upstream.Backend]*backendFlows), make(chan struct{})
	k.offload = offloader{loop: loop, topology: t, name: table}
	k.keeper = keeper{offload: &k.offload, node: n}
	n.Subscribe(node.Subscriber{Update: k.keeper.receive})
	k.shares = shares{full: make(map[*upstream.Backend]bool), pools: make(map[*topology.Pool]*poolShares)}
	n.Subscribe(node.Subscriber{Datagram: k.receivePins})
	k.hashInputs = newHashInputs(n, k.reviewShares)
	k.sweeper = newSweeper(k)
	k.sweeper.SetFormerFlows(nat.TableExists(table)) // until the flows of earlier processes are known
	n.Subscribe(node.Subscriber{Datagram: k.sweeper.Receive})
	return k
}

// Report implements status.Reporter.
func (k *Forwarder) Report(out *admin.State, v *topology.View, _ admin.Part) {
	k.offload.report(out)
	k.keeper.report(out, v)
	if f := k.nat.Load(); f != nil {
		for _, name := range control.SortedKeys(v.Entrypoints) {
			if problem := f.FirewallProblem(name); problem != "" {
				out.Forwarding = append(out.Forwarding, problem)
			}
		}
	}
}

// poolOf returns the pool to which the kernel forwards an entrypoint's clients, or nil.
func (k *Forwarder) poolOf(entrypoint string) *topology.Pool {
	if p := k.topology.Plan().Entrypoints[entrypoint].Kernel; p != nil {
		return k.topology.Pool(p.Service)
	}
	return nil
}

// Reconcile implements control.Reconciler. It updates the kernel's rules if something has changed.
func (k *Forwarder) Reconcile(now time.Time) (next time.Time) {
	k.summary.update(k.topology.Plan())
	k.updateRouting()
	k.keeper.reconcile()
	inputs := ruleInputs{plan: k.topology.Plan(), replaced: k.loop.Phase().Replaced()}
	for name, service := range k.summary.forwarded {
		e := k.topology.Entrypoint(name)
		if e != nil && e.Closed() {
			inputs.closed++
		}
		if pool := k.topology.Pool(service); e != nil && pool != nil {
			inputs.updates += pool.Updates()
		}
	}
	for _, pool := range k.formerPools {
		inputs.updates += pool.Updates()
	}
	before := k.applied
	if k.changed.Swap(false) || inputs != k.applied {
		k.updateRules(inputs)
	}
	for _, end := range k.ending {
		end()
	}
	if f := k.nat.Load(); f != nil && (k.applied != before || len(k.ending) > 0) {
		k.lastChange.Store(f.Change())
	}
	k.ending = nil
	if due := k.removed.takeDue(now); len(due) > 0 && k.loop.Phase().Serving() {
		k.endUnserved(due)
	}
	return control.Earlier(k.removed.next(), k.offload.reconcile(now))
}

// Settle implements control.Settler. It does not wait for the continuous adjustment of shares.
func (k *Forwarder) Settle(ctx context.Context) {
	if c := k.lastChange.Load(); c != nil {
		c.Wait(ctx)
	}
}

func (k *Forwarder) updateRules(inputs ruleInputs) {
	services, first := k.services(time.Now()), k.applied == ruleInputs{}
	f := k.nat.Load()
	if f == nil {
		if len(services) == 0 && (!first || !nat.TableExists(k.table)) {
			k.applied, k.early = inputs, nil
			if first {
				close(k.adopted)
			}
			return
		}
		f, k.records = nat.New(k.table, k.log), k.topology.AccessLog().NewBuffer()
		f.SetCounters(k.updateCounters(), k.nearsLimit())
		f.SetHooks(k.hooks())
		f.SetFlush(func() { k.records.Flush() })
		k.nat.Store(f)
		k.loop.Go(func() { f.Run(k.loop.Context()) })
	}
	if first && !k.knowsServers() {
		f.StartProbing(services)
		if k.loop.Phase().Serving() {
			f.AvoidDown(k.downServers())
		}
		return // keep the previous process's rules, which are based on more knowledge
	}
	if !inputs.replaced && (first || k.applied.replaced) {
		k.inheritOrigins()
	}
	newPlan := inputs.plan != k.applied.plan
	k.applied = inputs
	if inputs.replaced {
		f.Suspend()
		return
	}
	k.hashInputs.apply(services, k.poolOf)
	if newPlan {
		k.addRelayedOrigins()
	}
	before := k.counters
	f.SetCounters(k.updateCounters(), k.nearsLimit())
	k.moveCounts(before)
	f.SetRollbackDeadline(k.topology.TrialEnd())
	k.removed.update(services, control.Later(time.Now(), k.topology.TrialEnd()))
	former, pools := k.formerServices()
	k.formerPools = pools
	k.sweeper.SetFormerFlows(len(former) > 0)
	f.Set(append(services, former...))
	k.countUnseen()
	k.countFormer()
	if first {
		k.finishAdoption()
	}
	for _, repeat := range k.early {
		repeat()
	}
	k.early = nil
}

// knowsServers reports whether this process serves, and has discovered and probed the servers of the kernel's services.
func (k *Forwarder) knowsServers() bool {
	unproven := func(b *topology.Backend) bool { return b.Live().Status().Unproven }
	for name := range k.topology.Plan().Entrypoints {
		if pool := k.poolOf(name); pool != nil && slices.ContainsFunc(pool.Backends(), unproven) {
			return false
		}
	}
	return k.loop.Phase().Startup != control.Waiting && k.loop.Phase().Serving()
}

// services returns what the kernel must forward, and schedules the next adjustment of the shares.
func (k *Forwarder) services(now time.Time) (all []nat.Service) {
	k.shares.prune(k.topology)
	dynamic := false
	for name, e := range k.topology.Entrypoints() {
		p, pool := k.topology.Plan().Entrypoints[name], k.poolOf(name)
		if pool == nil {
			continue
		}
		service := nat.Service{
			Name: name, Network: p.Network(), Grace: p.Grace, Hash: hashOf(pool.Options()),
			KeepClient: p.Kernel.KeepClient, KeepPort: pool.Options().KeepPort, Direct: p.Kernel.DSR,
			NoEvents: p.Kernel.NoEvents, Floating: k.topology.Plan().SharesAddress(p),
			HashAddrs: pool.Live().HashAddrs(), TargetsVary: pool.Options().Zones != nil,
		}
		service.Allowed = k.topology.Plan().AllowLists(p.Kernel)
		if k.exposesRecursion(name, pool) {
			service.Allowed = append(service.Allowed, ipset.Private)
		}
		service.Targets = k.shares.targets(pool, now)
		dynamic = dynamic || isDynamic(pool)
		service.ObeysInput = p.Kernel.Auto
		if p.Kernel.Auto && pool.CancelsNeedRelay() {
			service.Targets = nil
		}
		if service.Floating && (service.KeepClient || service.Direct) {
			service.Suspect = suspects(pool, p.UDP != nil)
			service.Nominal = nominalTargets(pool, service.Suspect)
			if p.UDP == nil && len(service.Targets) == 0 && len(service.Suspect) > 0 {
				service.Withheld = pool.SuspectMayBeReplaced()
				dynamic = true // the result of a probe can change without an update of the pool
			}
		}
		if service.Floating && service.Direct && p.UDP == nil {
			service.Settled = settledTargets(pool, now)
		}
		for _, b := range pool.Backends() {
			addInactive(&service, b.Live())
		}
		if p.UDP != nil && !p.Kernel.DSR && pool.HasUDPSessions() {
			service.Draining = k.drainingSessions(pool)
			service.Inactive = append(service.Inactive, service.Draining...)
		}
		service.Adopting = adopting(pool, service.Inactive)
		if !e.Closed() {
			service.Addrs = k.addrsOf(name)
		}
		all = append(all, service)
	}
	switch {
	case dynamic && k.adjust == nil:
		k.adjust = time.AfterFunc(adjustInterval, k.reviewShares)
	case dynamic:
		k.adjust.Reset(adjustInterval)
	}
	return all
}

// addInactive lists a backend as one that keeps its flows, if it does.
func addInactive(s *nat.Service, b *upstream.Backend) {
	status := b.Status()
	if !keepsFlows(s.Network == "udp", status) {
		return
	}
	s.Inactive = append(s.Inactive, b.Addr())
	if status.Health == upstream.Down || status.Ejected() {
		s.Down = append(s.Down, b.Addr())
	}
}

// adopting returns the candidates that may take over the flows of another pool. If a server's first health check or the
// choice of the active server is pending, that result closes the flows if necessary.
func adopting(p *topology.Pool, candidates []netip.AddrPort) []netip.AddrPort {
	fit := make(map[netip.AddrPort]bool)
	o := p.Live().Options()
	for _, b := range p.Live().Backends() {
		fit[b.Addr()] = b.Health() != upstream.Down && (!o.ActiveStandby || o.Active == nil || o.Active == b)
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(a netip.AddrPort) bool { return !fit[a] })
}

// reviewShares makes the next Reconcile compute the shares again. It is safe on any goroutine.
func (k *Forwarder) reviewShares() {
	k.changed.Store(true)
	k.loop.Wake()
}

// keepsFlows reports whether all clients stay with a backend that gets no new clients. As in the relay, UDP clients leave a
// backend that is proven down, drained or ejected, because they would keep sending to it without noticing.
func keepsFlows(udp bool, b upstream.Status) bool {
	return !udp || ((b.Health != upstream.Down || b.Suspect) && !b.Draining && !b.Ejected())
}

// drainingSessions returns the drained and removed servers that keep their UDP sessions, unlike their other flows.
func (k *Forwarder) drainingSessions(p *topology.Pool) (all []netip.AddrPort) {
	for _, b := range append(k.topology.Drains().Backends(p.Service()), p.Live().Backends()...) {
		if s := b.Status(); s.Draining && (s.Health != upstream.Down || s.Suspect) {
			all = append(all, b.Addr())
		}
	}
	return all
}

func (k *Forwarder) addrsOf(entrypoint string) []netip.AddrPort {
	return matchAddrs(k.topology.Entrypoint(entrypoint).Addrs(), k.topology.Plan().Entrypoints[entrypoint].Addrs)
}

// matchAddrs returns the addresses that the rules match: the configured IPs with the bound ports. A configured port may
// be 0, and a bound address does not show whether [::] includes IPv4.
func matchAddrs(bound, configured []netip.AddrPort) []netip.AddrPort {
	addrs := slices.Clone(bound)
	for i := range addrs {
		if addrs[i].Addr().IsUnspecified() && len(bound) == len(configured) { // sockets from systemd may differ
			addrs[i] = netip.AddrPortFrom(configured[i].Addr(), addrs[i].Port())
		}
	}
	return addrs
}

func hashOf(o upstream.Options) nat.Hash {
	switch {
	case !o.Strategy.Hashes():
		return nat.Random
	case o.HashKey == upstream.SourceIPPort:
		return nat.SourcePort
	}
	return nat.Source
}

// Replicate reports whether the other nodes know the flows that they would take over, and hurries the replication if
// they do not. It is safe on any goroutine.
func (k *Forwarder) Replicate(now time.Time) bool {
	f := k.nat.Load()
	return (f == nil || f.Replicate(now)) && k.keeper.replicate(now)
}

// Flows returns the number of forwarded connections that a shutdown has to wait for.
func (k *Forwarder) Flows() int64 {
	if f := k.nat.Load(); f != nil && k.loop.Phase().Serving() {
		return int64(f.Connections())
	}
	return 0
}

// AllConnections returns the number of relayed and forwarded connections, for the log. It is slow: it lists the flows.
func (k *Forwarder) AllConnections() int64 {
	n := k.topology.OpenConnections()
	if f := k.nat.Load(); f != nil && k.loop.Phase().Serving() {
		n += int64(f.CountConnections())
	}
	return n
}

// Close removes the rules, unless another process serves the clients.
func (k *Forwarder) Close() {
	k.keeper.close()
	k.offload.close()
	k.routing.close(k.log)
	if f := k.nat.Load(); f != nil && k.loop.Phase().Serving() {
		if err := f.Remove(); err != nil {
			k.log.Error("cannot remove the nftables rules", "error", err)
		}
	}
}

// hooks connects the forwarder to the cluster, the relay and the event log.
func (k *Forwarder) hooks() nat.Hooks {
	engine := k.topology.Engine()
	return nat.Hooks{
		Broadcast: k.broadcast,
		Lost:      k.flowLost,
		Stranded:  k.sweeper.Lost,
		Release: func(flows []nat.RelayedFlow) {
			keys := make(map[flow.Key]bool, len(flows))
			for _, f := range flows {
				keys[flow.Key{Client: f.Client, Local: f.Local}] = true
			}
			engine.EndFlows(keys)
		},
		Notify: func(problem bool, text string) {
			e := (admin.Event{Kind: "forwarding", Text: text})
			if problem {
				k.loop.Events.Warning(e)
			} else {
				k.loop.Events.Info(e)
			}
		},
	}
}

// broadcast is safe on any goroutine.
func (k *Forwarder) broadcast(b []byte) {
	if node := k.node.Current(); node != nil {
		_ = node.Broadcast(b) // the callers respect the size limit
	}
}

// receivePins handles a broadcast about the servers of another node's flows, and reports whether b is such a broadcast.
// It is safe on any goroutine.
func (k *Forwarder) receivePins(b []byte) bool {
	if !nat.IsPinMessage(b) {
		return false
	}
	if f := k.nat.Load(); f != nil {
		if err := f.ReceivePins(b); err != nil {
			k.log.Debug("cluster: invalid message about flows", "error", err)
		}
	}
	return true
}
