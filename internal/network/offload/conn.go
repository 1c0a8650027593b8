package offload

import (
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/internal/network/offload/translator"
)

// Handler gets one call of Ended, Released, Yielded or Canceled for a connection, on its event loop. The Conn must not be used
// after that call.
type Handler interface {
	eventloop.ProbeDelayer
	// Reset precedes Ended if the peers were sent a reset. The server's connection was from source.
	Reset(end eventloop.End, entrypoint netip.Addr, source, server netip.AddrPort)
	// Ended is called when both sockets are closed. Moved is final.
	Ended(eventloop.End)
	// Released is like Ended, but another process continues the connection.
	Released()
	// Yielded is like Ended, but another node continues the connection.
	Yielded()
	// Abandoned precedes Ended for each peer that was sent nothing, because another node may continue the connection,
	// or that may ignore its reset, because its progress is unknown.
	Abandoned(local, peer netip.AddrPort)
	// Canceled returns the sockets for relaying.
	Canceled(Fallback)
}

// Fallback describes a connection that the caller must relay.
type Fallback struct {
	Sent int64 // bytes of the preface that have gone to the server
	// Retry means that a later attempt may succeed. The connection is not counted until the caller calls Worker.Start
	// again, or Worker.GiveUp.
	Retry bool

	reason reason
}

// Conn is an offloaded connection. It takes the place of an eventloop.Relay.
type Conn struct {
	worker   *Worker
	handler  Handler
	flow     *translator.Flow
	slot     uint32
	sockets  [2]*eventloop.Conn
	relayed  [2]int64 // bytes from each side before the preface; unknown after an adoption
	counted  bool     // in Worker.outcomes
	parked   bool     // the server's socket is open and has nothing to retransmit
	imported bool     // from another node, and not checked yet

	timer         eventloop.Timer
	idle          time.Duration
	moved         int64 // at the last check
	movedAt       time.Time
	silence       silences
	routesVersion uint64
}

var relaySides = [2]eventloop.Side{client: eventloop.SideA, server: eventloop.SideB}

func (w *Worker) newConn(slot uint32, a, b *eventloop.Conn, idle time.Duration, h Handler) *Conn {
	c, now := freelist.Pop(&w.freeConns), time.Now()
	*c = Conn{
		worker: w, handler: h, flow: &w.engine.translator.Flows[slot], slot: slot, sockets: [2]*eventloop.Conn{a, b},
		idle: idle, movedAt: now, routesVersion: w.engine.links.version.Load(),
	}
	c.silence[client].probeAt, c.silence[server].probeAt = now.Add(probeAfter), now.Add(probeAfter)
	w.conns[slot] = c
	w.loop.Arm(&c.timer, firstCheck, c)
	return c
}

func (c *Conn) recycle() {
	w := c.worker
	w.loop.Disarm(&c.timer)
	delete(w.conns, c.slot)
	*c = Conn{}
	freelist.Push(&w.freeConns, c)
}

func (c *Conn) count() {
	if !c.counted {
		c.counted = true
		c.worker.outcomes[offloaded].Add(1)
	}
}

// payload returns how many bytes a peer has sent since the offload, without retransmissions.
func payload(p *translator.Peer) int64 {
	if fin := p.Fin.Load(); fin != 0 {
		return int64(fin - 1)
	}
	return int64(p.Sent.Load())
}

// Moved returns how many bytes went from the client to the server, and back.
func (c *Conn) Moved() (in, out int64) {
	in = c.relayed[client] + int64(c.flow.Preface) + payload(&c.flow.Peers[client])
	return in, c.relayed[server] + payload(&c.flow.Peers[server])
}

// HadOneRequest reports whether the preface is all that the client has sent.
func (c *Conn) HadOneRequest() bool { return c.relayed[client]+payload(&c.flow.Peers[client]) == 0 }

// Settled reports whether no data is in flight.
func (c *Conn) Settled() bool {
	a, b := &c.flow.Peers[client], &c.flow.Peers[server]
	return c.flow.State.Load() >= translator.Active && !c.stale() &&
		a.Acked.Load() >= b.Sent.Load() && b.Acked.Load() >= a.Sent.Load()
}

