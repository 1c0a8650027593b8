package kernel

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// counters counts and logs the flows that the kernel forwards on a route, in the same places as the relay would.
type counters struct {
	route
	log    *accesslog.Buffer
	record accesslog.Record
	ended  atomic.Uint32 // the accesslog.Reason for flows that weir has ended
	full   func()        // called when the backend is close to its maxConnections
	out    bool          // the backend is drained or held; control goroutine only
}

// route is the path of a flow. A reload that changes it creates new counters.
type route struct {
	entrypoint, router, service string
	udp, noEvents               bool
	tallies                     [2]l4.Tally // the entrypoint's and the service's counters
	pool                        *upstream.Pool
	backend                     *upstream.Backend
}

// updateCounters returns the accounts of all backends to which the kernel forwards or has forwarded. Those that exist stay.
func (k *Forwarder) updateCounters() map[nat.Server]nat.Counters {
	if k.records == nil {
		k.records = k.topology.AccessLog().NewBuffer()
	}
	all, accounts := make(map[nat.Server]nat.Counters), make(map[route]*counters)
	for name, e := range k.topology.Entrypoints() {
		p := k.topology.Plan().Entrypoints[name]
		if p.Kernel == nil || k.topology.Pool(p.Kernel.Service) == nil {
			continue
		}
		r := route{entrypoint: name, router: p.Kernel.Router, udp: e.UDP() != nil, noEvents: p.Kernel.NoEvents, pool: k.topology.Pool(p.Kernel.Service).Live()}
		r.service, r.tallies = p.Kernel.Service.Name, k.topology.Tallies(name, p.Kernel.Service)
		add := func(b *upstream.Backend) {
			r.backend = b
			a := k.counters[r]
			if a == nil {
				a = &counters{route: r, log: k.records, full: k.reviewShares}
			}
			accounts[r], all[nat.Server{Service: name, Addr: b.Addr()}] = a, a
		}
		for _, b := range k.topology.Drains().Backends(p.Kernel.Service) {
			add(b)
		}
		for _, b := range k.topology.Pool(p.Kernel.Service).Backends() {
			add(b.Live())
		}
	}
	k.counters = accounts
	return all
}

// countUnseen adds one connection to each backend that has just been drained, removed or held, until the real count is known. The kernel sends it connections until the new rules are loaded, and reports them late. A command that waits for an idle backend would otherwise return too early.
func (k *Forwarder) countUnseen() {
	for r, a := range k.counters {
		was := a.out
		if a.out = r.backend.Status().Draining || r.pool.Held(); a.out && !was {
			r.pool.Occupy(r.backend)
			k.forwarder.AfterReconcile(func() { r.pool.Release(r.backend) })
		}
	}
}

// Begin implements nat.Counters.
func (a *counters) Begin(adopted bool) {
	if adopted {
		a.pool.Occupy(a.backend)
	} else {
		a.pool.Connected(a.backend)
	}
	for _, t := range a.tallies {
		t.Open(1)
	}
	if limit := int64(a.backend.Endpoint().MaxConnections); limit > 0 && limit-a.backend.Active() <= reserve(limit) {
		a.full()
	}
}

// AddTraffic implements nat.Counters.
func (a *counters) AddTraffic(in, out nat.Traffic) {
	a.backend.AddBytes(in.Bytes, out.Bytes)
	for _, t := range a.tallies {
		t.Pass(flow.Traffic{Datagrams: uint64(in.Packets), Bytes: uint64(in.Bytes)}, flow.Traffic{Datagrams: uint64(out.Packets), Bytes: uint64(out.Bytes)})
	}
}

// Unanswered implements nat.Counters.
func (a *counters) Unanswered() { a.failed(true) }

// RefusedDatagrams implements nat.Counters.
func (a *counters) RefusedDatagrams(n int) {
	for range min(n, 100) { // enough for any passive check
		a.failed(false)
	}
}

func (a *counters) failed(timedOut bool) {
	a.backend.AddConnectFailure(timedOut)
	a.pool.Failed(a.backend, time.Now())
}

// End implements nat.Counters.
func (a *counters) End(why nat.EndReason) {
	switch why {
	case nat.Refused:
		a.failed(false)
	case nat.Finished:
		a.pool.Succeeded(a.backend, time.Now())
	}
	_, reason := a.reason(why)
	for _, t := range a.tallies {
		t.End(reason)
	}
	a.pool.Release(a.backend)
}

