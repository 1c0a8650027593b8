package l4

import (
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// flowForwarder keeps a flow for each client. It executes the actions of a flow.Table.
type flowForwarder struct {
	listener *udpListener
	table    *flow.Table
	routes   flowRoutes
	shared   sharedClients
	actions  []flow.Action // reused for the next call

	portsScarce bool // the last flow has found no port outside the quarantine
}

func newFlowForwarder(d *udpListener, set *udpSettings) *flowForwarder {
	f := &flowForwarder{listener: d, routes: flowRoutes{listener: d}, shared: sharedClients{}}
	f.routes.set(set)
	f.table = flow.NewTable(f.options(set), time.Now())
	return f
}

func (f *flowForwarder) options(set *udpSettings) flow.Options {
	o := f.listener.flowOptions(set)
	o.Routes, o.Overloaded = &f.routes, f.overloaded
	o.AwaySince = f.listener.worker.awaySince
	return o
}

// flowMemory is the estimate for a flow with its socket.
const flowMemory = 1 << 10

// overloaded reports whether memory is too short for a new flow, and counts the refusal. Flows cannot be shed, so they
// are not charged. They reduce the room instead, and stop where they take as much as they leave to other traffic.
func (f *flowForwarder) overloaded() bool {
	w := f.listener.worker
	budget := w.loop.Memory()
	_, room := budget.Usage()
	refused := budget.Level() == memory.Refuse || (room > 0 && w.server.flows.Used()*flowMemory >= room)
	if refused {
		budget.Count(memory.Refused)
	}
	return refused
}

// udpRouteOf returns the route of a flow.
func udpRouteOf(fl *flow.Flow) *UDPRoute { return fl.Route().Owner.(*UDPRoute) }

func (f *flowForwarder) forward(key flow.Key, p []byte, now time.Time) {
	f.listener.datagram = p
	if f.routes.table != nil {
		f.dispatch(key, p, now)
	} else {
		f.execute(f.table.FromClientWithPayloadKey(key, f.listener.payloadKey, len(p), now, f.actions), p, now)
	}
	f.listener.datagram = nil
}

func (f *flowForwarder) applySettings(set *udpSettings, _ bool) {
	f.routes.set(set)
	f.table.SetOptions(f.options(set))
}

func (f *flowForwarder) nextExpiry() (time.Time, bool) {
	next, any := f.table.Next()
	for _, handshakes := range [...]*waitingFlows{&f.routes.waiting, &f.routes.routed} {
		if w, waits := handshakes.nextExpiry(); waits && (!any || w.Before(next)) {
			next, any = w, true
		}
	}
	return next, any
}

func (f *flowForwarder) stop() { f.table.Stop() }

func (f *flowForwarder) expire(now time.Time) {
	f.routes.routed.expire(now)
	f.dropMalformed(f.routes.waiting.expire(now))
	f.execute(f.table.Expire(now, f.actions), nil, now)
}

func (f *flowForwarder) endAll(why flow.EndReason, now time.Time) (more bool) {
	f.dropMalformed(f.routes.waiting.clear())
	f.execute(f.table.EndAll(why, now, f.actions), nil, now)
	return f.table.Len() > 0
}

func (f *flowForwarder) endBackends(all map[*upstream.Backend]bool, now time.Time) (more bool) {
	actions, more := f.table.EndBackends(all, flow.Lost, now, f.actions)
	f.execute(actions, nil, now)
	return more
}

// execute executes the table's actions. p is the datagram that caused them, if there is one.
func (f *flowForwarder) execute(actions []flow.Action, p []byte, now time.Time) {
	for i := 0; i < len(actions); i++ {
		switch fl := actions[i].Flow; actions[i].Kind {
		case flow.Open:
			actions = f.open(fl, now, actions)
		case flow.Close:
			f.close(fl)
		case flow.ToBackend:
			if f.beginsTransfer(fl, p) {
				f.close(fl)
				actions = f.open(fl, now, actions)
			}
			actions = f.followSource(fl, now, actions)
			f.toBackend(fl, p)
		case flow.ToClient:
			f.toClient(fl, p, now)
		case flow.End:
			f.end(fl)
		}
	}
	clear(actions)
	f.actions = actions[:0]
}

// open opens the flow's socket to its backend.
func (f *flowForwarder) open(fl *flow.Flow, now time.Time, actions []flow.Action) []flow.Action {
	w := f.listener.worker.newUDPSocket()
	w.forwarder, w.flow, w.id = f, fl, f.routes.chosen.id
	to := serverOf(fl)
	// A client on this machine has its address and port itself.
	keep := f.listener.settings.KeepClientAddress && !f.listener.worker.server.localSockets.isHost(fl.Key.Client.Addr())
	if err := w.dialUnused(to, kept(keep, fl.Key.Client, to), now); err != nil {
		f.listener.worker.recycleUDPSocket(w)
		if isUnreachable(err) {
			return f.table.NoRoute(fl, now, actions)
		}
		return f.table.NoSocket(fl, now, actions)
	}
	fl.Socket = w
	return actions
}

// followSource replaces the flow's socket if its source address is stale.
func (f *flowForwarder) followSource(fl *flow.Flow, now time.Time, actions []flow.Action) []flow.Action {
	w, ok := fl.Socket.(*flowSocket)
	if !ok || !w.watch.due(now) || !w.hasStaleSource(f.listener.worker, serverOf(fl), fl.Pool().Source(fl.Backend()), now) {
		return actions
	}
	id := w.id
	f.close(fl)
	actions = f.open(fl, now, actions)
	if next, ok := fl.Socket.(*flowSocket); ok {
		next.id = id
	}
	return actions
}

// serverOf returns where a flow's datagrams go.
func serverOf(fl *flow.Flow) netip.AddrPort {
	to := fl.Backend().Addr()
	if fl.Pool().Options().KeepPort {
		to = netip.AddrPortFrom(to.Addr(), fl.Key.Local.Port())
	}
	return to
}

func (f *flowForwarder) close(fl *flow.Flow) {
	w, ok := fl.Socket.(*flowSocket)
	if !ok {
		return // the socket was never opened
	}
	fl.Socket = nil
	if w.local.IsValid() && fl.MayGetLateResponse() {
		f.listener.worker.server.localSockets.quarantine.add(w.local.Port(), w.serverPort, time.Now())
	}
	w.closeSocket(f.listener.worker)
	f.listener.worker.recycleUDPSocket(w)
}

func (f *flowForwarder) toBackend(fl *flow.Flow, p []byte) {
	w, ok := fl.Socket.(*flowSocket)
	if !ok {
		f.listener.counters.Dropped(flow.WithoutSocket)
		fl.Service().Dropped(flow.WithoutSocket)
		return
	}
	fl.Inspect(p)
	f.routes.ids.fromClient(w, p)
	if !w.Settled() {
		w.SendTo(p, serverOf(fl), netip.Addr{})
		return
	}
	w.send(f.listener.worker, fl.Pool(), fl.Key, p)
}

func (f *flowForwarder) toClient(fl *flow.Flow, p []byte, now time.Time) {
	w, ok := fl.Socket.(*flowSocket)
	if ok && w.quarantined && w.inQuarantine(now) {
		f.listener.counters.Dropped(flow.FlowEnded)
		return
	}
	// A socket without a local address has the client's, so the server applies its own access lists.
	if dnswire.MayBeRecursive(p) && ok && w.local.IsValid() {
		// The flow may have ended with this response, and then only its record has the backend.
		if b := f.table.Record(fl).Backend; isDNS(fl.Key.Local.Port(), fl.Pool(), b) {
			p = f.listener.withoutRecursion(fl.Key, fl.Route(), fl.Pool(), b, p, now)
		}
	}
	f.listener.reply(fl.Key, p)
}

// end writes the access log record of a flow and frees it.
func (f *flowForwarder) end(fl *flow.Flow) {
	w, r := f.listener.worker, f.table.Record(fl)
	w.busiest.Add(limit.Client{Addr: r.Key.Client.Addr(), Connections: 1, In: r.In.Bytes, Out: r.Out.Bytes})
	if w.log.Needs(ReasonOf(r.Reason), 0) {
		f.record(w, fl, r)
	}
	f.shared.remove(fl)
	f.table.Free(fl)
}

func (f *flowForwarder) record(w *worker, fl *flow.Flow, r flow.Record) {
	how, route := logResults[r.Reason], udpRouteOf(fl)
	w.logRecord = accesslog.Record{
		Protocol: accesslog.UDP, Start: r.Start, Total: r.Total, By: how.by, Reason: how.reason,
		Client: r.Key.Client, Local: r.Key.Local, Entrypoint: f.listener.entrypoint.Name(), Router: route.Name, Service: route.Service.Name(),
		In: int64(r.In.Bytes), Out: int64(r.Out.Bytes),
		DatagramsIn: int64(r.In.Datagrams), DatagramsOut: int64(r.Out.Datagrams), Moves: r.Moves,
	}
	if r.Backend != nil {
		w.logRecord.Backend, w.logRecord.BackendName = r.Backend.Addr(), r.Backend.Endpoint().Name
	}
	w.record(&w.logRecord)
}

// logResults are the access log reasons for the ways in which flows end.
var logResults = [flow.NumEndReasons]struct {
	reason accesslog.Reason
	by     accesslog.Side
}{
	flow.Done:        {accesslog.Done, accesslog.Backend},
	flow.Idle:        {accesslog.IdleTimeout, accesslog.Weir},
	flow.Unreachable: {accesslog.Refused, accesslog.Backend},
	flow.NoBackend:   {accesslog.NoBackend, accesslog.Weir},
	flow.NoRoom:      {accesslog.QueueFull, accesslog.Weir},
	flow.Removed:     {accesslog.Drain, accesslog.Weir},
	flow.Stopped:     {accesslog.Shutdown, accesslog.Weir},
	flow.NoSocket:    {accesslog.Internal, accesslog.Weir},
	flow.Excluded:    {accesslog.Denied, accesslog.Weir},
	flow.Lost:        {accesslog.Drain, accesslog.Weir},
}

// ReasonOf returns the access log reason for a flow's end.
func ReasonOf(r flow.EndReason) accesslog.Reason { return logResults[r].reason }

// isUnreachable reports whether an error of connect means that the backend cannot be reached. Other errors mean that
// this host could not open a socket.
func isUnreachable(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTUNREACH)
}

