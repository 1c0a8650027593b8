package exchange

import (
	"bytes"
	"crypto/tls"
	"slices"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/route"
)

// Router is the result of routing. It never changes; a reload makes a new one with the same Counters.
type Router struct {
	Name        string
	Rule        string // for the API
	Service     *Service
	Middlewares []*Middleware // in order
	// routers that choose the service, after the middlewares; those of each begin with these. nil = Service
	Below *Table
	// TLS options that the client's connection must have met, such as client certificates; nil = none
	Demands  *tls.Config
	Counters *Counters
	// IgnoresPath means that none of the middlewares rewrites the path or decides by it. Only then does
	// EntrypointOptions.KeepPaths apply to a router with middlewares.
	IgnoresPath bool
	// Guards are the router's restrictions, under the names in the Guards of its route.
	Guards []Guard
	// Serverless means that the router restricts access, but has no servers of its own: it responds with an error, or has
	// child routers.
	Serverless bool
	// Access is equal for routers with the same rule, TLS options and middlewares; see MoveConns.
	Access uint64

	Observability Observability // also applies to the routers in Below
}

// Table routes the requests of an entrypoint.
type Table = route.Table[*Router]

// fields implements route.Headers.
type fields struct{ head *head.Head }

// Any implements route.Headers.
func (f *fields) Any(name string, match func(value []byte) bool) bool {
	if head.EqualFold(name, "Host") {
		host := HostHeader(f.head)
		return len(host) > 0 && match(host)
	}
	for value := range f.head.Values(name) {
		if match(value) {
			return true
		}
	}
	return false
}

// HostHeader returns what tests of the Host header see, which HTTP/2 does not send. The host of a URL counts without
// its default port (RFC 9110 section 4.2.3). For built-in middlewares.
func HostHeader(h *head.Head) []byte {
	switch {
	case head.EqualFold(h.Scheme(), "https"):
		return bytes.TrimSuffix(h.Host(), []byte(":443"))
	case head.EqualFold(h.Scheme(), "http"):
		return bytes.TrimSuffix(h.Host(), []byte(":80"))
	}
	return h.Host()
}

// sentPath is the path that the client sent, if the server is to get it instead of the normalized path.
type sentPath struct {
	path      []byte // nil if the normalized path is forwarded
	hidesDots bool   // the normalized path still has a segment that some servers read as . or ..
}

var errAmbiguousPath error = &accesslog.Cause{
	Text: "the path has a hidden . or .. segment that could bypass a router or a middleware",
	Hint: "with sanitizePath: false, every reading of the path must reach the same service and middlewares, and " +
		"these must not depend on the path",
}

// normalize normalizes the path and the query, for both routing and forwarding.
func (r *request) normalize(set *settings) (sent sentPath, err error) {
	raw := r.head.Path()
	if len(raw) == 1 && raw[0] == '*' {
		return sent, nil
	}
	path, changed, err := set.Paths.Path(raw)
	switch {
	case !changed && err == nil:
	case set.RawPaths:
		_, _, err = set.Paths.Lenient(raw)
		path, changed = raw, false
	case set.KeepPaths:
		path, sent.hidesDots, err = set.Paths.Lenient(raw)
		sent.path, changed = raw, true
	}
	if err != nil {
		return sent, err
	}
	query, ok := r.head.Query()
	query, replaced := set.Paths.Query(query)
	if !changed && !replaced {
		return sent, nil
	}
	if ok {
		path = append(append(bytes.Clone(path), '?'), query...)
	}
	return sent, r.head.SetTargetBytes(path)
}

// HasRawPath reports whether the entrypoint leaves paths as they are. For built-in middlewares.
func HasRawPath(x *Exchange) bool { return x.set.RawPaths }

// restorePath replaces the normalized path, which has matched router, with the path that the client sent, and reports
// whether it did. Servers read such a path in different ways, so every reading must lead to an equivalent router.
func (r *request) restorePath(sent []byte, table *Table, router *Router, in *route.Request) bool {
	if router.Below != nil || (len(router.Middlewares) > 0 && !router.IgnoresPath) {
		return false
	}
	if !route.EveryReading(sent, func(path []byte) bool {
		in.Path = path
		other, ok := table.Match(in)
		return ok && other.Value.equivalent(router)
	}) {
		return false
	}
	return r.replacePath(sent) == nil
}

// replacePath sets the path as it is, and keeps the query.
func (r *request) replacePath(path []byte) error {
	if query, ok := r.head.Query(); ok {
		path = slices.Concat(path, []byte("?"), query)
	}
	return r.head.SetTargetBytes(path)
}

// equivalent reports whether two routers treat a request in the same way.
func (r *Router) equivalent(o *Router) bool {
	return r.Service == o.Service && r.Below == o.Below && r.Demands == o.Demands &&
		slices.Equal(r.Middlewares, o.Middlewares)
}

var dotSegment = []byte("/.") // constant

// SetPath sets the request's path to before followed by path, and keeps the query. Dot segments are resolved, as
// removing a prefix can make some: /api../x without /api. For Request hooks, which return its result.
func (x *Exchange) SetPath(before string, path []byte) Action {
	out := append(append(x.worker.scratch(), before...), path...)
	if bytes.Contains(out, dotSegment) {
		clean, _, err := x.set.Paths.Path(out)
		if err != nil {
			return rejectPath(x, err)
		}
		out = append(out[:0], clean...)
	}
	if query, ok := x.Head().Query(); ok {
		out = append(append(out, '?'), query...)
	}
	err := x.Head().SetTargetBytes(out)
	x.worker.keepScratch(out)
	if err != nil {
		x.SetDetail("long-path") // the bytes were valid, so only the length can be wrong
		x.Reject(414, accesslog.BadRequest)
		return Answered
	}
	return Next
}

// rejectPath responds with 400. For Request hooks, which return its result.
func rejectPath(x *Exchange, err error) Action {
	x.SetDetail("bad-path")
	x.SetCause(err)
	x.Reject(400, accesslog.BadRequest)
	return Answered
}
