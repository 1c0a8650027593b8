package server

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// kernelPlan lets the kernel forward what arrives at an entrypoint.
type kernelPlan struct {
	router     string
	service    string // its key
	keepClient bool
	direct     bool // servers answer clients themselves
	noEvents   bool // the kernel does not report connections
	former     bool // the process relays new connections, and open ones go on
}

// keepKernelFlows lets open connections go on in the kernel at entrypoints where new ones are relayed from now on.
func (p *plan) keepKernelFlows(before *plan) {
	for name, e := range p.entrypoints {
		if was := before.entrypoints[name].kernel; e.kernel == nil && was != nil && !was.direct {
			former := *was
			former.former = true
			e.kernel = &former
			p.entrypoints[name] = e
		}
	}
}

// kernelForwarding tells the kernel what to forward. The entrypoints listen all the same: they get connections that the kernel does not take,
// because no backend is usable or the rules cannot be loaded.
type kernelForwarding struct {
	forwarder *nat.Forwarder // nil = not needed so far
	told      kernelState
	ending    []kernelFlows // once new clients get other servers
	accounts  map[kernelRoute]*kernelAccount
	log       *accesslog.Buffer // for records of all accounts; nil = not needed so far
	shares    kernelShares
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

// kernelState changes when the kernel has to be told something.
type kernelState struct {
	plan     *plan
	updates  uint64 // of the pools
	closed   int    // entrypoints that a stop has closed
	replaced bool
}

// kernelTable returns the name of this server's table of nftables. It is the same after a restart, whatever is in the configuration by then, and
// another one for a server on the same machine that was started with other files.
func kernelTable(o Options) string {
	paths := o.paths
	if texts := o.Config.Texts(); len(paths) == 0 && len(texts) > 0 {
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

// forwardInKernel tells the kernel what has changed.
func (s *Server) forwardInKernel() {
	s.routeReplies()
	now := kernelState{plan: s.plan, replaced: s.replaced()}
	for name, p := range s.plan.entrypoints {
		if p.kernel != nil && s.entrypoints[name] != nil && s.pools[p.kernel.service] != nil {
			now.updates += s.pools[p.kernel.service].updates
		}
	}
	for _, g := range s.stop.stages {
		if g.closed {
			now.closed++
		}
	}
	if s.kernel.changed.Swap(false) || now != s.kernel.told {
		s.tellKernel(now)
	}
	for _, f := range s.kernel.ending {
		f.end(s.kernel.forwarder, f.entrypoint, f.server)
	}
	s.kernel.ending = nil
}

func (s *Server) tellKernel(now kernelState) {
	k := &s.kernel
	services, first := s.kernelServices(time.Now()), k.told == kernelState{}
	if k.forwarder == nil {
		table := kernelTable(s.options)
		if len(services) == 0 && (!first || !nat.Exists(table)) {
			k.told = now
			return
		}
		k.forwarder = nat.New(table, s.log)
		k.forwarder.Count(s.kernelAccounts(), s.kernel.nearsLimit())
		k.forwarder.Connect(s.kernelHooks())
		k.forwarder.Settle(func() { k.log.Flush() })
		s.kernelFlows.Store(k.forwarder)
		s.background.Go(func() { k.forwarder.Run(s.lifetime) })
	}
	if first && !s.knowsKernelServers() {
		k.forwarder.Expect(services)
		return // the rules of the process before know more
	}
	k.told = now
	if now.replaced {
		k.forwarder.Rest()
		return
	}
	k.forwarder.Count(s.kernelAccounts(), s.kernel.nearsLimit())
	k.forwarder.Trial(s.trialEnd)
	k.forwarder.Set(services)
	k.countUnseen()
}

// knowsKernelServers reports whether this process serves, and has found and checked the servers to which the kernel forwards.
func (s *Server) knowsKernelServers() bool {
	if !s.isReady && !s.providers.overdue || !s.serves() {
		return false
	}
	for _, p := range s.plan.entrypoints {
		if p.kernel == nil || s.pools[p.kernel.service] == nil {
			continue
		}
		for _, b := range s.pools[p.kernel.service].backends {
			if b.live.Status().Unproven {
				return false
			}
		}
	}
	return true
}

// kernelServices returns what the kernel is to forward.
func (s *Server) kernelServices(now time.Time) (all []nat.Service) {
	if s.kernel.shares.full == nil {
		s.kernel.shares = kernelShares{full: make(map[*upstream.Backend]bool), pools: make(map[*pool]*poolShares)}
	}
	changes := false
	closed := make(map[string]bool)
	for _, g := range s.stop.stages {
		closed[g.name] = g.closed
	}
	for _, name := range sortedKeys(s.entrypoints) {
		p := s.plan.entrypoints[name]
		if p.kernel == nil || s.pools[p.kernel.service] == nil {
			continue
		}
		pool := s.pools[p.kernel.service]
		service := nat.Service{
			Name: name, Network: p.network(), Grace: p.grace, Hash: kernelHash(pool.options), KeepClient: p.kernel.keepClient,
			KeepPort: pool.options.KeepPort, Direct: p.kernel.direct, NoEvents: p.kernel.noEvents, Continued: continues(s.reload.current, p),
		}
		if !p.kernel.former {
			service.Targets = s.kernel.shares.targets(pool, now)
			changes = changes || adjusts(pool)
		}
		if service.Continued && service.KeepClient {
			service.Usual = usualTargets(pool)
		}
		for _, b := range pool.backends {
			if keepsKernelFlows(p.udp != nil, b.live.Status()) {
				service.Kept = append(service.Kept, b.live.Addr())
				if b.live.Status().Health == upstream.Down || b.live.Status().Ejected() {
					service.Down = append(service.Down, b.live.Addr())
				}
			}
		}
		if !closed[name] && !p.kernel.former {
			service.Addrs = s.entrypoints[name].kernelAddrs(p.addrs)
		}
		all = append(all, service)
	}
	if changes {
		s.reviewSharesLater()
	}
	return all
}

// usualTargets returns the servers that get new connections when all are healthy and none is drained, with their configured weights. It is empty
// if their roles decide that.
func usualTargets(p *pool) (all []nat.Target) {
	best := math.MaxInt
	for _, b := range p.backends {
		e := b.live.Endpoint()
		switch {
		case b.check != nil && b.check.params.Role.Want != "":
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

// continues reports whether an entrypoint has an address that moves between nodes, or that routers share among them. Open connections may come here
// then.
func continues(cfg *config.Config, p entrypointPlan) bool {
	if routes := cfg.BGP; routes != nil && slices.ContainsFunc(routes.Addresses, func(text string) bool {
		addr, err := netip.ParseAddr(text)
		return err == nil && p.listensAt(addr.Unmap())
	}) {
		return true
	}
	return slices.ContainsFunc(addressPlans(cfg.Cluster), func(a vip.Address) bool { return p.listensAt(a.IP) })
}

// reviewSharesLater makes the shares of servers follow their connections.
func (s *Server) reviewSharesLater() {
	k := &s.kernel
	if k.adjust == nil {
		k.adjust = time.AfterFunc(adjustEvery, s.reviewShares)
		return
	}
	k.adjust.Reset(adjustEvery)
}

func (s *Server) reviewShares() {
	s.kernel.changed.Store(true)
	s.wake()
}

// keepsKernelFlows reports whether clients stay with a backend that gets no new ones. As with a relay, those of UDP leave one that is down,
// drained, or ejected because it refuses datagrams: they would not notice, and go on sending to it.
func keepsKernelFlows(udp bool, b upstream.Status) bool {
	return !udp || b.Health != upstream.Down && !b.Draining && !b.Ejected()
}

// kernelAddrs returns the configured addresses of the entrypoint with the ports that it has: 0 means any. The bound addresses do not tell
// whether [::] is for IPv4, too.
func (e *entrypoint) kernelAddrs(configured []netip.AddrPort) []netip.AddrPort {
	addrs := slices.Clone(e.addrs)
	for i := range addrs {
		addrs[i] = netip.AddrPortFrom(configured[i].Addr(), addrs[i].Port())
	}
	return addrs
}

func kernelHash(o upstream.Options) nat.Hash {
	switch {
	case !o.Strategy.Hashes():
		return nat.Random
	case o.HashKey == upstream.SourceIPPort:
		return nat.SourcePort
	}
	return nat.Source
}

// endKernelFlows ends what the kernel forwards to a backend.
func (t *topology) endKernelFlows(b *upstream.Backend, reason accesslog.Reason) {
	t.noteKernelEnds(reason, (*nat.Forwarder).End, func(r kernelRoute) bool { return r.backend == b })
}

// endKernelFlowsOver ends TCP connections to some backends, or through an entrypoint, one after the other until a time.
func (t *topology) endKernelFlowsOver(reason accesslog.Reason, until time.Time, which func(kernelRoute) bool) (cancel func()) {
	over := func(until time.Time) func(*nat.Forwarder, string, netip.AddrPort) {
		return func(f *nat.Forwarder, service string, server netip.AddrPort) { f.EndOver(service, server, until) }
	}
	tcp := func(r kernelRoute) bool { return !r.udp && which(r) }
	t.noteKernelEnds(reason, over(until), tcp)
	return func() { t.noteKernelEnds(reason, over(time.Time{}), tcp) }
}

func ofEntrypoint(name string) func(kernelRoute) bool {
	return func(r kernelRoute) bool { return r.entrypoint == name }
}

// noteKernelEnds ends flows as soon as new clients get other servers.
func (t *topology) noteKernelEnds(reason accesslog.Reason, end func(*nat.Forwarder, string, netip.AddrPort), which func(kernelRoute) bool) {
	for r, a := range t.kernel.accounts {
		if which(r) {
			a.ended.Store(uint32(reason))
			t.kernel.ending = append(t.kernel.ending, kernelFlows{r.entrypoint, r.backend.Addr(), end})
		}
	}
}

// kernelConnections returns how many connections the kernel forwards, 0 if there is no stop that waits for them.
func (s *Server) kernelConnections() int64 {
	if s.kernel.forwarder == nil || !s.serves() {
		return 0
	}
	return int64(s.kernel.forwarder.Flows())
}

// allConnections adds those of the kernel to openConnections, for the log. It lists them, which takes time.
func (s *Server) allConnections() int64 {
	if s.kernel.forwarder == nil || !s.serves() {
		return s.openConnections()
	}
	return s.openConnections() + int64(s.kernel.forwarder.Established())
}

// endKernelForwarding removes the rules at the end of a process that no other one replaces.
func (s *Server) endKernelForwarding() {
	s.kernel.routing.close(s.log)
	if s.kernel.forwarder == nil || !s.serves() {
		return
	}
	if err := s.kernel.forwarder.Remove(); err != nil {
		s.log.Error("cannot remove the rules of nftables", "error", err)
	}
}
