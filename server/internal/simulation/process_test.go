package simulation

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/account"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/operator"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/standby"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/sticks"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// machine is the host of a node.
type machine struct {
	*world
	number      int
	name        string
	serving     *process   // nil while weir starts
	processes   []*process // including replaced ones
	lastPlan    *plan.Plan
	clusterPort atomic.Pointer[clusterPort]
	separated   atomic.Bool // from the other nodes
}

func (w *world) machineAt(addr string) *machine {
	return w.machines[netip.MustParseAddrPort(addr).Addr().As4()[3]-1]
}

// Write adds a line of weir's log to the timeline.
func (m *machine) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), "msg=")
	m.logf("%s logs %s", m.name, text)
	if strings.Contains(text, "stack=") {
		panic(text)
	}
	return len(line), nil
}

// process connects the parts that decide about servers, as package server does.
type process struct {
	*machine
	loop     *control.Loop
	topology *topology.Topology
	node     *node.Node
	status   *status.Reader
	operator *operator.Operator
	parts    []control.Part
	ended    chan struct{}

	conns []*conn
	udp   *udpRelay // nil for a TCP service
}

func (m *machine) compile() *plan.Plan {
	cfg := must(config.Parse("weir.yaml", []byte(m.configuration())))
	m.lastPlan = must(plan.Compile(new(plan.CustomMiddlewares), cfg, must(plan.ReadFiles(cfg))))
	return m.lastPlan
}

// launch starts a process and waits until it is ready. old is the process that it will replace, or nil.
func (m *machine) launch(old *process) *process {
	loop := control.NewLoop(slog.New(slog.NewTextHandler(m, nil)), old != nil)
	t := topology.New(loop)
	n := node.New(loop, t, "")
	n.NewMember = m.newMember
	standbys := standby.New(loop, t, n)
	p := &process{machine: m, loop: loop, topology: t, node: n, status: status.New(loop, t), ended: make(chan struct{})}
	p.operator = operator.New(loop, t, n, nil, standbys, account.New(loop, t, n, nil))
	p.parts = []control.Part{t, n, p.operator, standbys, p.status, sticks.New(loop, t, n), t.Primaries().Problems()}
	p.status.SetParts(p.parts)
	dir := filepath.Join(m.dir, m.name)
	check(os.MkdirAll(dir, 0o700))
	check(t.Open(topology.Options{
		StateDir: dir, PrimariesFile: filepath.Join(dir, "primaries.json"), ACME: acme.New(acme.Options{Log: loop.Log}),
		SimulatedRelay: p, Offload: noOffload{}, SetLog: func(plan.Log) {}, SetAdminAccess: func(*plan.Plan) {},
	}))
	if old != nil {
		p.importParcel(old.export(control.Offer))
		check(t.InheritSockets(nil, nil))
		old.call(old.node.Suspend)
	}
	former := m.lastPlan
	first := m.compile()
	if c := first.Start.Cluster; c != nil {
		c.StateFile = filepath.Join(dir, "cluster.json")
	}
	go p.serve(first, former)
	m.run(either(m.nodes > 1, 3*second, 0)) // memberlist makes the actual time random
	for !loop.Phase().Ready() {
		m.run(50 * ms)
		p.call(p.checkReadiness)
	}
	if m.kind.udp {
		p.udp = newUDPRelay(p)
	}
	m.processes = append(m.processes, p)
	return p
}

func (p *process) serve(first, former *plan.Plan) {
	defer close(p.ended)
	check(p.node.Join(first.Start.Cluster))
	check(p.topology.ApplyFirst(first, func() *plan.Plan { return former }, time.Now()))
	for _, part := range control.Select[control.Starter](p.parts) {
		part.Start()
	}
	p.loop.Run(p.parts)
	p.node.Suspend()
	p.topology.Close()
	p.topology.Primaries().Close()
	p.topology.CloseLogs(context.Background())
	p.loop.Close()
}

func (p *process) checkReadiness() {
	waits := func(part control.Waiter) bool { return len(part.Pending()) > 0 }
	if !slices.ContainsFunc(control.Select[control.Waiter](p.parts), waits) {
		p.topology.Publish()
		p.loop.SetStartup(control.Ready)
	}
}

// call runs f on the control goroutine.
func (p *process) call(f func()) { p.await(func() { p.loop.Call(f) }) }

func (p *process) export(stage control.Stage) *control.Parcel {
	parcel := &control.Parcel{Stage: stage}
	p.call(func() {
		p.loop.SetRole(either(stage == control.Offer, control.Upgrading, control.Replaced))
		for _, part := range p.parts {
			part.Export(parcel)
		}
	})
	return parcel
}

func (p *process) importParcel(parcel *control.Parcel) {
	for _, part := range p.parts {
		part.Import(parcel)
	}
	check(parcel.Err())
}

