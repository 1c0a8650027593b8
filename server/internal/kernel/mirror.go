package kernel

import (
	"bytes"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/network/mirror"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

// hostAddrsInterval is how often a node repeats its addresses, which can change at any time.
const hostAddrsInterval = 2 * time.Second

// keeper runs the mirror from the first configuration with keepConnections on. It implements vip.Keeper.
type keeper struct {
	offload   *offloader
	node      *node.Node
	mirror    atomic.Pointer[mirror.Mirror] // nil until it is needed
	plan      *plan.Plan
	sources   sourceCheck
	addrs     nodeAddrs
	local     localServers
	takeovers takeovers
	stop      context.CancelFunc
	running   sync.WaitGroup
}

// Keeper returns what moves connections with their virtual IPs.
func (k *Forwarder) Keeper() vip.Keeper { return &k.keeper }

func (k *keeper) Keeps(ip netip.Addr) bool {
	m := k.mirror.Load()
	return m != nil && m.Keeps(ip)
}

func (k *keeper) Observe(ip netip.Addr, t vip.Tenure) { k.mirror.Load().Observe(ip, t) }
func (k *keeper) Await()                              { k.mirror.Load().Await() }

func (k *keeper) Offloaded() (all []vip.Flow) {
	if e := k.offload.engine.Load(); e != nil {
		e.EachEnd(func(remote, local netip.AddrPort) { all = append(all, vip.Flow{Client: remote, Local: local}) })
	}
	return all
}

func (k *keeper) replicate(now time.Time) bool {
	m := k.mirror.Load()
	return m == nil || m.Replicate(now)
}

func (k *keeper) reconcile() {
	p, e := k.offload.topology.Plan(), k.offload.engine.Load()
	if p == k.plan || e == nil || len(e.Problems()) > 0 {
		return
	}
	k.plan = p
	for _, entrypoint := range p.Entrypoints {
		if entrypoint.Options.KeepConnections && k.mirror.Load() == nil {
			k.start(e)
		}
	}
	if m := k.mirror.Load(); m != nil {
		var addrs []vip.Address
		for i, c := range p.AddressConfigs {
			if c.Driver == nil {
				addrs = append(addrs, p.VirtualIPs[i])
			}
		}
		m.SetAddresses(addrs)
	}
}

func (k *keeper) start(e *offload.Engine) {
	ctx, stop := context.WithCancel(k.offload.loop.Context())
	m := mirror.New(mirror.Options{
		Engine: e, Grid: k.offload.loop.Grid, Peers: k.peers, Send: k.send,
		Adopt: func(records []*offload.Record) bool {
			var adopted atomic.Bool
			k.offload.loop.Do(ctx, func() { adopted.Store(k.adopt(records)) })
			return adopted.Load()
		},
	})
	e.UseLoopback()
	k.stop = stop
	k.mirror.Store(m)
	k.updateNodes()
	k.running.Go(func() { m.Run(ctx) })
	k.sources.offload = k.offload
	k.running.Go(func() { k.sources.run(ctx) })
	k.running.Go(func() { checkTwins(ctx, &k.sources) })
	k.running.Go(func() { k.repeatHostAddrs(ctx, e) })
	k.running.Go(func() { k.local.run(ctx, k.offload, k.sendLocalServers) })
	k.offload.loop.Log.Info("with keepConnections, servers see the virtual IP as the client's address; " +
		"allow it there, as in pg_hba.conf")
}

// repeatHostAddrs sends this host's addresses at intervals, and when they change.
func (k *keeper) repeatHostAddrs(ctx context.Context, e *offload.Engine) {
	var sent []byte
	tick := time.NewTimer(0)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			tick.Reset(k.offload.loop.Grid.Adjust(hostAddrsInterval))
			sent = nil
		case <-e.HostChanged():
		}
		sent = k.sendHostAddrs(sent)
	}
}

func (k *keeper) close() {
	if k.stop != nil {
		k.stop()
		k.running.Wait()
	}
}

func (k *keeper) peers() []string {
	self := k.node.Current()
	if self == nil {
		return nil
	}
	all, _ := self.Partners() // fails only if the node has stopped
	return slices.Collect(maps.Keys(all))
}

func (k *keeper) send(to string, b []byte) {
	if self := k.node.Current(); self != nil {
		_ = self.Send(to, b) // like a lost message
	}
}

// updateNodes passes the addresses of the other running members to the engine.
func (k *keeper) updateNodes() {
	self, e := k.node.Current(), k.offload.engine.Load()
	if self == nil || e == nil {
		return
	}
	members, err := self.Members()
	if err != nil {
		return // the node has stopped
	}
	e.SetNodes(k.addrs.of(members, k.peers()))
}

