package exchange

import (
	"cmp"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	maxInterim  = 90       // default of Transport.MaxInterim; servers repeat 102 while they work
	maxResponse = 68 << 10 // smallest read size for a response head and the data after it
	headRoom    = 4 << 10  // read beyond the limit of a response head, so that the parser reports it as too long
)

func (x *Exchange) readResponseHead() {
	for x.phase == waiting {
		l := x.attempt.conn
		b, err := l.Stream.Receive(max(maxResponse, l.Transport.ResponseLimits.Head+headRoom))
		n, bad := l.Response(b, &x.response.head, x.request.head.Method())
		if len(b) > 0 || bad == nil {
			x.attempt.responded = true
			switch {
			case bad == nil && x.response.needsMoreToSniff(b[n:], err):
				if !x.response.sniffing {
					x.response.sniffing, x.response.headAt = true, time.Now() // the delay from here on is weir's
					if l.H2Stream != nil {
						x.response.head.Detach()
					}
					x.attempt.arm(sniffWait)
				}
			case bad == nil && x.response.head.Status() == 101 && !x.request.forwarded() && l.Stream.Failed() == nil:
				l.Stream.Unread(b)
				return // the client must end its request before the protocol switches
			case bad == nil:
				l.Heard()
				x.handleResponseHead(b, n)
				continue
			case bad != http1.ErrShort:
				x.attempt.badResponse(bad)
				return
			}
			l.Stream.Unread(b)
		}
		switch err {
		case nil:
		case eventloop.ErrAgain:
			return
		case eventloop.ErrPeekFull:
			x.attempt.badResponse(http1.ErrHeadTooLong)
			return
		default:
			if isRefusal(err) {
				x.attempt.badResponse(err)
				return
			}
			x.attempt.upstreamClosed(err)
			return
		}
	}
}

// handleResponseHead handles the head in b[:n]. The head points into b, so nothing may be read until it is handled.
func (x *Exchange) handleResponseHead(b []byte, n int) {
	x.attempt.disarm()
	x.response.sniffing = false
	x.response.head.Simplify()
	switch status := x.response.head.Status(); {
	case status == 101:
		x.switchProtocols(b[n:])
	case status < 200:
		x.sendInterim(b[n:])
	case status < 300 && x.client.Connects() && x.request.head.Upgrade() != nil: // an error page has no Upgrade
		// The client would take a 2xx for a switch. The server is not blamed: the path may not be a WebSocket.
		x.response.headAt, x.response.upstreamStatus, x.log.detail = time.Now(), status, "not-switched"
		x.fail(502, accesslog.Backend, accesslog.BadResponse)
	default:
		x.sendResponse(b[n:])
	}
}

// sendInterim forwards a 1xx response (RFC 9110 section 15.2), except to HTTP/1.0.
func (x *Exchange) sendInterim(rest []byte) {
	if x.response.interims++; x.response.interims > cmp.Or(x.attempt.lb.Transport.MaxInterim, maxInterim) {
		x.log.detail = "many-interim"
		x.attempt.blame()
		x.fail(502, accesslog.Backend, accesslog.BadResponse)
		return
	}
	x.client.Progress()
	if x.response.head.Status() == 100 {
		x.request.awaitsContinue = false
	}
	if x.request.head.Version() != head.HTTP10 && (x.response.head.Status() != 100 || !x.request.continueSent) {
		x.response.head.StripHop()
		x.response.head.SetHop(head.HopDefault)
		out := x.client.AppendHead(x.worker.scratch(), &x.response.head, true)
		_ = x.client.Stream.Write(out) // the error is reported by the next read
		x.worker.keepScratch(out)
	}
	x.attempt.conn.Stream.Unread(rest)
	x.attempt.startTimeouts()
}

