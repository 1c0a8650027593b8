package wasm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/weirlb/weir/l7/exchange"
)

// maxHeld limits the bytes that the host holds for one request: a buffered response, and what the guest writes.
const maxHeld = 32 << 20

var errHeld = errors.New("the WebAssembly plugin buffers too much for one request")

// sessionKey is the context key of the session.
type sessionKey struct{}

// session is the state of one request, or of the start of an instance. It is the ResponseWriter of the next handler.
type session struct {
	plugin    *Plugin
	guest     *instance // nil once it is released
	context   uint64    // from handle_request, for handle_response
	features  uint32
	timer     *time.Timer
	deadline  time.Time
	lastError string // the guest's latest error message
	held      int
	err       error // the first failure

	w         http.ResponseWriter
	r         *http.Request
	status    int
	buffered  bytes.Buffer     // the next handler's response body
	unread    *bytes.Reader    // the part of buffered that the guest has not read
	written   [2]*bytes.Buffer // the guest's request and response bodies; nil if it has written none
	streaming bool             // the response head has been passed on
}

// Middleware returns a middleware that runs the plugin.
func (p *Plugin) Middleware() *exchange.Middleware {
	return exchange.Wrap(p.options.Name, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := &session{plugin: p, w: w, r: r, status: http.StatusOK}
		if s.guest, s.err = p.acquire(r.Context(), exchange.HandlerBudget(r)); s.err != nil {
			exchange.Fail(r, http.StatusServiceUnavailable, s.err)
			return
		}
		s.features = s.guest.features
		s.serve()
	}))
}

func (s *session) serve() {
	results := s.call(s.guest.onRequest)
	if s.err == nil && uint32(results[0]) != 0 {
		s.context, s.written[responseKind] = results[0]>>32, nil
		if body := s.written[requestKind]; body != nil {
			s.r.Body = io.NopCloser(body)
		}
		defer s.handleResponse(1) // if the response is cut off
		exchange.NextHandler().ServeHTTP(s, s.r)
		s.handleResponse(0)
	} else {
		s.release()
	}
	if s.err == nil && !s.streaming {
		s.respond()
	}
}

func (s *session) call(f api.Function, params ...uint64) (results []uint64) {
	s.fail(s.limit(s.plugin.options.Timeout, func(ctx context.Context) (err error) {
		results, err = f.Call(ctx, params...)
		return err
	}))
	return results
}

// fail fails the request, unless err is nil.
func (s *session) fail(err error) {
	if err != nil && s.err == nil {
		s.err = err
		exchange.Fail(s.r, http.StatusInternalServerError, err)
	}
}

// handleResponse calls the guest for the last time, unless that has happened.
func (s *session) handleResponse(isError uint64) {
	if s.guest != nil {
		s.unread = bytes.NewReader(s.buffered.Bytes())
		s.call(s.guest.onResponse, s.context, isError)
		s.release()
	}
}

func (s *session) release() {
	s.plugin.release(s.guest, s.err != nil)
	s.guest = nil
}

// respond sends the guest's response or the buffered one.
func (s *session) respond() {
	body := &s.buffered
	if own := s.written[responseKind]; own != nil {
		body = own
		s.Header().Set("Content-Length", strconv.Itoa(own.Len()))
	}
	s.w.WriteHeader(s.status)
	_, _ = s.w.Write(body.Bytes()) // the client has left
}

// hold accounts for n more bytes.
func (s *session) hold(n int) error {
	if s.held += n; s.held > maxHeld || !exchange.ChargeMemory(s.r, n) {
		return errHeld
	}
	return nil
}

func (s *session) Header() http.Header { return s.w.Header() }

// WriteHeader calls the guest at once unless it needs the body, so that a long download occupies no instance.
func (s *session) WriteHeader(status int) {
	s.status = status
	if s.features&bufferResponse != 0 {
		return
	}
	s.handleResponse(0)
	if s.streaming = s.written[responseKind] == nil; s.streaming {
		s.w.WriteHeader(s.status)
	}
}

func (s *session) Write(b []byte) (int, error) {
	if s.streaming {
		return s.w.Write(b)
	}
	s.fail(s.hold(len(b)))
	if s.err != nil {
		return 0, s.err
	}
	return s.buffered.Write(b)
}

// Flush implements http.Flusher.
func (s *session) Flush() {
	if s.streaming {
		_ = http.NewResponseController(s.w).Flush() // the next Write reports errors
	}
}