// HandOver implements nat.Counters.
func (a *counters) HandOver() {
	for _, t := range a.tallies {
		t.Open(-1)
	}
	a.pool.Release(a.backend)
}

// reason converts the reason why a flow has ended for the access log.
func (a *counters) reason(why nat.EndReason) (accesslog.Side, accesslog.Reason) {
	switch why {
	case nat.Refused:
		return accesslog.Backend, accesslog.Refused
	case nat.NoAnswer:
		return accesslog.Backend, accesslog.ConnectTimeout
	case nat.Abandoned:
		return accesslog.Client, accesslog.ClientAbort
	case nat.Reset: // usually by the client
		return accesslog.Either, accesslog.ClientAbort
	case nat.Idle:
		return accesslog.Weir, accesslog.IdleTimeout
	case nat.Deleted:
		if reason := accesslog.Reason(a.ended.Load()); reason != accesslog.Unknown {
			return accesslog.Weir, reason
		}
		return accesslog.Weir, accesslog.Drain
	}
	return accesslog.Either, accesslog.Done
}

// Record implements nat.Counters.
func (a *counters) Record(r *nat.Record) {
	by, reason := a.reason(r.Reason)
	if a.noEvents || !a.log.Needs(reason, 0) { // without events, only flows seen in a listing would be logged
		return
	}
	a.record = accesslog.Record{
		Start: r.Start, By: by, Reason: reason, Client: r.Client, Peer: r.Client, Local: r.Local, Backend: a.backend.Addr(),
		Entrypoint: a.entrypoint, Router: a.router, Service: a.service, In: r.In.Bytes, Out: r.Out.Bytes, Total: r.End.Sub(r.Start),
	}
	if a.udp {
		a.record.Protocol, a.record.DatagramsIn, a.record.DatagramsOut = accesslog.UDP, r.In.Packets, r.Out.Packets
	} else if reason == accesslog.Refused || reason == accesslog.ConnectTimeout {
		a.record.Connect = accesslog.NotReached
	}
	a.log.Append(&a.record)
}

// describe converts an open flow for the list of connections.
func (a *counters) describe(f *nat.Flow, loop int) connlist.Conn {
	c := connlist.Conn{
		ID: connlist.ID{Kind: connlist.Connection, Loop: loop, Key: f.ID}, Protocol: "tcp", Client: f.Client, Backend: a.backend.Addr(),
		Entrypoint: a.entrypoint, Service: a.service, Phase: "connecting", Start: f.Start, In: f.In.Bytes, Out: f.Out.Bytes,
	}
	if a.udp {
		c.ID.Kind, c.Protocol = connlist.Flow, "udp"
	}
	if f.Connected {
		c.Phase = "relaying"
	}
	return c
}

// eachFlow calls do for each matching open flow in the kernel.
func (k *Forwarder) eachFlow(want *connlist.Filter, do func(connlist.Conn, *nat.Flow)) error {
	forwarder := k.kernelFlows.Load()
	if forwarder == nil || want.Kind == connlist.Request {
		return nil
	}
	loop := k.topology.View().Engine.Loops() // the kernel gets the number after the last event loop
	return forwarder.EachFlow(func(f nat.Flow) {
		if c := f.Counters.(*counters).describe(&f, loop); want.Matches(&c) {
			do(c, &f)
		}
	})
}

// List returns the first matching open flows in the kernel. It is safe on any goroutine.
func (k *Forwarder) List(want *connlist.Filter, order connlist.Order, limit int) (*connlist.First, error) {
	first := connlist.NewFirst(want, order, limit)
	return first, k.eachFlow(want, func(c connlist.Conn, _ *nat.Flow) { first.Add(c) })
}

// CloseMatching ends the matching open flows in the kernel, and returns their number. It is safe on any goroutine.
func (k *Forwarder) CloseMatching(want *connlist.Filter) (int, error) {
	var flows []nat.Flow
	err := k.eachFlow(want, func(_ connlist.Conn, f *nat.Flow) { flows = append(flows, *f) })
	if len(flows) == 0 {
		return 0, err
	}
	for _, f := range flows {
		f.Counters.(*counters).ended.Store(uint32(accesslog.Drain))
	}
	closed, failed := k.kernelFlows.Load().CloseFlows(flows)
	return closed, errors.Join(err, failed)
}
