package exchange

import (
	"net/http"
	"strconv"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// incomingResponse is a response on its way to a handler: from the server, from weir, or from a later handler.
type incomingResponse struct {
	status int
	header http.Header
	first  bodyPiece
	more   func() (bodyPiece, error) // blocks until the next piece has arrived
}

// bodyPiece is a part of a response body, without framing.
type bodyPiece struct {
	content []byte
	last    bool
}

// serveNext forwards a request and copies the response to w.
func serveNext(w http.ResponseWriter, r *http.Request) {
	c := callOf(w, r)
	if c == nil {
		panic("the next handler needs the context or the ResponseWriter of the original request")
	}
	in := c.forward(r)
	if in == nil {
		w.WriteHeader(http.StatusBadGateway) // only the handler sees it
		return
	}
	c.responded.Store(true)
	for name, values := range in.header {
		w.Header()[name] = append(w.Header()[name], values...)
	}
	w.WriteHeader(in.status)
	if in.copyBody(w) != nil {
		panic(http.ErrAbortHandler)
	}
}

// callOf returns the call that a request belongs to, or nil.
func callOf(w http.ResponseWriter, r *http.Request) *handlerCall {
	if own, ok := w.(*handlerWriter); ok {
		return own.call
	}
	c, _ := r.Context().Value(callKey{}).(*handlerCall)
	return c
}

func (in *incomingResponse) copyBody(w http.ResponseWriter) (err error) {
	p := in.first
	in.first = bodyPiece{} // frees it after the write
	for ; err == nil; p, err = in.more() {
		if len(p.content) > 0 {
			_, err = w.Write(p.content)
		}
		if p.last || err != nil {
			break
		}
		if in.header["Content-Length"] == nil {
			_ = http.NewResponseController(w).Flush() // a wrapper need not support it
		}
	}
	return err
}

// deliver passes the current response to the handler. From here on, the request cannot be retried.
func (c *handlerCall) deliver(first bodyPiece, more func() (bodyPiece, error)) {
	x, h := c.x, &c.x.response.head
	h.Detach()
	x.phase, x.chain.next, x.chain.outcomes, x.attempt.failovers.n = wrapped, c.index, 0, 0
	x.request.buffering = false
	c.filters, x.response.filters = x.response.filters, inlineList[Filter]{}
	header := headerOf(h)
	if f := h.Framing(); c.filters.n > 0 || f.Kind == head.Chunked {
		header.Del("Content-Length")
	} else if f.Length > 0 {
		header.Set("Content-Length", strconv.FormatInt(f.Length, 10))
	}
	c.state, c.incoming = callResponding, &incomingResponse{h.Status(), header, c.filtered(first), more}
	c.runParked()
}

// deliverFromServer is deliver for a server's response. rest is the part of the body received so far.
func (c *handlerCall) deliverFromServer(rest []byte) {
	x := c.x
	x.response.head.Detach()
	p, n, err := x.response.parsePiece(rest)
	if x.phase == waiting { // a buffered response has been consumed already
		x.attempt.conn.Stream.Unread(rest[n:])
	}
	if err != nil {
		x.attempt.truncated(err)
		return
	}
	x.request.releaseReplay(&x.mirroring)
	c.deliver(p, c.readServer)
}

// readServer waits for the next piece of the server's response body.
func (c *handlerCall) readServer() (p bodyPiece, err error) {
	err = c.await(func(x *Exchange) bool {
		s := &x.attempt.conn.Stream
		b, err := s.Receive(bodyRead)
		if len(b) > 0 {
			var n int
			p, n, err = x.response.parsePiece(b)
			s.Unread(b[n:])
		} else {
			err = ended(&x.response.body, err)
			p.last = x.response.body.Done()
		}
		switch {
		case err == eventloop.ErrAgain:
			return false
		case err != nil:
			x.attempt.truncated(err)
		case x.response.limits.exceeded(x.response.body.Content()):
			x.log.detail = "long-response"
			x.abort(accesslog.Weir, accesslog.BadResponse)
		default:
			x.client.Progress()
			p = c.filtered(p)
		}
		return true
	})
	return p, err
}

// parsePiece returns a copy of the content in b, and the number of bytes consumed. Trailers bypass the handlers.
func (r *response) parsePiece(b []byte) (p bodyPiece, n int, err error) {
	for n < len(b) && !r.body.Done() && err == nil {
		m, piece, bad := r.body.Next(b[n:])
		switch piece {
		case http1.Data:
			p.content = append(p.content, b[n:n+m]...)
		case http1.Trailer:
			t := r.trailers()
			*t = append(*t, b[n:n+m]...)
		}
		n, err = n+m, bad
	}
	p.last = r.body.Done()
	return p, n, err
}

// filtered returns a piece as the later middlewares' filters have changed it, and charges for it.
func (c *handlerCall) filtered(p bodyPiece) bodyPiece {
	if more := cap(p.content) - c.piece; more > 0 {
		c.piece += more
		ChargeExchange(c.x, more)
	}
	if c.filters.n == 0 {
		return p
	}
	step := Pause
	if p.last {
		step = End
	}
	return bodyPiece{c.filter(p.content, step), p.last}
}

func (c *handlerCall) filter(content []byte, step Step) []byte {
	for _, f := range c.filters.of[:c.filters.n] {
		content = f(nil, content, step)
	}
	if step >= End {
		c.filters = inlineList[Filter]{}
	}
	return content
}
