// Package kernel keeps the nftables rules of kernel forwarding equal to the pools.
package kernel

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Forwarder tells the kernel what to forward. The entrypoints listen all the same: they get connections that the kernel does not take,
// because no backend is usable or the rules cannot be loaded.
type Forwarder struct {
	control.Stateless // the rules and the connections stay in the kernel
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	node              *node.Node
	table             string                        // name of the nftables table
	kernelFlows       atomic.Pointer[nat.Forwarder] // the forwarder, for other goroutines
	logged            *plan.Plan                    // the last plan whose routing problems were logged

	forwarder *nat.Forwarder // nil = not needed so far
	applied   ruleInputs
	ending    []kernelFlows // once new clients get other servers
	counters  map[route]*counters
	records   *accesslog.Buffer // for records of all accounts; nil = not needed so far
	shares    shares
	routing   clientRouting
	changed   atomic.Bool // the connections of a server have changed so much that its share may
	adjust    *time.Timer // sets changed; nil = not needed so far
}

// kernelFlows are what the kernel forwards from an entrypoint to a server.
type kernelFlows struct {
	entrypoint string
	server     netip.AddrPort
	end        func(f *nat.Forwarder, service string, server netip.AddrPort)
}

// ruleInputs changes when the kernel has to be told something.
type ruleInputs struct {
	plan     *plan.Plan
	updates  uint64 // of the pools
	closed   int    // entrypoints that a stop has closed
	replaced bool
}

// TableName returns the name of this server's nftables table. The name survives a restart, whatever the configuration contains by then, and differs for a server on the same host that was started with other files.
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
	n.Subscribe(node.Subscriber{Datagram: k.receivePins})
	return k
}

// Report implements status.Reporter.
func (k *Forwarder) Report(out *admin.State, v *topology.View, _ admin.Part) {
	if f := k.kernelFlows.Load(); f != nil {
		for _, name := range control.SortedKeys(v.Entrypoints) {
			if problem := f.FirewallProblem(name); problem != "" {
				out.Forwarding = append(out.Forwarding, problem)
			}
		}
	}
}

// Reconcile implements control.Reconciler. It updates the kernel's rules if something has changed.
func (k *Forwarder) Reconcile(time.Time) (next time.Time) {
	k.routeReplies()
	now := ruleInputs{plan: k.topology.Plan(), replaced: k.loop.Phase().Replaced()}
	for name, p := range k.topology.Plan().Entrypoints {
		e := k.topology.Entrypoint(name)
		if e != nil && e.Closed() {
			now.closed++
		}
		if p.Kernel != nil && e != nil && k.topology.Pool(p.Kernel.Service) != nil {
			now.updates += k.topology.Pool(p.Kernel.Service).Updates()
		}
	}

	if k.changed.Swap(false) || now != k.applied {
		k.updateRules(now)
	}
	for _, f := range k.ending {
		f.end(k.forwarder, f.entrypoint, f.server)
	}
	k.ending = nil
	return next
}

func (k *Forwarder) updateRules(now ruleInputs) {
	services, first := k.services(time.Now()), k.applied == ruleInputs{}
	if k.forwarder == nil {

		if len(services) == 0 && (!first || !nat.TableExists(k.table)) {
			k.applied = now
			return
		}
		k.forwarder = nat.New(k.table, k.log)
		k.forwarder.SetCounters(k.updateCounters(), k.nearsLimit())
		k.forwarder.SetHooks(k.hooks())
		k.forwarder.SetFlush(func() { k.records.Flush() })
		k.kernelFlows.Store(k.forwarder)
		k.loop.Go(func() { k.forwarder.Run(k.loop.Context()) })
	}
	if first && !k.knowsServers() {
		k.forwarder.StartProbing(services)
		return // the rules of the process before know more
	}
	k.applied = now
	if now.replaced {
		k.forwarder.Suspend()
		return
	}
	k.forwarder.SetCounters(k.updateCounters(), k.nearsLimit())
	k.forwarder.SetRollbackDeadline(k.topology.TrialEnd())
	k.forwarder.Set(services)
	k.countUnseen()
}

// knowsServers reports whether this process serves, and has discovered and probed the servers of the kernel's services.
func (k *Forwarder) knowsServers() bool {
	if p := k.loop.Phase(); p.Startup == control.Waiting || !p.Serves() {
		return false
	}
	for _, p := range k.topology.Plan().Entrypoints {
		if p.Kernel == nil || k.topology.Pool(p.Kernel.Service) == nil {
			continue
		}
		for _, b := range k.topology.Pool(p.Kernel.Service).Backends() {
			if b.Live().Status().Unproven {
				return false
			}
		}
	}
	return true
}

// services returns what the kernel is to forward.
func (k *Forwarder) services(now time.Time) (all []nat.Service) {
	if k.shares.full == nil {
		k.shares = shares{full: make(map[*upstream.Backend]bool), pools: make(map[*topology.Pool]*poolShares)}
	}
	changes := false
	for name, e := range k.topology.Entrypoints() {
		p := k.topology.Plan().Entrypoints[name]
		if p.Kernel == nil || k.topology.Pool(p.Kernel.Service) == nil {
			continue
		}
		pool := k.topology.Pool(p.Kernel.Service)
		service := nat.Service{
			Name: name, Network: p.Network(), Grace: p.Grace, Hash: hashOf(pool.Options()), KeepClient: p.Kernel.KeepClient,
			KeepPort: pool.Options().KeepPort, Direct: p.Kernel.Direct, NoEvents: p.Kernel.NoEvents, Floating: k.topology.Plan().SharesAddress(p),
		}
		if !p.Kernel.Former {
			service.Targets = k.shares.targets(pool, now)
			changes = changes || isDynamic(pool)
		}
		if service.Floating && service.KeepClient {
			service.Nominal = nominalTargets(pool)
		}
		for _, b := range pool.Backends() {
			if keepsFlows(p.UDP != nil, b.Live().Status()) {
				service.Inactive = append(service.Inactive, b.Live().Addr())
				if b.Live().Status().Health == upstream.Down || b.Live().Status().Ejected() {
					service.Down = append(service.Down, b.Live().Addr())
				}
			}
		}
		if !e.Closed() && !p.Kernel.Former {
			service.Addrs = matchAddrs(e.Addrs(), p.Addrs)
		}
		all = append(all, service)
	}
	if changes {
		k.reviewSharesLater()
	}
	return all
}

