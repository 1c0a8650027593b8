package offload

import (
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/offload/translator"
)

// The owner of a flow is a random process number followed by the number of an event loop.
const (
	loopBits   = 10
	maxProcess = 1<<(32-loopBits) - 1
	released   = 1 // an owner in process 0, which never exists
)

// alive reports whether the process of an owner is running. The kernel drops a process's lock however it ends, and
// locks work across containers.
func (e *Engine) alive(owner uint32) bool {
	return owner>>loopBits == e.process || e.locked(int64(owner>>loopBits), 1)
}

// locked reports whether another process has a lock in a range. A length of 0 means no limit.
func (e *Engine) locked(start, length int64) bool {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: start, Len: length}
	return unix.FcntlFlock(e.dir.Fd(), unix.F_OFD_GETLK, &lock) != nil || lock.Type != unix.F_UNLCK
}

// Orphan is a flow that another process has left. It must be passed to Worker.Adopt.
type Orphan struct {
	Label
	Peer, Local netip.AddrPort // of the client's socket
	SourcePort  uint16         // the port that the server sees

	slot    uint32
	sockets [2]int // -1 = none

	Imported bool          // from another node
	delay    time.Duration // of the first check
}

// Orphans claims the flows that other processes have released or left behind, and reserves their ports. more reports
// whether another process is running, and may leave further flows. Only one goroutine at a time may call it.
func (e *Engine) Orphans() (all []Orphan, more bool) {
	if !e.usable() {
		return nil, false
	}
	if e.suspended.Load() {
		return nil, true
	}
	wasAlone := e.alone
	if e.alone = !e.locked(0, 0); e.alone && wasAlone && !e.hasReleased.Swap(false) {
		return nil, false
	}
	alive := make(map[uint32]bool)
	for slot := range e.translator.Flows {
		f := &e.translator.Flows[slot]
		owner := f.Owner.Load()
		if owner == 0 {
			continue
		}
		if _, known := alive[owner]; !known {
			alive[owner] = e.alive(owner)
		}
		if !alive[owner] && f.Owner.CompareAndSwap(owner, e.workers[0].owner) {
			if o, ok := e.claim(uint32(slot)); ok {
				all = append(all, o)
			}
		}
	}
	return all, !e.alone
}

func (e *Engine) claim(slot uint32) (o Orphan, ok bool) {
	f := &e.translator.Flows[slot]
	e.occupancy.mark(slot)
	e.translator.Recover(slot)
	if cancel(f) || f.State.Load() == translator.Lingering {
		e.free(slot)
		return o, false
	}
	o = Orphan{Label: labelOf(f), Peer: f.Peers[client].Key.Remote(), slot: slot, sockets: [2]int{-1, -1}}
	o.Local, o.SourcePort = f.Peers[client].Key.Local(), f.Peers[server].Key.Local().Port()
	if f.State.Load() == translator.Active {
		if o.sockets[server] = restoreSocket(f, server); o.sockets[server] < e.scarceFrom {
			o.sockets[client] = restoreSocket(f, client)
		}
	}
	return o, true
}

// Adopt continues an orphan, and opens its idle sockets as a and b. It does not call the handler.
func (w *Worker) Adopt(o *Orphan, a, b *eventloop.Conn, idle time.Duration, h Handler) *Conn {
	w.entries.Add(1)
	c := w.newConn(o.slot, a, b, idle, h)
	c.counted, c.routesVersion = true, 0
	c.flow.Owner.Store(w.owner)
	if o.Imported {
		c.imported = true
		c.flow.State.Store(translator.Active)
		w.loop.Arm(&c.timer, firstCheck+o.delay, c)
	}
	for side, fd := range o.sockets {
		c.watch(side, fd)
	}
	return c
}

// releaseSome releases a batch of flows, and continues after the loop has served others.
func (w *Worker) releaseSome() {
	left := 256
	for _, c := range w.conns {
		if !w.engine.suspended.Load() {
			return
		}
		if left--; left < 0 {
			_ = w.loop.Post(w.releaseSome) // fails only if the loop has ended
			return
		}
		c.release()
	}
}

func (c *Conn) release() {
	if cancel(c.flow) {
		c.returnToRelay(upgrading)
		return
	}
	c.count()
	c.closeSockets()
	c.handler.Released()
	c.worker.entries.Add(-1)
	c.flow.Owner.Store(released)
	c.worker.engine.hasReleased.Store(true)
	c.recycle()
}
