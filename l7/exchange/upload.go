package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// send writes the request's head and what has come of its body, in one write.
func (x *Exchange) send() {
	a := &x.attempt
	x.phase, x.response.headAt = waiting, time.Time{}
	x.client.Progress()
	a.sending()
	x.request.setHop()
	x.trace.pass(x.worker, &x.request.head)
	x.trace.attempt.way = a.conn.Version()
	if x.mirroring.pending != 0 && x.mirroring.head == nil {
		x.mirroring.head = x.request.head.AppendRequest(nil)
	}
	if x.request.adapt(a.lb, a.Backend, a.failovers.n > 0 || x.chain.outcomes > 0) != nil {
		x.fail(500, accesslog.Weir, accesslog.Internal)
		return
	}
	out := a.conn.AppendRequest(x.worker.scratch(), &x.request.head)
	out, err := x.request.firstOfBody(append(out, x.request.replay.sent...))
	if err != nil {
		x.refuse(err)
		return
	}
	if len(out) > 0 {
		_ = a.conn.Stream.Write(out) // the error is reported by upload and readResponseHead
	}
	x.worker.keepScratch(out)
	x.request.copier.Open(x.client.Stream, &a.conn.Stream)
	x.attempt.startTimeouts()
	x.upload()
	if x.phase == waiting {
		x.readResponseHead() // a response that came during the dial is not reported again
	}
}

// upload moves as much of the request's body as possible.
func (x *Exchange) upload() {
	if x.request.body.Done() || x.phase < waiting || x.phase >= switched {
		return
	}
	dst := &x.attempt.conn.Stream
	switch err := x.request.copyTo(dst); {
	case err == eventloop.ErrAgain:
		return
	case err != nil && isRefusal(err):
		x.refuse(err)
		return
	case err != nil:
		x.abort(accesslog.Client, accesslog.ClientAbort)
		return
	}
	x.attempt.startTimeouts()
	if x.phase > waiting {
		x.mirroring.sendMirrors(x)
	}
	switch {
	case x.phase == trailing:
		x.finishUpload()
	case x.phase == waiting && len(dst.Peeked()) > 0:
		x.readResponseHead() // the server may have switched protocols already
	}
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

// continueWait is how long weir waits for the server's 100 (Continue). Clients that wait do so for about as long.
const continueWait = time.Second
