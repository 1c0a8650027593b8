package offload

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/offload/translator"
)

// firstCheck is shorter than TCP's minimum retransmission timeout; see park.
const firstCheck = 100 * time.Millisecond

// maxPending is how long a server may take to acknowledge the preface.
const maxPending = 10 * time.Second

// These are the relay's keep-alive settings. Tests shorten them.
var (
	checkInterval = 10 * time.Second
	probeAfter    = time.Minute
	maxProbes     = 6
)

var errRouteChanged = errors.New("the route of the offloaded connection has changed to an unsuitable interface or MTU")

// Expired checks the connection at intervals.
func (c *Conn) Expired(*eventloop.Timer) {
	switch state := c.flow.State.Load(); {
	case c.endIfOver():
	case c.worker.engine.suspended.Load():
		c.release()
	case state < translator.Active && time.Since(c.movedAt) >= maxPending && cancel(c.flow):
		c.returnToRelay(unusablePath) // the server does not respond, so the relay's timeouts apply
	case state == translator.Canceled:
		c.returnToRelay(earlyData)
	case state == translator.Pending:
		c.worker.loop.Arm(&c.timer, firstCheck, c)
	default:
		c.count()
		c.park()
		if end := c.check(time.Now()); end.Err != nil {
			c.abort(end, end.Err != eventloop.ErrIdle)
			return
		}
		c.probeStale()
		c.worker.loop.Arm(&c.timer, c.interval(), c)
	}
}

func (c *Conn) interval() time.Duration {
	if c.stale() {
		return resyncInterval
	}
	if c.idle <= 0 {
		return checkInterval
	}
	return max(min(c.idle/8, checkInterval), time.Millisecond)
}

// park replaces the server's socket if it would retransmit the preface. The socket misses the acknowledgment if the
// server sends it together with data. If descriptors are scarce, park closes the client's socket, which only serves to
// notice sooner than keep-alive that the client or the virtual IP is unreachable. A peer on this host gets no
// socket; see restoreSocket.
func (c *Conn) park() {
	if c.parked {
		return
	}
	for _, conn := range c.sockets { // the relay may have enabled keep-alive, whose probes would get no response
		s := socket{fd: conn.Descriptor()}
		s.setAt(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
	}
	s := socket{fd: c.sockets[server].Descriptor()}
	if info := s.info(); !info.idle() || isOnHost(c.flow, server) {
		disconnect(s.fd)
		c.sockets[server].Close()
		c.watch(server, restoreSocket(c.flow, server))
	}
	c.parked = c.sockets[server].IsOpen() || isOnHost(c.flow, server)
	if c.sockets[server].Descriptor() >= c.worker.engine.scarceFrom || isOnHost(c.flow, client) {
		c.sockets[client].CloseIdle()
	} else if c.imported {
		source := c.sockets[client].Remote() // may be from a PROXY header
		c.watch(client, restoreSocket(c.flow, client))
		c.sockets[client].SetRemote(source)
	}
	c.imported = false
}

// check sends keep-alive probes and follows routes. It returns an error if the connection must end.
func (c *Conn) check(now time.Time) eventloop.End {
	if in, out := c.Moved(); in+out != c.moved {
		c.moved, c.movedAt = in+out, now
	} else if c.idle > 0 && now.Sub(c.movedAt) >= c.idle {
		return eventloop.End{Err: eventloop.ErrIdle}
	}
	if !c.followRoutes() {
		return eventloop.End{Err: errRouteChanged}
	}
	return c.keepAlive(now)
}

// ProbeServer sends a keep-alive probe to the server now.
func (c *Conn) ProbeServer() {
	if c.flow.State.Load() == translator.Active && !c.mayHaveMoved() {
		c.worker.kernel.probe(c.flow, server)
	}
}

// followRoutes updates the flow's interfaces, and reports whether they can carry it. A missing route may come back.
func (c *Conn) followRoutes() bool {
	version := c.worker.engine.links.version.Load()
	if version == c.routesVersion {
		return true
	}
	c.routesVersion = version
	for side := range c.flow.Peers {
		p := &c.flow.Peers[side]
		switch l, why := c.worker.linkFor(&p.Key, p.MTU); {
		case why == failed:
		case why == onLoopback && isOnHost(c.flow, side): // the configuration no longer has the virtual IP
		case why != offloaded:
			return false
		default:
			p.Interface.Store(l.index)
		}
	}
	return true
}