// sendResponse sends the final response head and the body received so far to the client, in one write.
func (x *Exchange) sendResponse(rest []byte) {
	if x.response.headAt.IsZero() {
		x.response.headAt = time.Now()
	}
	x.client.Progress()
	x.response.upstreamStatus = x.response.head.Status()
	ChargeExchange(x, x.response.head.Size())
	x.log.headers = x.log.headers[:0] // drop the headers of an earlier attempt
	x.log.addHeaders(x.worker.log, accesslog.OriginHeader, &x.response.head)
	x.attempt.Backend.AddFirstByte(x.response.headAt.Sub(x.attempt.sentAt))
	x.rpc.readHeadStatus(&x.response)
	x.attempt.countServerError()
	x.response.body.BeginResponse(x.response.head.Framing())
	x.response.body.LimitTrailers(x.attempt.lb.Transport.ResponseLimits)
	status := x.rpc.mappedStatus(&x.response)
	if x.attempt.failOver(status, rest) || x.chain.onOutcome(x, x.response.clientStatus(status), rest) {
		return
	}
	if x.attempt.limit > 0 && x.request.forwarded() {
		x.LimitTime(x.attempt.until.Sub(x.log.began))
	}
	if x.bufferResponse(rest) {
		return
	}
	if !x.finishHead(rest) {
		return
	}
	out := x.client.AppendHead(x.worker.scratch(), &x.response.head, x.request.isHead())
	out, n, bad := x.response.appendBody(out, rest)
	x.attempt.conn.Stream.Unread(rest[n:])
	if x.client.CloseAfter && x.response.body.Done() && x.request.uploaded(x.attempt.conn) {
		_ = x.client.Stream.WriteLast(out) // the connection closes below
	} else {
		_ = x.client.Stream.Write(out) // the error is reported by download
	}
	x.worker.keepScratch(out)
	x.phase = answering
	x.response.copier.Open(&x.attempt.conn.Stream, x.client.Stream)
	x.request.releaseReplay(&x.mirroring)
	if bad != nil {
		x.attempt.truncated(bad)
		return
	}
	x.download()
}

// finishHead runs the Response hooks and prepares the head for the client. It returns false if the exchange has ended,
// or a net/http middleware has taken the response. rest is the part of the body received so far.
func (x *Exchange) finishHead(rest []byte) bool {
	x.worker.date(&x.response.head, x.response.headAt)
	x.response.unparsed, x.response.preview = rest, x.response.sniffed(rest)
	x.entrypoint.http3.announce(x.client, &x.response.head)
	responded := x.chain.onResponse(x)
	x.response.unparsed, x.response.preview = nil, nil
	if !responded {
		return false
	}
	if call := x.chain.receiver(); call != nil {
		call.deliverFromServer(rest)
		return false
	}
	x.prepareHead()
	return true
}

// prepareHead records the final response head and frames it for the client.
func (x *Exchange) prepareHead() {
	x.response.setStatus(&x.log)
	x.response.setLength()
	if !x.response.local {
		x.attempt.setStickyCookies()
	}
	x.log.addHeaders(x.worker.log, accesslog.DownstreamHeader, &x.response.head)
	x.trace.capture(&x.response.head)
	x.response.frame(&x.request)
}

// download forwards as much of the response body as possible, and completes the exchange at its end.
func (x *Exchange) download() {
	switch err := x.response.copyFrom(x.attempt.conn); {
	case err == eventloop.ErrAgain:
	case err == errClientFailed, err == nil && x.client.Stream.Failed() != nil:
		x.abort(accesslog.Client, accesslog.ClientAbort)
	case err == errLongResponse:
		x.log.detail = "long-response"
		x.abort(accesslog.Weir, accesslog.BadResponse)
	case err != nil:
		x.attempt.truncated(err)
	case !x.uploadContinues():
		x.complete(accesslog.Weir, accesslog.Done)
	}
}

// complete ends the exchange after the whole response.
func (x *Exchange) complete(by accesslog.Side, reason accesslog.Reason) {
	x.log.by, x.log.reason = by, reason
	x.rpc.readTrailerStatus(&x.response)
	x.request.copier.Close()
	x.response.copier.Close()
	x.attempt.complete()
	x.finish()
}