func (m *machine) upgrade() {
	m.logf("%s is upgraded", m.name)
	old := m.serving
	p := m.launch(old)
	parcel, replaced := old.export(control.Transfer), m.processes[:len(m.processes)-1]
	p.call(func() {
		p.importParcel(parcel)
		p.topology.EndStandby()
		p.loop.SetRole(control.Active)
		p.loop.Relay.Connect(func(kind string, value any) {
			text := must(json.Marshal(value))
			decode := func(into any) error { return json.Unmarshal(text, into) }
			for _, r := range replaced {
				r.loop.Call(func() { r.loop.Relay.Deliver(kind, decode) })
			}
		})
	})
	m.serving = p
	if p.udp != nil {
		p.udp.takeOver(old.udp)
	}
	old.handOver()
	p.call(func() { p.topology.Drains().Reschedule(time.Now()) })
}

// handOver moves the connections of a replaced process, which exits when it has none left.
func (p *process) handOver() {
	for _, c := range slices.Clone(p.conns) {
		c.moveTo(p.serving)
	}
	if len(p.conns) > 0 {
		p.after(second, p.handOver)
	} else {
		go p.loop.Call(p.loop.Exit)
	}
}

// kill ends all processes without notice to other nodes.
func (m *machine) kill() {
	m.serving = nil
	for _, p := range m.processes {
		for _, c := range slices.Clone(p.conns) {
			c.end()
		}
	}
	for _, p := range m.processes {
		p.call(p.loop.Exit)
		m.await(func() { <-p.ended })
	}
	m.processes = nil
}

func (w *world) reload() {
	for _, m := range w.machines {
		p, next := m.serving, m.compile()
		p.call(func() {
			must(p.topology.Apply(next, time.Now()))
			p.topology.Publish()
		})
	}
}

// chooser returns the service behind a router.
func (p *process) chooser(router string) upstream.Chooser {
	v := p.topology.View()
	key := either(p.kind.udp, v.Plan.UDPRouters[router].Service, v.Plan.Routers[router].Service)
	pool := func(name string) *upstream.Pool { return v.Pools[key.Protocol.Key(name)].Pool }
	if f := v.Plan.Services[key].Failover; f != nil {
		return upstream.Failover{Service: pool(f.Service), Fallback: pool(f.Fallback)}
	}
	return pool(key.Name)
}

// find returns a backend and its pool, or nil.
func (p *process) find(key upstream.Key) (*upstream.Pool, *upstream.Backend) {
	for _, b := range p.topology.View().Backends {
		if b.Backend.Key() == key && (!b.Removed || b.Backend.Status().Unlisted) {
			return p.topology.View().Pools[b.Service].Pool, b.Backend
		}
	}
	return nil, nil
}

// Post implements attempt.Poster. The following methods implement topology.Relay.
func (p *process) Post(task func()) error {
	p.post(p.name, 0, task)
	return nil
}

func (p *process) Close() {}

func (p *process) CloseBackend(b *upstream.Backend, reason accesslog.Reason) {
	p.eachConn(map[*upstream.Backend]bool{b: true}, func(c *conn) { c.evict(reason) })
}

func (p *process) CloseFlowsTo(backends map[*upstream.Backend]bool) {
	p.post(p.name, 0, func() { p.udp.closeFlows(backends) })
}

func (p *process) ProbeServers(backends map[*upstream.Backend]bool) (stop func()) {
	p.eachConn(backends, func(c *conn) {
		if c.established() {
			c.stream.send(func() {})
		}
	})
	return func() {}
}

// EndLasting ends all sessions after a quarter of the period, instead of gradually.
func (p *process) EndLasting(l l4.Lasting) (stop func()) {
	var canceled atomic.Bool
	for b := range l.Backends {
		p.post(p.name+b.Addr().String(), time.Until(l.From)+l.Until.Sub(l.From)/4, func() {
			if canceled.Load() || (l.Spared != nil && l.Spared(b)) {
				return
			}
			only := map[*upstream.Backend]bool{b: true}
			if p.udp != nil && p.udp.table != nil {
				p.udp.closeFlows(only)
			}
			p.eachConn(only, func(c *conn) {
				if c.established() {
					c.evict(l.Reason)
				}
			})
		})
	}
	return func() { canceled.Store(true) }
}

// CloseIdle takes all sessions for idle, and ignores the rules.
func (p *process) CloseIdle(rules map[*upstream.Backend]l4.IdleRule) {
	backends := make(map[*upstream.Backend]bool)
	for b := range rules {
		backends[b] = true
	}
	p.eachConn(backends, func(c *conn) {
		if c.established() {
			c.evict(accesslog.Drain)
		}
	})
}

func (p *process) eachConn(backends map[*upstream.Backend]bool, f func(*conn)) {
	p.post(p.name, 0, func() {
		for _, c := range slices.Clone(p.conns) {
			if backends[c.Backend] {
				f(c)
			}
		}
	})
}

type noOffload struct{}

func (noOffload) Prepare(*plan.Plan, string)                                       {}
func (noOffload) ProbeFlows(map[*upstream.Backend]bool)                            {}
func (noOffload) EndFlows(topology.FlowFilter, accesslog.Reason, time.Time) func() { return func() {} }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
