package l4

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// refusalTimeout limits the wait for the bytes that a refused client must send before it can be told why.
const refusalTimeout = 2 * time.Second

// lacksServer is the set of reasons which mean that no server has accepted the client.
var lacksServer = map[accesslog.Reason]bool{
	accesslog.NoBackend: true, accesslog.QueueFull: true, accesslog.QueueTimeout: true,
	accesslog.Refused: true, accesslog.ConnectTimeout: true, accesslog.ConnectFailed: true,
}

// pendingRefusal has the arguments of end for a connection in the phase refusing.
type pendingRefusal struct {
	by     accesslog.Side
	reason accesslog.Reason
	last   phase
}

// refuse ends a connection that no server has taken, as soon as the client can be told why. The caller must not use c
// afterwards.
func (c *downstreamConn) refuse(by accesslog.Side, reason accesslog.Reason) {
	if !c.mayExplain(reason, c.phase) || !c.awaitsClientForRefusal() {
		c.end(by, reason)
		return
	}
	c.LeaveQueue()
	c.ownDetails().refusal = pendingRefusal{by, reason, c.phase}
	c.phase = refusing
	c.setDeadline(refusalTimeout)
	c.continueRefusal()
}

// awaitsClientForRefusal reports whether a protocol needs more bytes from the client.
func (c *downstreamConn) awaitsClientForRefusal() bool {
	for _, p := range protocols {
		if p.delaysRefusal(c) {
			return true
		}
	}
	return false
}

// continueRefusal reads from the client until no protocol needs more.
func (c *downstreamConn) continueRefusal() {
	for c.awaitsClientForRefusal() {
		if err := c.client.Fill(peekLimit); err == eventloop.ErrAgain {
			return
		} else if err != nil {
			break
		}
	}
	c.finishRefusal()
}

func (c *downstreamConn) finishRefusal() {
	r := c.details.refusal
	c.phase = r.last // for the access log
	c.end(r.by, r.reason)
}

func (c *downstreamConn) mayExplain(reason accesslog.Reason, last phase) bool {
	return last < relaying && lacksServer[reason] && (c.tls != accesslog.Passthrough || awaitsPostgresHandshake(c))
}

// refusalFor returns the message that tells a client in its own protocol that there is no server, or nil.
func (c *downstreamConn) refusalFor(reason accesslog.Reason, last phase) []byte {
	if !c.mayExplain(reason, last) {
		return nil
	}
	for _, p := range slices.Backward(protocols[:]) { // a detected protocol is the one that the client understands
		if message := p.refusal(c, reason, last); message != nil {
			return message
		}
	}
	return nil
}

// refusalText says why no server has taken a client. The client has not logged in, so the text names no server.
func (c *downstreamConn) refusalText(reason accesslog.Reason) string {
	const start, end = "weir: no server takes connections at the moment: ", `; see "weir status"`
	switch {
	case reason == accesslog.Refused, reason == accesslog.ConnectTimeout, reason == accesslog.ConnectFailed:
		return start + "connecting has failed" + end
	case c.upstreamState == nil, c.Pool == nil, c.Pool.Stats().Usable == 0:
		return start + "all are down or drained, or have the wrong role or data" + end
	case c.Pool.Stats().Refusing:
		return start + "connecting has failed" + end
	}
	return start + "all are full, or the service is on hold" + end
}
