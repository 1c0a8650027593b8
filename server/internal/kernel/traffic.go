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
	flows  *backendFlows
	log    *accesslog.Buffer
	record accesslog.Record
	ended  atomic.Uint32 // the accesslog.Reason for flows that weir has ended
	full   func()        // called when the backend is close to its maxConnections
	out    bool          // the backend is drained or held; control goroutine only
}

// route is the path of a flow. A reload that changes it creates new counters.
type route struct {
	server                      nat.Server // has the name of the entrypoint that opened the flow
	entrypoint, router, service string
	udp, noEvents               bool
	tallies                     [2]l4.Tally // the entrypoint's and the service's counters
	pool                        *upstream.Pool
	backend                     *upstream.Backend
}

// countUnseen adds one connection to each backend that has just been drained, removed or held, until the real count is
// known. The kernel sends it connections until the new rules are loaded, and reports them late. A command that waits
// for an idle backend would otherwise return too early.
func (k *Forwarder) countUnseen() {
	for r, c := range k.counters {
		wasOut := c.out
		if c.out = r.backend.Status().Draining || r.pool.Held(); c.out && !wasOut {
			r.pool.Occupy(r.backend)
			k.nat.Load().AfterReconcile(func() { r.pool.Release(r.backend) })
		}
	}
}

// Begin implements nat.Counters.
func (c *counters) Begin(adopted bool) {
	c.flows.open.Add(1)
	switch {
	case !adopted:
		c.pool.Connected(c.backend)
	case c.flows.inherited.Add(-1) < 0:
		c.pool.Occupy(c.backend)
	}
	for _, t := range c.tallies {
		t.Open(1)
	}
	if limit := int64(c.backend.Endpoint().MaxConnections); limit > 0 && limit-c.backend.Active() <= reserve(limit) {
		c.full()
	}
}

// AddTraffic implements nat.Counters.
func (c *counters) AddTraffic(in, out nat.Traffic) {
	c.backend.AddBytes(in.Bytes, out.Bytes)
	for _, t := range c.tallies {
		t.Pass(flow.Traffic{Datagrams: uint64(in.Packets), Bytes: uint64(in.Bytes)},
			flow.Traffic{Datagrams: uint64(out.Packets), Bytes: uint64(out.Bytes)})
	}
}

// Unanswered implements nat.Counters.
func (c *counters) Unanswered(outdated bool) {
	c.backend.AddConnectFailure(true)
	if !outdated {
		c.pool.Failed(c.backend, time.Now())
	}
}

// RefusedDatagrams implements nat.Counters.
func (c *counters) RefusedDatagrams(n int) {
	if c.pool.Options().KeepPort && c.backend.Health() == upstream.Up {
		return // the client may have chosen a closed port
	}
	for range min(n, 100) { // enough for any passive check
		c.backend.AddConnectFailure(false)
		c.pool.Refused(c.backend, time.Now())
	}
}

// End implements nat.Counters.
func (c *counters) End(why nat.EndReason) {
	switch why {
	case nat.Refused:
		c.backend.AddConnectFailure(false)
		c.pool.Failed(c.backend, time.Now())
	case nat.Finished:
		c.pool.Succeeded(c.backend, time.Now())
	}
	_, reason := c.reason(why)
	for _, t := range c.tallies {
		t.End(reason)
	}
	c.flows.open.Add(-1)
	c.pool.Release(c.backend)
}

// HandOver implements nat.Counters.
func (c *counters) HandOver() {
	c.pool.Reserve(c.backend, 1)
	c.forget()
}

// forget reverts Begin.
func (c *counters) forget() {
	for _, t := range c.tallies {
		t.Open(-1)
	}
	c.flows.open.Add(-1)
	c.pool.Release(c.backend)
}

// MoveTo implements nat.Counters.
func (c *counters) MoveTo(other nat.Counters) {
	to := other.(*counters)
	if to.backend != c.backend {
		to.Begin(true)
		c.forget()
		return
	}
	for i, t := range c.tallies {
		if to.tallies[i] != t {
			to.tallies[i].Open(1)
			t.Open(-1)
		}
	}
}

