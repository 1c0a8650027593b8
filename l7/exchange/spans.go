package exchange

import (
	"bytes"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// The attributes are those of OpenTelemetry's semantic conventions for HTTP and gRPC, and weir's own.

// recordSpan records the span of a finished exchange.
func (t *requestTrace) recordSpan(x *Exchange, now time.Time) {
	w, h := x.worker, &x.request.head
	b := w.spans
	method := addMethod(b, view(h.OriginalMethod()))
	path, query := splitTarget(h.OriginalTarget())
	b.Text("url.scheme", x.client.Scheme())
	b.Text("url.path", view(path))
	if len(query) > 0 {
		out := t.tracing.appendQuery(w.scratch(), query)
		b.Text("url.query", view(out))
		w.keepScratch(out)
	}
	if name := h.Hostname(); len(name) > 0 {
		b.Text("server.address", view(name))
		w.short = x.request.appendPort(w.short[:0])
		if port, err := strconv.Atoi(view(w.short)); err == nil {
			b.Int("server.port", port)
		}
	}
	x.request.addClientAttributes(b)
	b.Text("network.protocol.version", version(h.Version()))
	if x.router != nil {
		b.Text("http.route", x.router.Rule)
		b.Text("weir.router", x.router.Name)
	}
	if x.attempt.service != nil {
		b.Text("weir.service", x.attempt.service.Name())
	}
	b.Text("weir.entrypoint", x.entrypoint.Name())
	b.Text("weir.reason", x.log.reason.String())
	if x.response.status != 0 && x.response.status != 499 {
		b.Int("http.response.status_code", x.response.status)
	}
	for _, c := range t.tracing.requests {
		for value := range h.Values(c.field) {
			b.Item(view(value))
		}
		b.List(c.key)
	}
	for i, s := range t.headers {
		b.Item(s.value)
		if i+1 == len(t.headers) || t.headers[i+1].key != s.key {
			b.List(s.key)
		}
	}
	failed := x.rpc.addResultAttributes(b, x.rpc.status, addError(b, x.response.status, 500, x.log.by, x.log.reason))
	w.short = append(w.short[:0], method...)
	if x.router != nil {
		w.short = append(append(w.short, ' '), x.router.Name...)
	}
	b.Add(&span.Span{
		Context: t.Context, Parent: t.parent, Remote: true, State: view(h.Value(head.TraceState)), Kind: span.Server,
		Name: view(w.short), Start: x.log.began, End: now, Failed: failed,
	})
	w.flushSoon()
}

// addClientAttributes adds the client's address and user agent.
func (r *request) addClientAttributes(b *span.Buffer) {
	w := r.worker
	if r.client.Stream != nil {
		client := r.client.Stream.Remote()
		w.short = client.Addr().Unmap().WithZone("").AppendTo(w.short[:0])
		b.Text("client.address", view(w.short))
		b.Int("client.port", int(client.Port()))
	}
	if agent, ok := r.head.Get("User-Agent"); ok {
		b.Text("user_agent.original", view(agent))
	}
}

func (t *requestTrace) recordAttemptSpan(x *Exchange, backend *upstream.Backend) {
	b := x.worker.spans
	method := addMethod(b, view(x.request.head.Method()))
	x.worker.addServerAttributes(b, t.tracing, x.attempt.lb.Transport, backend.Addr(), x.request.head.Target())
	b.Text("weir.service", x.attempt.service.Name())
	if t.attempt.version != "" {
		b.Text("network.protocol.version", t.attempt.version)
	}
	if n := x.attempt.triedBefore + len(x.attempt.Tried) - 1; n > 0 {
		b.Int("http.request.resend_count", n)
	}
	if x.response.upstreamStatus != 0 {
		b.Int("http.response.status_code", x.response.upstreamStatus)
	}
	reason := x.attempt.failure
	if reason == accesslog.Unknown {
		reason = x.log.reason
	}
	call := 0
	if x.response.upstreamStatus != 0 {
		call = x.rpc.status
	}
	failed := x.rpc.addResultAttributes(b, call, addError(b, x.response.upstreamStatus, 400, x.log.by, reason))
	x.worker.recordClientSpan(t, &t.attempt, method, x.attempt.service.Name(), failed)
}

// addResultAttributes adds the gRPC attributes. It reports whether the HTTP request (failed) or the call has failed.
// call is the gRPC status plus one, or zero if there is none.
func (g *grpcCall) addResultAttributes(b *span.Buffer, call int, failed bool) bool {
	if !g.active {
		return failed
	}
	b.Text("rpc.system", "grpc")
	if call == 0 {
		return failed
	}
	b.Int("rpc.grpc.status_code", call-1)
	fault := httpOf(call-1) >= 500
	if g.httpStatus != 0 { // weir's own response
		fault = g.httpStatus >= 500
	}
	if fault && !failed {
		b.Text("error.type", grpcNames[call-1])
	}
	return failed || fault
}

// recordClientSpan records a client span with the attributes added so far. name is the destination.
func (w *worker) recordClientSpan(t *requestTrace, c *clientSpan, method, name string, failed bool) {
	w.short = append(append(append(w.short[:0], method...), ' '), name...)
	w.spans.Add(&span.Span{
		Context: c.Context, Parent: t.Span, Kind: span.Client, Name: view(w.short), Start: c.began, End: time.Now(),
		Failed: failed,
	})
	w.flushSoon()
}

// addServerAttributes adds the server's address and the URL.
func (w *worker) addServerAttributes(b *span.Buffer, by *Tracing, t *upstreamconn.Transport, addr netip.AddrPort,
	target []byte) {
	if path, ok := upstream.UnixPath(addr); ok {
		b.Text("server.address", path)
		return
	}
	w.short = addr.Addr().AppendTo(w.short[:0])
	b.Text("server.address", view(w.short))
	b.Int("server.port", int(addr.Port()))
	out := append(append(w.scratch(), t.Scheme()...), "://"...)
	out = addr.AppendTo(out)
	path, query := splitTarget(target)
	out = append(out, path...)
	if len(query) > 0 {
		out = by.appendQuery(append(out, '?'), query)
	}
	b.Text("url.full", view(out))
	w.keepScratch(out)
}

// addMethod adds the method and returns its name for the span: any other word is "HTTP".
func addMethod(b *span.Buffer, method string) string {
	switch method {
	case "GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "TRACE", "PATCH", "CONNECT":
		b.Text("http.request.method", method)
		return method
	}
	b.Text("http.request.method", "_OTHER")
	b.Text("http.request.method_original", method)
	return "HTTP"
}

// addError adds an error for a status of at least bad or an incomplete response, unless the client disconnected.
func addError(b *span.Buffer, status, bad int, by accesslog.Side, reason accesslog.Reason) (failed bool) {
	switch {
	case status >= bad && status != 499:
		b.Number("error.type", status)
		return true
	case by != accesslog.Client && isFailure(reason, status):
		b.Text("error.type", reason.String())
		return true
	}
	return false
}

// isFailure reports whether the reason is a failure although the status may not say so.
func isFailure(reason accesslog.Reason, status int) bool {
	switch reason {
	case accesslog.NoBackend, accesslog.QueueFull, accesslog.QueueTimeout, accesslog.Refused, accesslog.ConnectTimeout,
		accesslog.ConnectFailed, accesslog.BadResponse, accesslog.ResponseTimeout, accesslog.BackendAbort,
		accesslog.BackendDown, accesslog.Drain, accesslog.Shutdown, accesslog.Internal:
		return true
	case accesslog.IdleTimeout:
		return status != 101 // where it is a normal end
	}
	return false
}

// splitTarget splits a request target, which may be a URL, into path and query.
func splitTarget(target []byte) (path, query []byte) {
	path, query, _ = bytes.Cut(target, []byte{'?'})
	if _, rest, ok := bytes.Cut(path, []byte("://")); ok && path[0] != '/' {
		path = rest[max(bytes.IndexByte(rest, '/'), 0):]
		if len(path) == 0 || path[0] != '/' {
			path = []byte("/")
		}
	}
	return path, query
}

// version is the version of HTTP in spans.
func version(v head.Version) string {
	switch v {
	case head.HTTP10:
		return "1.0"
	case head.HTTP11:
		return "1.1"
	case head.HTTP3:
		return "3"
	}
	return "2"
}

// Subrequest is a request of a middleware to another server. It has a span of its own if the exchange is traced.
type Subrequest struct {
	by      *Middleware
	request *http.Request
	span    clientSpan
}

// Subrequest starts a request of the middleware by to another server, and adds the trace headers to q.
func (x *Exchange) Subrequest(by *Middleware, q *http.Request) Subrequest {
	s := Subrequest{by: by, request: q}
	if x.trace.tracing == nil {
		return s
	}
	s.span = x.trace.newClientSpan(x.worker, time.Now())
	q.Header.Set("Traceparent", string(x.trace.outgoing(&s.span).AppendParent(nil)))
	if state := x.request.head.Value(head.TraceState); len(state) > 0 {
		q.Header.Set("Tracestate", string(state))
	}
	return s
}

// EndSubrequest records the span of a Subrequest, with the status of the response or the error.
func (x *Exchange) EndSubrequest(s Subrequest, status int, err error) {
	if !x.trace.recorded() {
		return
	}
	b, u := x.worker.spans, s.request.URL
	method := addMethod(b, s.request.Method)
	b.Text("weir.middleware", s.by.Name)
	b.Text("server.address", u.Hostname())
	if port, err := strconv.Atoi(u.Port()); err == nil {
		b.Int("server.port", port)
	}
	b.Text("url.full", u.Scheme+"://"+u.Host+u.EscapedPath())
	reason := accesslog.Unknown
	if err != nil {
		reason = accesslog.ConnectFailed
	} else {
		b.Int("http.response.status_code", status)
	}
	x.worker.recordClientSpan(&x.trace, &s.span, method, s.by.Name, addError(b, status, 400, accesslog.Weir, reason))
}