// Stop ends the connection. Both peers get a reset if reset is set or data is in flight, and otherwise a FIN.
func (c *Conn) Stop(cause error, reset bool) {
	if !c.endIfOver() {
		c.abort(eventloop.End{Err: cause}, reset)
	}
}

var errBypassed = errors.New("a packet of the offloaded connection has bypassed the BPF program")

// Ready handles an event of a socket. An idle socket has none, unless it is destroyed, as when its virtual IP moves.
func (c *Conn) Ready(conn *eventloop.Conn) {
	s := socket{fd: conn.Descriptor()}
	switch info := s.info(); {
	case info.established() && conn.UnreadBytes() == 0, c.endIfOver():
	case cancel(c.flow):
		c.returnToRelay(earlyData)
	case info.established():
		c.abort(eventloop.End{Err: errBypassed}, true)
	case conn == c.sockets[client]:
		c.abort(eventloop.End{By: eventloop.SideA, Err: unix.ECONNABORTED}, true)
	default:
		c.abort(eventloop.End{By: eventloop.SideB, Err: unix.ECONNABORTED}, true)
	}
}

// endIfOver ends the connection if its peers have closed or reset it, and reports whether they have.
func (c *Conn) endIfOver() bool {
	f := c.flow
	switch state, by := f.State.Load(), f.EndedBy.Load(); state {
	case translator.Closed:
		c.closeSockets()
		c.worker.conntrack.untrack(f)
		c.worker.linger(c.slot)
		c.count()
		c.handler.Ended(eventloop.End{By: relaySides[by]})
		c.recycle()
	case translator.Reset:
		end := eventloop.End{By: relaySides[by], Both: f.Peers[1-by].Fin.Load() != 0}
		if f.Peers[by].Fin.Load() == 0 { // otherwise the peer had closed, and was sent more data
			end.Err = unix.ECONNRESET
		}
		c.abort(end, true) // the receiver may not have accepted the reset
	default:
		return false
	}
	return true
}

func (c *Conn) abort(end eventloop.End, reset bool) {
	w, f := c.worker, c.flow
	reset = cancel(f) || reset
	refused := c.imported && f.Peers[server].Indexed.Load() == 0 // its former node may still serve it
	silent := f.State.Load() == translator.Active && (refused || c.mayHaveMoved())
	c.detach()
	if silent {
		w.conntrack.untrack(f)
	} else {
		c.closePeers(end, reset)
	}
	if silent || c.stale() {
		for side := range f.Peers {
			c.handler.Abandoned(f.Peers[side].Key.Local(), f.Peers[side].Key.Remote())
		}
	}
	c.count()
	c.handler.Ended(end)
	w.free(c.slot)
	c.recycle()
}

// detach ends the translation, and frees the addresses of the sockets.
func (c *Conn) detach() {
	c.worker.engine.translator.Unindex(c.slot)
	for _, s := range c.sockets {
		disconnect(s.Descriptor())
	}
	c.closeSockets()
}

func (c *Conn) closePeers(end eventloop.End, reset bool) {
	w, f := c.worker, c.flow
	if !reset && c.Settled() {
		sockets := [2]int{closingSocket(f, client), closingSocket(f, server)}
		if sockets[client] > 0 && sockets[server] > 0 {
			w.conntrack.untrackAndClose(f, sockets)
			return
		}
		closeAll(sockets[:]...)
	}
	w.kernel.reset(f, client)
	w.kernel.reset(f, server)
	w.conntrack.untrack(f)
	key := &f.Peers[server].Key
	c.handler.Reset(end, f.Peers[client].Key.Local().Addr(), key.Local(), key.Remote())
}

// closeSockets sends nothing, because the sockets are in repair mode.
func (c *Conn) closeSockets() {
	for _, s := range c.sockets {
		s.SetCloseHandler(nil)
		s.Close()
	}
}

// watch makes a descriptor from restoreSocket the idle socket of a side.
func (c *Conn) watch(side, fd int) {
	if s := c.sockets[side]; fd >= 0 && s.Open(c.worker.loop, fd, c.flow.Peers[side].Key.Remote(), c) == nil {
		s.Descriptor() // disables prefetching
	}
}
