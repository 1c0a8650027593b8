package exchange

import (
	"errors"
	"net/http"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// response is what the client gets, from a server or from weir.
type response struct {
	worker *worker
	client *downstreamconn.Conn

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

	unparsed []byte // part of the body read so far, for Outcome hooks
	preview  []byte // first content, for Response hooks
	sniff    bool   // find a missing Content-Type from the body
	sniffing bool   // the head waits for content
	flush    bool   // stop waiting for more of the body

	limits        bufferLimits // of a buffered response
	buffered      bufferedResponse
	filters       inlineList[Filter] // of the body
	filtered      bool               // there are filters
	fixedLength   bool               // the unfiltered body has a known length
	filterHolds   bool               // filters may hold output back
	filteredBytes int64              // output of the filters
	trailer       []byte
}

// reset forgets the response of an attempt.
func (r *response) reset() {
	r.head.Reset()
	r.upstreamStatus, r.headAt, r.sniffing, r.flush = 0, time.Time{}, false, false
}

// setLength sets the Content-Length of an HTTP/2 response that has ended with its head.
func (r *response) setLength() {
	if f := r.head.Framing(); r.head.Version() == head.HTTP2 && f.Kind == head.Length && !r.client.HTTP2() && !r.head.Has(head.ContentLength) {
		r.head.SetFraming(f)
	}
}

// frame sets the framing and the hop-by-hop fields for the client.
func (r *response) frame(req *request) {
	// The body is dropped, or read in part only.
	r.client.CloseAfter = r.client.CloseAfter || req.awaitsContinue || !req.body.Done() && !r.head.KeepAlive
	noChunks := req.head.Version() == head.HTTP10 || r.client.HTTP2()
	if r.filters.n > 0 {
		r.frameFiltered(noChunks)
	}
	kind := r.head.Framing().Kind
	r.eventStream = (kind == head.Chunked || kind == head.UntilClose) && isEventStream(&r.head)
	if kind == head.Chunked && noChunks {
		r.unchunked, kind = true, head.UntilClose
		keep := r.head.KeepAlive
		r.head.SetFraming(head.Framing{Kind: head.UntilClose})
		r.head.KeepAlive = keep // which is about the server's connection
	}
	r.head.StripHop()
	r.head.SetHop(r.client.Persist(kind == head.UntilClose, &req.head))
}

// appendBody appends the part of the body in rest, and returns how much of rest it has used.
func (r *response) appendBody(out, rest []byte) ([]byte, int, error) {
	if r.filtered {
		return r.appendFiltered(out, rest)
	}
	if !r.unchunked {
		goes, n, err := r.body.Pass(rest)
		r.bytes += int64(len(goes))
		return append(out, goes...), n, err
	}
	n := 0
	for n < len(rest) && !r.body.Done() {
		m, piece, err := r.body.Next(rest[n:])
		switch {
		case piece == http1.Data:
			out = append(out, rest[n:n+m]...)
			r.bytes += int64(m)
		case piece == http1.Trailer && r.client.HTTP2():
			t := r.client.Trailers()
			*t = append(*t, rest[n:n+m]...)
		}
		n += m
		if err != nil {
			return out, n, err
		}
	}
	return out, n, nil
}

var (
	errClientFailed = errors.New("the client's connection has failed")
	errLongResponse = errors.New("the response body exceeds its limit")
)

// copyFrom moves as much of the body as possible.
func (r *response) copyFrom(l *upstreamconn.Conn) error {
	c := r.client
	budget := eventloop.Budget
	if r.filtered {
		budget = filterBudget
	}
	for !r.body.Done() {
		switch {
		case c.Stream.Failed() != nil:
			return errClientFailed
		case !c.Stream.HasRoom():
			return eventloop.ErrAgain
		case budget <= 0:
			c.Stream.Yield()
			return eventloop.ErrAgain
		}
		n, err := r.piece(l)
		if n > 0 {
			budget -= n
			c.Progress()
		}
		switch {
		case r.limits.exceeded(r.body.Content()):
			return errLongResponse
		case err == eventloop.ErrAgain:
			r.flushFilters()
			return err
		case err != nil:
			return err
		}
	}
	return nil
}

// piece moves one piece of the response's body.
func (r *response) piece(l *upstreamconn.Conn) (int, error) {
	if r.filtered {
		return r.filterPiece(l)
	}
	if !r.unchunked {
		n, err := r.worker.move(&r.copier, &r.body, r.head.Framing().Kind, &l.Stream, r.client.Stream)
		r.bytes += int64(n)
		return n, err
	}
	b, err := l.Stream.Receive(bodyRead)
	if len(b) == 0 {
		return 0, ended(&r.body, err)
	}
	out, n, bad := r.appendBody(r.worker.scratch(), b)
	_ = r.client.Stream.Write(out)
	l.Stream.Unread(b[n:])
	r.worker.keepScratch(out)
	return n, bad
}

// FromServer reports whether the response is a server's and not weir's own.
func (x *Exchange) FromServer() bool { return !x.response.local }

// BodyLength is the length of the response's body, if it is known from the framing or because the whole body has come.
func (x *Exchange) BodyLength() (n int64, known bool) {
	f := x.response.head.Framing()
	if f.Kind == head.Length {
		return f.Length, true
	}
	if x.request.isHead() { // the length that GET would have
		n, ok := head.ParseLength(x.response.head.Value(head.ContentLength))
		return n, ok
	}
	body := x.response.body // a copy, so that the original is not advanced
	_, err := body.Scan(x.response.unparsed)
	return body.Content(), err == nil && body.Done()
}

// sendContinue sends 100 (Continue) to the client.
func (r *response) sendContinue() {
	h := &r.head
	h.Reset()
	_ = h.SetStatus(100, "Continue") // cannot fail
	h.SetFraming(head.Framing{})
	out := r.client.AppendHead(r.worker.scratch(), h, true)
	_ = r.client.Stream.Write(out) // the error is reported by the next read
	r.worker.keepScratch(out)
	h.Reset()
}

// setStatus keeps the status that the client gets. To a CONNECT, a 2xx without a switch becomes a 502.
func (r *response) setStatus(log *logEntry) {
	h := &r.head
	if r.client.Connects() && h.Status()/100 == 2 {
		log.detail = "not-switched"
		_ = h.SetStatus(http.StatusBadGateway, http.StatusText(http.StatusBadGateway)) // cannot fail
	}
	r.status = h.Status()
}

// clientStatus is the status that the client will see.
func (r *response) clientStatus(status int) int {
	if r.page.on {
		return r.page.status
	}
	return status
}

// trailers is where the response's trailers are.
func (r *response) trailers() *[]byte {
	if r.client.HTTP2() {
		return r.client.Trailers()
	}
	return &r.trailer
}

// moved is the progress of the response.
func (r *response) moved() int64 { return r.bytes + int64(len(r.buffered.bytes)) }

// page is an error page that another service sends in place of a response.
type page struct {
	on      bool
	status  int  // that the client gets
	counted bool // in the counters of the router's service
}

// dateText is a second in the format of the Date field.
type dateText struct {
	second int64
	text   []byte
}

// date adds a missing Date (RFC 9110 section 6.6.1).
func (w *worker) date(h *head.Head, now time.Time) {
	if h.Has(head.Date) {
		return
	}
	if d := &w.today; d.second != now.Unix() {
		d.second, d.text = now.Unix(), now.UTC().AppendFormat(d.text[:0], http.TimeFormat)
	}
	_ = h.SetKnown(head.Date, w.today.text) // a full head goes without
}
