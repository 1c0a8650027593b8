package exchange

import (
	"math"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

const (
	maxInterim  = 16       // 1xx responses to one request
	maxResponse = 68 << 10 // bytes read at once of a response's head and what follows
)

// response is what the client gets, from a server or from weir.
type response struct {
	head   head.Head
	body   http1.Body
	copier eventloop.Copier
	bytes  int64     // of the body, framing included
	headAt time.Time // when the head was complete

	status         int  // sent to the client; 0 = none
	upstreamStatus int  // received from the server; 0 = none
	interims       int  // responses with 1xx
	local          bool // weir itself answers
	page           page // replaces the server's response
	unchunked      bool // the client cannot read chunks: HTTP/1.0, or HTTP/2
	eventStream    bool // it has no end by itself

	cookies  inlineList[stickyCookie] // to set
	unparsed []byte                   // part of the body read so far, for Outcome hooks
	preview  []byte                   // first content, for Response hooks
	sniff    bool                     // find a missing Content-Type from the body
	sniffing bool                     // the head waits for content
	flush    bool                     // stop waiting for more of the body

	limits        bufferLimits // of a buffered response
	buffered      bufferedResponse
	filters       inlineList[Filter] // of the body
	filtered      bool               // there are filters
	fixedLength   bool               // the unfiltered body has a known length
	filterHolds   bool               // filters may hold output back
	filteredBytes int64              // output of the filters
	trailer       []byte
}

// readResponseHead reads the response's head.
func (x *Exchange) readResponseHead() {
	for x.phase == waiting {
		l := x.attempt.conn
		b, err := l.Stream.Receive(maxResponse)
		n, bad := l.Response(b, &x.response.head, x.request.head.Method())
		if len(b) > 0 || bad == nil {
			x.attempt.answered = true
			switch {
			case bad == nil && x.response.sniffs(b[n:], err):
				if !x.response.sniffing {
					x.response.sniffing, x.response.headAt = true, time.Now() // from here on weir delays the response, not the server
					if l.H2Stream != nil {
						x.response.head.Detach()
					}
					x.worker.Loop.Arm(&x.attempt.timer, sniffWait, x)
				}
			case bad == nil && x.response.head.Status() == 101 && !x.request.body.Done() && l.Stream.Failed() == nil:
				l.Stream.Unread(b)
				return // the client must end its request before the protocol switches
			case bad == nil:
				l.Heard()
				x.handleResponseHead(b, n)
				continue
			case bad != http1.ErrShort:
				x.badResponse(bad)
				return
			}
			l.Stream.Unread(b)
		}
		switch err {
		case nil:
		case eventloop.ErrAgain:
			return
		case eventloop.ErrPeekFull:
			x.badResponse(http1.ErrHeadTooLong)
			return
		default:
			if isRefusal(err) {
				x.badResponse(err)
				return
			}
			x.upstreamClosed(err)
			return
		}
	}
}

// startTimeouts starts the response timeout when the server has the whole request, and the one for 100 (Continue).
func (x *Exchange) startTimeouts() {
	switch {
	case x.phase != waiting:
		return
	case x.request.awaitsContinue:
		x.worker.Loop.Arm(&x.attempt.timer, continueWait, x)
		return
	case !x.request.body.Done():
		return
	}
	d := x.attempt.lb.Transport.ResponseTimeout
	if most := x.worker.patience; x.attempt.Backend.Silent() && (d <= 0 || d > most) {
		d = most
	}
	if most := x.attemptLimit; most > 0 {
		x.attempt.until = time.Now().Add(most)
		if d <= 0 || d > most {
			d = most
		}
	}
	if d > 0 {
		x.worker.Loop.Arm(&x.attempt.timer, d, x)
	}
}

// responseTimedOut ends an exchange without a response in time.
func (x *Exchange) responseTimedOut() {
	x.attempt.blame()
	x.attemptFailed(504, accesslog.Backend, accesslog.ResponseTimeout)
}

// badResponse ends an exchange with a malformed response.
func (x *Exchange) badResponse(err error) {
	x.attempt.blame()
	_, x.log.detail = head.Refusal(err)
	x.attemptFailed(502, accesslog.Backend, accesslog.BadResponse)
}

// upstreamClosed handles a backend that has closed the connection before its response. An idle connection may have been closed
// just when it was used: then the request is sent again on a new one, if it is idempotent. If an HTTP/2 server says that it has
// not processed the request, it is sent again whatever its method, the second time to another backend.
func (x *Exchange) upstreamClosed(err error) {
	now := time.Now()
	l := x.attempt.conn
	unserved := l.Unserved() && x.Replayable(math.MaxInt64)
	if !x.attempt.answered && !x.attempt.replayed && (unserved || x.attempt.reused && x.request.safe()) {
		multiplexed := l.H2Stream != nil
		x.attempt.conn, x.attempt.replayed = nil, true
		l.Close()
		x.log.phaseBegan = now
		if multiplexed {
			x.getConn()
		} else {
			x.connect()
		}
		return
	}
	x.log.detail = whyLost(err)
	x.attempt.blame()
	if !x.attempt.answered && (unserved || x.request.safe()) {
		x.tryAnother(accesslog.BackendAbort, now)
		return
	}
	x.attemptFailed(502, accesslog.Backend, accesslog.BackendAbort)
}

// whyLost is the detail for the access log of how an HTTP/2 server has ended a response; empty for others.
func whyLost(err error) string {
	switch e := err.(type) {
	case *http2.Error:
		return e.Reason
	case upstreamconn.ResetError:
		return "h2-reset-" + http2.Code(e).Known()
	}
	return ""
}

// setLength sets the Content-Length of an HTTP/2 response that has ended with its head.
func (x *Exchange) setLength() {
	if f := x.response.head.Framing(); x.response.head.Version() == head.HTTP2 && f.Kind == head.Length && !x.client.HTTP2() && !x.response.head.Has(head.ContentLength) {
		x.response.head.SetFraming(f)
	}
}

// handleResponseHead handles a response whose head is the first n bytes of b. The head refers to b, so that all is done with it
// before anything else is read.
func (x *Exchange) handleResponseHead(b []byte, n int) {
	x.worker.Loop.Disarm(&x.attempt.timer)
	x.response.sniffing = false
	x.response.head.Simplify()
	switch status := x.response.head.Status(); {
	case status == 101:
		x.switchProtocols(b[n:])
	case status < 200:
		x.interim(b[n:])
	case status < 300 && x.client.Connects() && x.request.head.Upgrade() != nil: // else it is an error page
		x.refuseUnswitched()
	default:
		x.answer(b[n:])
	}
}

// interim forwards a 1xx response (RFC 9110 section 15.2), except to HTTP/1.0.
func (x *Exchange) interim(rest []byte) {
	if x.response.interims++; x.response.interims > maxInterim {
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
	x.startTimeouts()
}

// answer sends the response's head and what has come of its body, in one write.
func (x *Exchange) answer(rest []byte) {
	if x.response.headAt.IsZero() {
		x.response.headAt = time.Now()
	}
	x.client.Progress()
	x.response.upstreamStatus = x.response.head.Status()
	x.log.headers = x.log.headers[:0] // of a former attempt
	x.logHeaders(accesslog.OriginHeader, &x.response.head)
	x.attempt.Backend.AddFirstByte(x.response.headAt.Sub(x.attempt.sentAt))
	x.readCallStatus()
	x.countServerError()
	x.response.body.BeginResponse(x.response.head.Framing())
	if x.failOver(x.mappedStatus(), rest) || x.outcome(x.clientStatus(), rest) {
		return
	}
	if x.attemptLimit > 0 && x.request.body.Done() {
		x.LimitTime(x.attempt.until.Sub(x.log.began))
	}
	if x.bufferResponse(rest) {
		return
	}
	if !x.finishHead(rest) {
		return
	}
	out := x.client.AppendHead(x.worker.scratch(), &x.response.head, string(x.request.head.Method()) == "HEAD")
	out, n, bad := x.appendBody(out, rest)
	x.attempt.conn.Stream.Unread(rest[n:])
	if x.client.CloseAfter && x.response.body.Done() && x.request.uploaded(x.attempt.conn) {
		_ = x.client.Stream.WriteLast(out) // the connection closes below
	} else {
		_ = x.client.Stream.Write(out) // the error is reported by download
	}
	x.worker.keepScratch(out)
	x.phase = answering
	x.response.copier.Open(&x.attempt.conn.Stream, x.client.Stream)
	x.releaseReplay()
	if bad != nil {
		x.truncated(bad)
		return
	}
	x.download()
}

// countServerError counts a 5xx against the backend if that is configured. A missed gRPC deadline is the client's choice and does not
// count.
func (x *Exchange) countServerError() {
	if x.attempt.lb.CountErrors && x.mappedStatus() >= 500 && !x.rpc.pastDeadline() {
		x.attempt.blame()
	}
}

// countSuccess counts a complete response as a success of the backend, unless a failure was counted.
func (x *Exchange) countSuccess() {
	if x.countServerError(); !x.attempt.reported && !x.rpc.pastDeadline() {
		x.attempt.reported = true
		x.attempt.Pool.Succeeded(x.attempt.Backend, x.response.headAt)
	}
}

// finishHead prepares the response's head for the client. rest is the part of the body that has come. It returns false if the
// exchange has ended.
func (x *Exchange) finishHead(rest []byte) bool {
	x.worker.date(&x.response.head, x.response.headAt)
	x.response.unparsed, x.response.preview = rest, x.response.sniffed(rest)
	x.announceHTTP3(&x.response.head)
	responded := x.respond()
	x.response.unparsed, x.response.preview = nil, nil
	if !responded {
		return false
	}
	x.setStatus(&x.response.head)
	x.setLength()
	x.setStickyCookies()
	x.capture()
	// The body is dropped, or read in part only.
	x.client.CloseAfter = x.client.CloseAfter || x.request.awaitsContinue || !x.request.body.Done() && !x.response.head.KeepAlive
	if x.response.filters.n > 0 {
		x.frameFiltered()
	}
	kind := x.response.head.Framing().Kind
	x.response.eventStream = (kind == head.Chunked || kind == head.UntilClose) && isEventStream(&x.response.head)
	if kind == head.Chunked && (x.request.head.Version() == head.HTTP10 || x.client.HTTP2()) {
		x.response.unchunked, kind = true, head.UntilClose
		keep := x.response.head.KeepAlive
		x.response.head.SetFraming(head.Framing{Kind: head.UntilClose})
		x.response.head.KeepAlive = keep // which is about the server's connection
	}
	x.response.head.StripHop()
	x.response.head.SetHop(x.client.Persist(kind == head.UntilClose, &x.request.head))
	return true
}

// respond sends the copies for mirrors and calls the Response hooks, last first. It returns false if one has panicked, which ends the exchange with a 500 that no
// middleware sees.
func (x *Exchange) respond() bool {
	x.sendMirrors()
	if x.router == nil {
		return true
	}
	for _, m := range slices.Backward(x.router.Middlewares[:x.nextMiddleware]) {
		if m.Response != nil && !x.worker.guard(func() { m.Response(x) }) {
			x.nextMiddleware = 0
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return false
		}
	}
	return true
}

// appendBody appends the part of the body in rest, and returns how much of rest it has used.
func (x *Exchange) appendBody(out, rest []byte) ([]byte, int, error) {
	if x.response.filtered {
		return x.appendFiltered(out, rest)
	}
	if !x.response.unchunked {
		goes, n, err := x.response.body.Pass(rest)
		x.response.bytes += int64(len(goes))
		return append(out, goes...), n, err
	}
	n := 0
	for n < len(rest) && !x.response.body.Done() {
		m, piece, err := x.response.body.Next(rest[n:])
		switch {
		case piece == http1.Data:
			out = append(out, rest[n:n+m]...)
			x.response.bytes += int64(m)
		case piece == http1.Trailer && x.client.HTTP2():
			t := x.client.Trailers()
			*t = append(*t, rest[n:n+m]...)
		}
		n += m
		if err != nil {
			return out, n, err
		}
	}
	return out, n, nil
}

// download moves as much of the response's body as possible, and finishes at its end.
func (x *Exchange) download() {
	c := x.client
	budget := eventloop.Budget
	if x.response.filtered {
		budget = filterBudget
	}
	for !x.response.body.Done() {
		switch {
		case c.Stream.Failed() != nil:
			x.abort(accesslog.Client, accesslog.ClientAbort)
			return
		case !c.Stream.HasRoom():
			return
		case budget <= 0:
			c.Stream.Yield()
			return
		}
		n, err := x.piece()
		if n > 0 {
			budget -= n
			c.Progress()
		}
		switch {
		case x.response.limits.max > 0 && x.response.body.Content() > x.response.limits.max:
			x.log.detail = "long-response"
			x.abort(accesslog.Weir, accesslog.BadResponse)
			return
		case err == eventloop.ErrAgain:
			x.flushFilters()
			return
		case err != nil:
			x.truncated(err)
			return
		}
	}
	if c.Stream.Failed() != nil {
		x.abort(accesslog.Client, accesslog.ClientAbort)
		return
	}
	if !x.uploadContinues() {
		x.complete(accesslog.Weir, accesslog.Done)
	}
}

// complete ends the exchange after the whole response. A server that sends more than that loses its connection: the next client
// would take it for a response.
func (x *Exchange) complete(by accesslog.Side, reason accesslog.Reason) {
	l := x.attempt.conn
	x.log.by, x.log.reason = by, reason
	x.readTrailerStatus()
	x.attempt.conn = nil
	x.request.copier.Close()
	x.response.copier.Close()
	extra, ended := l.Look()
	if extra {
		x.attempt.blame()
		x.log.detail = "extra-bytes"
	}
	if x.rpc.awaitsStatus && !x.rpc.pastDeadline() {
		x.attempt.blame() // the call has failed for its client, too
	}
	x.countSuccess()
	switch {
	case !x.request.uploaded(l):
		l.Reset() // a normal close would wait for what the server does not read
	case x.response.head.KeepAlive && !extra && !ended && l.Reusable():
		x.worker.PutIdle(l, x.response.headAt)
	default:
		l.Close()
	}
	x.release()
	x.finish()
}

// piece moves one piece of the response's body.
func (x *Exchange) piece() (int, error) {
	if x.response.filtered {
		return x.filterPiece()
	}
	if !x.response.unchunked {
		n, err := x.worker.move(&x.response.copier, &x.response.body, x.response.head.Framing().Kind, &x.attempt.conn.Stream, x.client.Stream)
		x.response.bytes += int64(n)
		return n, err
	}
	b, err := x.attempt.conn.Stream.Receive(bodyRead)
	if len(b) == 0 {
		return 0, ended(&x.response.body, err)
	}
	out, n, bad := x.appendBody(x.worker.scratch(), b)
	_ = x.client.Stream.Write(out)
	x.attempt.conn.Stream.Unread(b[n:])
	x.worker.keepScratch(out)
	return n, bad
}

// truncated ends an exchange whose response broke off. The client sees it by the framing or a reset.
func (x *Exchange) truncated(err error) {
	x.attempt.blame()
	reason := accesslog.BackendAbort
	x.log.detail = whyLost(err)
	if isRefusal(err) {
		_, x.log.detail = head.Refusal(err)
		reason = accesslog.BadResponse
	}
	x.abort(accesslog.Backend, reason)
}

// FromServer reports whether the response is a server's and not weir's own.
func (x *Exchange) FromServer() bool { return !x.response.local }

// BodyLength is the length of the response's body, if it is known from the framing or because the whole body has come.
func (x *Exchange) BodyLength() (n int64, known bool) {
	f := x.response.head.Framing()
	if f.Kind == head.Length {
		return f.Length, true
	}
	if string(x.request.head.Method()) == "HEAD" { // the length that GET would have
		n, ok := head.ParseLength(x.response.head.Value(head.ContentLength))
		return n, ok
	}
	body := x.response.body // a copy, so that the original is not advanced
	_, err := body.Scan(x.response.unparsed)
	return body.Content(), err == nil && body.Done()
}