// reason converts the reason why a flow has ended for the access log.
func (c *counters) reason(why nat.EndReason) (accesslog.Side, accesslog.Reason) {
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
		if reason := accesslog.Reason(c.ended.Load()); reason != accesslog.Unknown {
			return accesslog.Weir, reason
		}
		return accesslog.Weir, accesslog.Drain
	}
	return accesslog.Either, accesslog.Done
}

// Record implements nat.Counters.
func (c *counters) Record(r *nat.Record) {
	by, reason := c.reason(r.Reason)
	if c.noEvents || !c.log.Needs(reason, 0) { // without events, only flows seen in a listing would be logged
		return
	}
	c.record = accesslog.Record{
		Start: r.Start, By: by, Reason: reason, Client: r.Client, Peer: r.Client, Local: r.Local, SourcePort: r.SourcePort,
		Entrypoint: c.entrypoint, Router: c.router, Service: c.service, Backend: c.backend.Addr(),
		In: r.In.Bytes, Out: r.Out.Bytes, Total: r.End.Sub(r.Start), BackendName: c.backend.Endpoint().Name,
	}
	if c.udp {
		c.record.Protocol, c.record.DatagramsIn, c.record.DatagramsOut = accesslog.UDP, r.In.Packets, r.Out.Packets
	} else if reason == accesslog.Refused || reason == accesslog.ConnectTimeout {
		c.record.Connect = accesslog.NotReached
	}
	c.log.Append(&c.record)
}

// describe converts an open flow for the list of connections.
func (c *counters) describe(f *nat.Flow, loop int) connlist.Conn {
	conn := connlist.Conn{
		ID: connlist.ID{Kind: connlist.Connection, Loop: loop, Key: f.ID}, Protocol: "tcp", Client: f.Client,
		Entrypoint: c.entrypoint, Service: c.service, Backend: c.backend.Addr(), Phase: "connecting",
		Start: f.Start, In: f.In.Bytes, Out: f.Out.Bytes, SourcePort: f.SourcePort,
	}
	if c.udp {
		conn.ID.Kind, conn.Protocol = connlist.Flow, "udp"
	}
	if f.Connected {
		conn.Phase = "relaying"
	}
	return conn
}

// eachFlow calls do for each matching open flow in the kernel.
func (k *Forwarder) eachFlow(want *connlist.Filter, do func(connlist.Conn, *nat.Flow)) error {
	forwarder := k.nat.Load()
	if forwarder == nil || want.Kind == connlist.Request || k.loop.Phase().Replaced() {
		return nil
	}
	if err := k.AwaitAdoption(); err != nil {
		return err
	}
	loop := k.topology.View().Engine.Loops() // the kernel gets the number after the last event loop
	return forwarder.EachFlow(func(f nat.Flow) {
		if c := f.Counters.(*counters).describe(&f, loop); want.Matches(&c) {
			do(c, &f)
		}
	})
}

// ListFlows returns the first matching open flows in the kernel. It is safe on any goroutine.
func (k *Forwarder) ListFlows(want *connlist.Filter, order connlist.Order, limit int) (*connlist.First, error) {
	first := connlist.NewFirst(want, order, limit)
	return first, k.eachFlow(want, func(c connlist.Conn, _ *nat.Flow) { first.Add(c) })
}

// CloseFlows ends the matching open flows in the kernel, and returns their number. It is safe on any goroutine.
func (k *Forwarder) CloseFlows(want *connlist.Filter) (int, error) {
	var flows []nat.Flow
	err := k.eachFlow(want, func(_ connlist.Conn, f *nat.Flow) { flows = append(flows, *f) })
	if len(flows) == 0 {
		return 0, err
	}
	for _, f := range flows {
		f.Counters.(*counters).ended.Store(uint32(accesslog.Drain))
	}
	closed, failed := k.nat.Load().CloseFlows(flows)
	return closed, errors.Join(err, failed)
}
