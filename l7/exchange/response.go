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

// response is the response of a server or of weir: it frames the head, and buffers, filters and forwards the body. Its
// methods return errors and never end the exchange.
type response struct {
	worker *worker
	client *downstreamconn.Conn

	head   head.Head
	body   http1.Body
	copier eventloop.Copier
	bytes  int64     // body bytes sent, framing included
	headAt time.Time // when the head was complete

	status         int  // status sent to the client; zero if none
	upstreamStatus int  // status received from the server; zero if none
	interims       int  // number of 1xx responses
	local          bool // weir generated the response
	page           page
	unchunked      bool // the chunk framing is removed, for HTTP/1.0 or HTTP/2
	eventStream    bool // the body consists of server-sent events

	unparsed  []byte // the body received so far, for hooks
	preview   []byte // the first content, for Response hooks
	sniff     bool   // detect a missing Content-Type from the body
	sniffing  bool   // the head is held back until content arrives
	sniffDone bool   // the wait for content has timed out

	limits        bufferLimits
	buffered      bufferedResponse
	filters       inlineList[Filter]
	filtered      bool  // the body passes through filters
	fixedLength   bool  // the unfiltered body has a known length
	unflushed     bool  // the filters may have unflushed output
	filteredBytes int64 // bytes that the filters have produced
	trailer       []byte
}

// reset discards the response of an attempt.
func (r *response) reset() {
	r.head.Reset()
	r.upstreamStatus, r.headAt, r.sniffing, r.sniffDone = 0, time.Time{}, false, false
}

// setLength adds Content-Length to an HTTP/2 response that ended with its head, for an HTTP/1 client.
func (r *response) setLength() {
	if f := r.head.Framing(); r.head.Version() == head.HTTP2 && f.Kind == head.Length && !r.client.HTTP2() &&
		!r.head.Has(head.ContentLength) {
		r.head.SetFraming(f)
	}
}

// frame sets the framing and the hop-by-hop headers for the client.
func (r *response) frame(req *request) {
	// The client connection cannot be reused if the request body will not be read completely.
	r.client.CloseAfter = r.client.CloseAfter || req.awaitsContinue || (!req.body.Done() && !r.head.KeepAlive)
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
		r.head.KeepAlive = keep // describes the server connection
	}
	r.head.StripHop()
	r.head.SetHop(r.client.Persist(kind == head.UntilClose, &req.head))
}

// appendBody appends the body bytes in rest, framed for the client, and returns how many it consumed.
func (r *response) appendBody(out, rest []byte) ([]byte, int, error) {
	if r.filtered {
		return r.appendFiltered(out, rest)
	}
	if !r.unchunked {
		data, n, err := r.body.Pass(rest)
		r.bytes += int64(len(data))
		return append(out, data...), n, err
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

// copyFrom forwards the body. It returns nil at the end of the body, and eventloop.ErrAgain if it has to wait.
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
		n, err := r.copyPiece(l)
		if n > 0 {
			budget -= r.copier.Cost(n)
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

func (r *response) copyPiece(l *upstreamconn.Conn) (int, error) {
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
	if x.phase == wrapped { // the body is not the server's
		return 0, false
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

// setStatus records the status for the client. A 2xx to a CONNECT becomes a 502, because no protocol was switched.
func (r *response) setStatus(log *logEntry) {
	h := &r.head
	if r.client.Connects() && h.Status()/100 == 2 {
		log.detail = "not-switched"
		_ = h.SetStatus(http.StatusBadGateway, http.StatusText(http.StatusBadGateway)) // cannot fail
	}
	r.status = h.Status()
}

// clientStatus returns the status of the error page if one is being served, and the given status otherwise.
func (r *response) clientStatus(status int) int {
	if r.page.on {
		return r.page.status
	}
	return status
}

func (r *response) trailers() *[]byte {
	if r.client.HTTP2() {
		return r.client.Trailers()
	}
	return &r.trailer
}

// progress returns the body bytes sent or buffered so far.
func (r *response) progress() int64 { return r.bytes + int64(len(r.buffered.bytes)) }

// page is an error page that another service sends in place of a response.
type page struct {
	on      bool
	status  int  // the status for the client
	counted bool // the router's service has already counted the request
}

// dateText caches the Date header for one second.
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
	_ = h.SetKnown(head.Date, w.today.text) // omitted if the head is full
}