// nominalTargets returns the servers that get new connections when all are healthy and none is drained, with their configured weights. It returns nil if the servers' roles decide that.
func nominalTargets(p *topology.Pool) (all []nat.Target) {
	best := math.MaxInt
	for _, b := range p.Backends() {
		e := b.Live().Endpoint()
		switch {
		case b.Check() != nil && b.Check().Params.Role.Want != "":
			return nil
		case e.Weight == 0 || e.Priority > best:
			continue
		case e.Priority < best:
			all, best = nil, e.Priority
		}
		all = append(all, nat.Target{Addr: e.Addr, Weight: e.Weight})
	}
	return all
}

// reviewSharesLater makes the shares of servers follow their connections.
func (k *Forwarder) reviewSharesLater() {
	if k.adjust == nil {
		k.adjust = time.AfterFunc(adjustInterval, k.reviewShares)
		return
	}
	k.adjust.Reset(adjustInterval)
}

func (k *Forwarder) reviewShares() {
	k.changed.Store(true)
	k.loop.Wake()
}

// keepsFlows reports whether clients stay with a backend that gets no new clients. As in the relay, UDP clients leave a backend that is down, drained or ejected, because they would keep sending to it without noticing.
func keepsFlows(udp bool, b upstream.Status) bool {
	return !udp || b.Health != upstream.Down && !b.Draining && !b.Ejected()
}

// matchAddrs returns the addresses that the rules match: the configured IPs with the bound ports. A configured port may be 0, and a bound address does not show whether [::] includes IPv4.
func matchAddrs(bound, configured []netip.AddrPort) []netip.AddrPort {
	addrs := slices.Clone(bound)
	for i := range addrs {
		addrs[i] = netip.AddrPortFrom(configured[i].Addr(), addrs[i].Port())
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

// EndFlows implements topology.Offload.
func (k *Forwarder) EndFlows(match topology.FlowFilter, reason accesslog.Reason, deadline time.Time) (cancel func()) {
	// The flows end in the next Reconcile, once new clients get other servers.
	schedule := func(end func(f *nat.Forwarder, service string, server netip.AddrPort)) {
		for r, a := range k.counters {
			if match(r.entrypoint, r.backend) && (deadline.IsZero() || !r.udp) {
				a.ended.Store(uint32(reason))
				k.ending = append(k.ending, kernelFlows{r.entrypoint, r.backend.Addr(), end})
			}
		}
	}
	if deadline.IsZero() {
		schedule((*nat.Forwarder).EndFlows)
		return func() {}
	}
	endBy := func(until time.Time) {
		schedule(func(f *nat.Forwarder, service string, server netip.AddrPort) { f.Drain(service, server, until) })
	}
	endBy(deadline)
	return func() { endBy(time.Time{}) }
}

// Flows returns the number of forwarded connections that a shutdown has to wait for.
func (k *Forwarder) Flows() int64 {
	if k.forwarder == nil || !k.loop.Phase().Serves() {
		return 0
	}
	return int64(k.forwarder.Connections())
}

// AllConnections returns the number of relayed and forwarded connections, for the log. It is slow: it lists the flows.
func (k *Forwarder) AllConnections() int64 {
	if k.forwarder == nil || !k.loop.Phase().Serves() {
		return k.topology.OpenConnections()
	}
	return k.topology.OpenConnections() + int64(k.forwarder.CountConnections())
}

// Close removes the rules, unless another process serves the clients.
func (k *Forwarder) Close() {
	k.routing.close(k.log)
	if k.forwarder == nil || !k.loop.Phase().Serves() {
		return
	}
	if err := k.forwarder.Remove(); err != nil {
		k.log.Error("cannot remove the rules of nftables", "error", err)
	}
}

// hooks connects the forwarder to the cluster, the relay and the event log.
func (k *Forwarder) hooks() nat.Hooks {
	engine := k.topology.Engine()
	return nat.Hooks{
		Broadcast: func(b []byte) {
			if node := k.node.Current(); node != nil {
				_ = node.Broadcast(b) // the forwarder respects the size limit
			}
		},
		Release: func(flows []nat.RelayedFlow) {
			keys := make(map[flow.Key]bool, len(flows))
			for _, f := range flows {
				keys[flow.Key{Client: f.Client, Local: f.Local}] = true
			}
			engine.EndFlows(keys)
		},
		Notify: func(problem bool, text string) {
			if e := (admin.Event{Kind: "forwarding", Text: text}); problem {
				k.loop.Events.Warning(e)
			} else {
				k.loop.Events.Info(e)
			}
		},
	}
}

// receivePins handles a broadcast about the servers of another node's flows, and reports whether b is such a broadcast. It is safe on any goroutine.
func (k *Forwarder) receivePins(b []byte) bool {
	if !nat.IsPinMessage(b) {
		return false
	}
	if f := k.kernelFlows.Load(); f != nil {
		if err := f.ReceivePins(b); err != nil {
			k.log.Debug("cluster: invalid message about flows", "error", err)
		}
	}
	return true
}
