package exchange

import (
	"bytes"
	"crypto/tls"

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
}

// Table routes the requests of an entrypoint.
type Table = route.Table[*Router]

// fields implements route.Headers.
type fields struct{ head *head.Head }

// Any implements route.Headers.
func (f *fields) Any(name string, match func(value []byte) bool) bool {
	for value := range f.head.Values(name) {
		if match(value) {
			return true
		}
	}
	return false
}

// normalize normalizes the path and the query, for both routing and forwarding.
func (r *request) normalize(paths *route.Normalizer) error {
	raw := r.head.Path()
	if len(raw) == 1 && raw[0] == '*' {
		return nil
	}
	path, changed, err := paths.Path(raw)
	if err != nil {
		return err
	}
	query, ok := r.head.Query()
	query, replaced := paths.Query(query)
	if !changed && !replaced {
		return nil
	}
	if ok {
		path = append(append(bytes.Clone(path), '?'), query...)
	}
	return r.head.SetTargetBytes(path)
}

// keepPath restores the path that the client sent. A server may normalize it, so both forms must reach the same
// service, through routers that do not restrict access.
func (r *request) keepPath(set *settings, router *Router, in *route.Request) {
	sent, _, _ := bytes.Cut(r.head.OriginalTarget(), []byte("?"))
	if !router.open() || bytes.Equal(sent, in.Path) {
		return
	}
	path, ok := set.Paths.AsSent(sent)
	if !ok {
		return
	}
	in.Path = path
	other, ok := set.Table.Match(in)
	if !ok || !other.Value.open() || other.Value.Service != router.Service {
		return
	}
	if query, ok := r.head.Query(); ok {
		path = append(append(path, '?'), query...)
	}
	_ = r.head.SetTargetBytes(path) // if it is too long, the normalized path stays
}

// open reports whether the router forwards every request that it matches.
func (r *Router) open() bool { return len(r.Middlewares) == 0 && r.Below == nil && r.Demands == nil }

var dotSegment = []byte("/.") // constant

// SetPath sets the request's path to before followed by path, and keeps the query. Dot segments are resolved, as
// removing a prefix can make some: /api../x without /api. For Request hooks, which return its result.
func (x *Exchange) SetPath(before string, path []byte) Action {
	out := append(append(x.worker.scratch(), before...), path...)
	if bytes.Contains(out, dotSegment) {
		clean, _, err := x.set.Paths.Path(out)
		if err != nil {
			x.SetDetail("bad-path")
			x.SetCause(err)
			x.Reject(400, accesslog.BadRequest)
			return Answered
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
