package l4

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/flow"
)

// Successors says where the connections of a closed entrypoint continue. Its functions are called on loops.
type Successors struct {
	Entrypoint func(local netip.AddrPort) *Entrypoint // returns nil if the address is no longer served
	Backend    BackendFinder
	Handled    map[*eventloop.Conn]bool // the connections that the successor's Handler has taken over
}

// MoveConns gives the connections of a closed entrypoint to the entrypoints that replace it, and returns how many
// remain. A connection keeps its options. A Handler belongs to an entrypoint's name, so a connection without a backend
// moves only if the name stays or it is in next.Handled. Other connections also move to the successor's service, if
// that service could have connected them to the same server.
func MoveConns(from *Entrypoint, next Successors) (remaining int) {
	if from.Active() == 0 {
		return 0
	}
	type move struct {
		settings *settings
		to       *Entrypoint
	}
	counts := make([]int, len(from.server.workers))
	from.server.walk(func(w *worker) visitor {
		copies := make(map[move]*settings)
		backends := backendCache{next.Backend, make(map[backendQuery]ConnTarget)}
		return visitor{conn: func(c *downstreamConn) {
			if c.settings.entrypoint != from {
				return
			}
			to := next.Entrypoint(c.localAddr())
			if to == nil || (c.upstreamState == nil && to.Name() != from.Name() && !next.Handled[&c.client]) {
				counts[w.loop.ID()]++
				return
			}
			m := move{c.settings, to}
			if copies[m] == nil {
				copies[m] = new(*c.settings)
				copies[m].entrypoint = to
			}
			c.countBytes()
			c.entrypointCounters().adopted.Add(-1)
			from.active.Add(-1)
			c.settings = copies[m]
			c.entrypointCounters().adopted.Add(1)
			to.active.Add(1)
			changeService(c, to.settings.Load(), backends)
		}}
	})
	for _, n := range counts {
		remaining += n
	}
	return remaining
}

// localAddr returns the address at which the connection has arrived, whatever a PROXY header says. It is only the
// listener's address if the connection has such a header and no open socket.
func (c *downstreamConn) localAddr() netip.AddrPort {
	switch local := c.client.Local(); {
	case local.IsValid():
		return local
	case c.details != nil && c.details.destination.IsValid() && c.peer() == c.source():
		return c.details.destination
	case c.listener != nil:
		return c.listener.Addr()
	}
	return netip.AddrPort{}
}

// DetachFlows closes an entrypoint, and returns the flows that keep selects for Continue of another entrypoint. The
// caller owns their descriptors. The other flows end. keep is called on loops. The entrypoint keeps its unread
// datagrams for PassDatagrams.
func DetachFlows(e *UDPEntrypoint, keep func(PassedFlow) bool) (flows []PassedFlow) {
	// All loops stop receiving first, because closing a socket sends clients to loops that do not have their flows.
	e.eachListener((*udpListener).hold)
	// The kernel gives the number of a closed socket to the last socket of the address. If the successor has the same
	// address, closing in reverse keeps its sockets in the order that SteerFlows relies on.
	for _, d := range slices.Backward(e.listeners) {
		_ = d.worker.loop.Call(func() { // fails only if the loop has ended, which ended all flows
			if f, ok := d.current.(*flowForwarder); ok {
				flows = append(flows, f.detach(keep)...)
			}
			d.retire(flow.Removed)
			for i := range d.sockets {
				d.sockets[i].Drain(&e.backlog)
				d.sockets[i].Close() // at once, because a datagram that arrives in between is lost
			}
			d.close(flow.Removed)
		})
	}
	e.CloseNow(flow.Removed)
	return flows
}

// detach empties the table, and returns the flows that keep selects.
func (f *flowForwarder) detach(keep func(PassedFlow) bool) (flows []PassedFlow) {
	var others []*flow.Flow
	f.table.Each(func(fl *flow.Flow, s flow.Snapshot) {
		w, ok := fl.Socket.(*flowSocket)
		if !ok || !w.IsOpen() {
			others = append(others, fl)
			return
		}
		p := w.pass(s)
		if !keep(p) {
			others = append(others, fl)
			return
		}
		w.Detach()
		flows = append(flows, p)
	})
	now := time.Now()
	for _, fl := range others {
		f.execute(f.table.End(fl, flow.Removed, now, f.actions), nil, now)
	}
	f.table.Lend(true)
	f.table.Forget(f.close)
	return flows
}

// SteerFlows prepares a new entrypoint that does not receive yet for flows and datagrams from other sockets. It assigns
// each of them to the loop that will get its client's datagrams.
func SteerFlows(e *UDPEntrypoint, flows []PassedFlow) (err error) {
	if len(flows)+len(e.backlog.datagrams) == 0 {
		return nil
	}
	hasCopy := func(d *udpListener) bool { return d.sockets[0].Socket().Copied() }
	if len(e.listeners) == 1 || slices.ContainsFunc(e.listeners, hasCopy) {
		return nil // the first loop reads all datagrams
	}
	steering := eventloop.NewSteering(len(e.listeners))
	e.eachListener(func(d *udpListener) {
		for i := 0; i < len(d.sockets) && err == nil; i++ {
			err = d.sockets[i].Steer(steering)
			d.sockets[i].Drain(&e.backlog)
		}
	})
	for i := range flows {
		flows[i].Loop = steering.SocketOf(flows[i].Key.Client)
	}
	for i, g := range e.backlog.datagrams {
		e.backlog.datagrams[i].loop = steering.SocketOf(g.From)
	}
	return err
}
