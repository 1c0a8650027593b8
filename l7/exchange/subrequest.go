package exchange

import (
	"net/http"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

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
