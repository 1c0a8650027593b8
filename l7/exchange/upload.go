package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

var errServerHeadLimit error = head.NewError(431, "server-head-limit", "SETTINGS_MAX_HEADER_LIST_SIZE is exceeded")

// send writes the request head and the body received so far to the backend, in one write.
func (x *Exchange) send() {
	a := &x.attempt
	x.phase, x.response.headAt = waiting, time.Time{}
	x.client.Progress()
	a.markSent()
	x.request.setHop()
	a.lb.Sticky.hide(x)
	x.trace.inject(x.worker, &x.request.head)
	x.trace.attempt.version = a.conn.Version()
	if x.mirroring.pending != 0 && x.mirroring.head == nil {
		x.mirroring.head = x.request.head.AppendRequest(nil)
	}
	switch err := x.request.rewriteFor(a.lb, a.Backend, a.failovers.n > 0 || x.chain.outcomes > 0); {
	case err == errLeavesBase:
		x.refuse(err)
		return
	case err != nil:
		x.log.setCause(accesslog.Internal, err)
		x.fail(500, accesslog.Weir, accesslog.Internal)
		return
	case !a.conn.AcceptsRequest(&x.request.head):
		x.refuse(errServerHeadLimit)
		return
	}
	if err := x.request.writeStart(a.conn); err != nil {
		x.refuse(err)
		return
	}
	x.request.copier.Open(x.client.Stream, &a.conn.Stream)
	x.attempt.startTimeouts()
	x.upload()
	if x.phase == waiting {
		x.readResponseHead() // no event follows for a response that arrived during the dial
	}
}

// maxCopiedBody is the size up to which a buffered body is copied behind the head to save a write.
const maxCopiedBody = 16 << 10

// writeStart writes the head and the part of the body that has arrived. It returns an error if that part is invalid.
// Write errors are reported by upload and readResponseHead.
func (r *request) writeStart(to *upstreamconn.Conn) error {
	out, kept := to.AppendRequest(r.worker.scratch(), &r.head), r.replay.sent
	headSize := len(out)
	if r.spool != nil {
		r.spool.next = int64(len(kept))
	}
	if len(kept) <= maxCopiedBody {
		out, kept, headSize = append(out, kept...), nil, 0
	}
	out, err := r.appendBody(out)
	if err != nil {
		return err
	}
	for _, part := range [...][]byte{out[:headSize], kept, out[headSize:]} {
		if len(part) > 0 {
			_ = to.Stream.Write(part)
		}
	}
	r.worker.keepScratch(out)
	// The connection has copied what the server has not accepted. A body that did not come from the client stays,
	// because Replayable relies on it.
	if kept != nil && r.bytes > 0 && !r.affordsReplay(0) {
		r.dropReplay()
	}
	return nil
}

// upload forwards as much of the request body as possible.
func (x *Exchange) upload() {
	if x.request.forwarded() || x.phase < waiting || x.phase >= switched || x.attempt.conn == nil {
		return
	}
	dst := &x.attempt.conn.Stream
	var err error
	if x.request.spool != nil {
		err = x.sendSpool(dst)
	} else {
		err = x.request.copyTo(dst)
	}
	switch {
	case err == eventloop.ErrAgain:
		return
	case err != nil && x.request.spool != nil:
		x.failSpool(err)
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
		x.mirroring.send(x)
	}
	switch {
	case x.phase == trailing:
		x.finishUpload()
	case x.phase == waiting && len(dst.Peeked()) > 0:
		x.readResponseHead() // the server may have switched protocols already
	}
}

// uploadContinues enters the trailing phase if the server responded early and may still read the request, and reports
// whether it did. A gRPC call ends with its response.
func (x *Exchange) uploadContinues() bool {
	if x.request.uploaded(x.attempt.conn) || x.request.awaitsContinue || x.rpc.active {
		return false
	}
	x.phase = trailing
	if c := x.client; c.HTTP2() || c.CloseAfter {
		_ = c.Stream.CloseWrite() // some clients wait for the end of the stream; the next read reports errors
	}
	x.finishUpload()
	return true
}

// finishUpload ends the exchange once the server has read the whole request or has stopped reading.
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

// continueWait is how long weir waits for the server's 100 (Continue). Clients wait about as long.
const continueWait = time.Second