// flowSocket is a flow's socket to its backend.
type flowSocket struct {
	udpUpstreamSocket
	forwarder *flowForwarder
	flow      *flow.Flow
	id        quicID // of a QUIC connection
	unnamed   bool   // the flow has the route of datagrams without a ClientHello

	lastResponse time.Duration // since sourceEpoch

	quarantined bool   // the port was in quarantine when the socket was opened
	serverPort  uint16 // or anyServerPort
}

// Received forwards the backend's datagrams to the client.
func (w *flowSocket) Received(_ *eventloop.UDPConn, batch []eventloop.Datagram) {
	f, fl, now := w.forwarder, w.flow, time.Now()
	w.watch, w.lastResponse = sourceWatch{answered: true}, now.Sub(sourceEpoch)
	if !w.Settled() {
		batch = w.settle(batch)
	}
	for i := range batch {
		switch {
		case batch[i].Truncated:
			f.listener.counters.Dropped(flow.Truncated)
		case w.flow != fl: // the previous datagram ended the flow
			f.listener.counters.Dropped(flow.FlowEnded)
		default:
			f.routes.ids.fromServer(w, batch[i].Bytes)
			f.execute(f.table.FromBackend(fl, len(batch[i].Bytes), now, f.actions), batch[i].Bytes, now)
		}
	}
}

// Lost is called when the backend has refused datagrams, or when some could not be sent.
func (w *flowSocket) Lost(_ *eventloop.UDPConn, _ netip.AddrPort, n int, err error) {
	f, now := w.forwarder, time.Now()
	f.listener.counters.DroppedMany(flow.Unsent, uint64(n))
	w.flow.Service().DroppedMany(flow.Unsent, uint64(n))
	switch {
	case !isBackendError(n, err):
	case w.flow.Pool().Options().TFTP && w.Settled(): // the port of a transfer is closed at its end
	case errors.Is(err, syscall.ECONNREFUSED):
		f.execute(f.table.Unreachable(w.flow, now, f.actions), nil, now)
	default:
		f.execute(f.table.NoRoute(w.flow, now, f.actions), nil, now)
	}
}

// isBackendError reports whether an error that lost n datagrams is the backend's fault. n is 0 for errors reported by
// the network: all count except a datagram too large for the path. Of the errors of this host when sending, only a
// missing route to the backend counts.
func isBackendError(n int, err error) bool {
	if n == 0 {
		return !errors.Is(err, syscall.EMSGSIZE)
	}
	return isUnreachable(err)
}
