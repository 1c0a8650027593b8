package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// heldBetween is more than TLS and a pipe buffer between two connections.
const heldBetween = 1 << 20

// continueWait is how long weir waits for the server's 100 (Continue). Clients that wait do so for about as long.
const continueWait = time.Second

// askForBody sends 100 (Continue) to the client when the server does not, as clients must not wait for ever (RFC 9110 section
// 10.1.1).
func (x *Exchange) askForBody() {
	x.request.awaitsContinue, x.request.continueSent = false, true
	x.client.Progress()
	x.sendContinue()
}

// uploaded reports whether the whole request was sent on l.
func (r *request) uploaded(l *upstreamconn.Conn) bool {
	return r.body.Done() && l.Stream.Buffered() == 0
}

// uploadContinues reports whether the upload continues after the complete response: a server may respond early and still read the
// request. A gRPC call ends with its response.
func (x *Exchange) uploadContinues() bool {
	if x.request.uploaded(x.attempt.conn) || x.request.awaitsContinue || x.rpc.is {
		return false
	}
	x.phase = trailing
	if c := x.client; c.HTTP2() || c.CloseAfter {
		_ = c.Stream.CloseWrite() // some clients wait for the end of the stream; the error is reported by the next read
	}
	x.finishUpload()
	return true
}

// finishUpload ends the exchange when the server has read the whole request, or reads no more.
func (x *Exchange) finishUpload() {
	s := &x.attempt.conn.Stream
	switch {
	case x.request.uploaded(x.attempt.conn):
	case s.Failed() != nil, s.FullyClosed():
		x.log.detail = "unread-body"
	default:
		return
	}
	x.complete(accesslog.Weir, accesslog.Done)
}

// requestIncomplete reports whether a part of the request has not come yet. A client that has closed sends no more; the server may still read
// what it had sent.
func (x *Exchange) requestIncomplete() bool {
	return x.request.head.Framing().Kind == head.Length && x.request.body.Left() > int64(x.client.Stream.UnreadBytes())+heldBetween
}