// sendHostAddrs sends this host's addresses and servers, unless the addresses equal a previous message. It returns the
// message with the addresses.
func (k *keeper) sendHostAddrs(previous []byte) []byte {
	message, err := hostAddrsMessage(k.offload.engine.Load())
	if err != nil || bytes.Equal(message, previous) {
		return previous // the other nodes keep the previous list
	}
	k.sendToAll(message)
	if k.local.isUsed() {
		k.sendLocalServers()
	}
	return message
}

func (k *keeper) sendLocalServers() { k.sendToAll(localServersMessage(k.local.list())) }

func (k *keeper) sendToAll(message []byte) {
	for _, peer := range k.peers() {
		k.send(peer, message)
	}
}

func (k *keeper) receive(u cluster.Update) {
	if u.Members || u.Missed {
		k.updateNodes()
	}
	if u.Members && k.mirror.Load() != nil {
		k.sendHostAddrs(nil)
	}
	for _, d := range u.Data {
		if k.addrs.receive(d.From, d.Bytes) {
			k.updateNodes()
		}
		if m := k.mirror.Load(); m != nil && mirror.IsMessage(d.Bytes) {
			m.Receive(d.From, d.Bytes)
		}
	}
}

func (k *keeper) adopt(records []*offload.Record) bool {
	o := k.offload
	if phase := o.loop.Phase(); !phase.Serving() || phase.Startup == control.Waiting {
		return false
	}
	orphans, dropped := o.engine.Load().Import(records)
	if dropped > 0 {
		o.loop.Log.Warn("cannot continue another node's connections: the offload table is full", "connections", dropped)
	}
	if len(orphans) > 0 {
		topology.MarkSuspects(o.topology)
		reset := o.adopt(orphans, nil, time.Now())
		resets := k.countByAddress(reset)
		for ip, n := range k.countByAddress(orphans) {
			k.takeovers.add(&o.loop.Events, ip, n-resets[ip], resets[ip])
		}
	}
	return true
}

// countByAddress counts connections by the first virtual IP of their group.
func (k *keeper) countByAddress(orphans []offload.Orphan) map[netip.Addr]int {
	counts := make(map[netip.Addr]int)
	for i := range orphans {
		if v := k.offload.engine.Load().VirtualIP(orphans[i].Local.Addr()); v != nil {
			counts[v.Addrs[0]]++
		}
	}
	return counts
}

func (k *keeper) export(p *control.Parcel) {
	if m := k.mirror.Load(); m != nil {
		p.Put("mirror", m.Export())
	}
}

func (k *keeper) inherit(p *control.Parcel) {
	if m := k.mirror.Load(); m != nil {
		var messages map[string][]byte
		p.Get("mirror", &messages)
		for from, b := range messages {
			m.Receive(from, b)
		}
	}
}

// diagnose is safe on any goroutine.
func (k *keeper) diagnose(l *problem.List, kept *admin.KeptConnections) {
	m, e := k.mirror.Load(), k.offload.engine.Load()
	if m == nil || e == nil || kept == nil {
		return
	}
	for server, cause := range e.Rejections() {
		l.Add(problem.VIPRejected, "server "+server.String(), cause)
	}
	for server, logins := range e.Logins() {
		if logins.AllRejected(time.Now()) {
			f := l.Add(problem.VIPRejected, "server "+server.String(), "it rejects the logins of all clients from the virtual IP")
			f.Hint = "admit the clients from the virtual IP in pg_hba.conf"
		}
	}
	stats := m.Stats()
	for _, name := range stats.Silent {
		l.Add(problem.NotMirrored, "node "+name, "it confirms no copies of connections, so a takeover would end them")
	}
	for name, p := range stats.Refusals {
		l.Add(problem.Unprotected, "node "+name, "it could not continue this node's connections: "+p.Text).Hint =
			"on " + name + ": " + p.Fix
	}
	if p := stats.Refusal; p.Text != "" {
		l.Add(problem.Unprotected, "this node", "it could not continue another node's connections: "+p.Text).Hint = p.Fix
	}
	if p := e.Exposed(); p.Text != "" {
		l.Add(problem.Unprotected, "keepConnections", p.Text).Hint = p.Fix
	}
}

// report is safe on any goroutine.
func (k *keeper) report(out *admin.State, v *topology.View) {
	open, wanted := 0, false
	for name, e := range v.Entrypoints {
		if v.Plan.Entrypoints[name].Options.KeepConnections {
			wanted = true
			open += int(e.TCP().Active())
		}
	}
	if !wanted {
		return
	}
	var s mirror.Stats
	if m := k.mirror.Load(); m != nil {
		s = m.Stats()
	}
	remote := s.Movable - s.OnHost
	out.Kept = &admin.KeptConnections{
		Protected: s.Protected, Unconfirmed: remote - s.Protected, Local: max(open-remote, 0), Copies: s.Copies,
	}
	if e := k.offload.engine.Load(); e != nil {
		out.Kept.Causes = e.Obstacles()
	}
}
