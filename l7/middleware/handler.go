package middleware

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

const (
	maxHandled       = 4  // concurrent requests to one handler
	maxHandleWaiting = 64 // requests waiting for one of those
)

// HandlerOptions configure a middleware that answers all requests itself.
type HandlerOptions struct {
	// Serve answers a request. It may block. user is who has logged in at an earlier middleware; empty = nobody.
	Serve   func(w http.ResponseWriter, r *http.Request, user string)
	MaxBody int64         // maximum size of a request body, in bytes; longer ones get 413
	Timeout time.Duration // of the request's context
}

// Handler returns a middleware that answers with what a Go handler writes. The whole response is held in memory.
func Handler(name string, o HandlerOptions) *exchange.Middleware {
	pool := exchange.NewBlockingPool(maxHandled, maxHandleWaiting)
	return &exchange.Middleware{Name: name, Serves: true, Request: func(x *exchange.Exchange) exchange.Action {
		switch action, err := x.ReadBody(o.MaxBody); {
		case err == exchange.ErrLongBody:
			x.Reject(413, accesslog.BodyTooLarge)
			return exchange.Answered
		case err != nil:
			x.SetCause(err)
			x.Reject(503, accesslog.Limit)
			return exchange.Answered
		case action != exchange.Next:
			return action
		}
		r, err := handledRequest(x)
		if err != nil {
			x.SetCause(err)
			x.Reject(400, accesslog.BadRequest)
			return exchange.Answered
		}
		w, user := &heldResponse{header: make(http.Header)}, x.User()
		err = x.GoIn(pool, func() {
			ctx, cancel := context.WithTimeout(context.Background(), o.Timeout)
			defer cancel()
			o.Serve(w, r.WithContext(ctx), user)
		}, func() { w.answer(x) })
		if err != nil {
			x.SetCause(err)
			x.Reject(503, accesslog.Limit)
			return exchange.Answered
		}
		return exchange.Wait
	}}
}

// handledRequest returns a copy of the request for a Go handler. HEAD becomes GET, so that the response has the right length.
func handledRequest(x *exchange.Exchange) (*http.Request, error) {
	h := x.Head()
	u, err := url.ParseRequestURI(string(h.Target()))
	if err != nil {
		return nil, err
	}
	r := &http.Request{
		Method: string(h.Method()), URL: u, RequestURI: u.RequestURI(), Host: string(h.Host()), RemoteAddr: x.Client().String(),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: make(http.Header), Body: http.NoBody,
	}
	if r.Method == http.MethodHead {
		r.Method = http.MethodGet
	}
	for name, value := range h.All() {
		if n := http.CanonicalHeaderKey(string(name)); n != "Host" && !hopByHop[n] {
			r.Header.Add(n, string(value))
		}
	}
	if body := x.Body(); len(body) > 0 {
		r.ContentLength, r.Body = int64(len(body)), io.NopCloser(bytes.NewReader(bytes.Clone(body)))
	}
	return r, nil
}

// heldResponse is an http.ResponseWriter that keeps the response.
type heldResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *heldResponse) Header() http.Header { return w.header }

func (w *heldResponse) WriteHeader(status int) {
	if w.status == 0 && status >= 200 {
		w.status = status
	}
}

func (w *heldResponse) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(b)
}

// answer sends the response to the client.
func (w *heldResponse) answer(x *exchange.Exchange) {
	x.Answer(cmp.Or(w.status, http.StatusOK), func(h *head.Head) {
		for _, name := range sortedNames(w.header) {
			if hopByHop[name] || name == "Date" {
				continue
			}
			for _, value := range w.header[name] {
				_ = h.Add(name, value) // invalid or too long fields are skipped
			}
		}
	}, w.body.String())
}
