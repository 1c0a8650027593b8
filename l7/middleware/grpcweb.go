package middleware

import (
	"bytes"
	"slices"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/grpcweb"
	"github.com/weirlb/weir/l7/head"
)

// maxWebText limits the size of a base64-encoded request body, which is buffered and decoded. It allows messages of 6
// MiB; gRPC servers accept 4 MiB by default.
const maxWebText = 8 << 20

// maxInlineDecode is the longest text that is decoded on the event loop, which takes about 0.1 ms. Longer ones are
// decoded on another goroutine.
const maxInlineDecode = 64 << 10

const maxExposed = 64 // response fields listed in Access-Control-Expose-Headers

// GRPCWeb returns a middleware that translates gRPC-Web requests, which browsers can send, to gRPC, and the responses
// back. Only scripts of the given origins may call; * allows any origin, without credentials. Other requests pass
// unchanged.
func GRPCWeb(name string, origins []string) *exchange.Middleware {
	g := &grpcWeb{origins: origins, any: slices.Contains(origins, "*")}
	g.self = &exchange.Middleware{Name: name, Request: g.request, Response: g.response}
	return g.self
}

type grpcWeb struct {
	origins []string
	any     bool
	self    *exchange.Middleware
}

// grpcWebCall is stored from the request hook for the response hook.
type grpcWebCall struct {
	kind   grpcweb.Kind // format of the response
	origin []byte       // nil = a same-origin request
}

func (g *grpcWeb) request(x *exchange.Exchange) exchange.Action {
	h := x.Head()
	if preflight(h) && isWebPreflight(h) {
		x.Answer(204, func(res *head.Head) { g.answerPreflight(h, res) }, "")
		return exchange.Answered
	}
	kind := grpcweb.KindOf(h.Value(head.ContentType))
	if kind == grpcweb.None || string(h.Method()) != "POST" {
		return exchange.Next
	}
	call := grpcWebCall{kind, bytes.Clone(h.Value(head.Origin))}
	if accept, ok := h.Get("Accept"); ok {
		if k := grpcweb.KindOf(accept); k != grpcweb.None {
			call.kind = k
		}
	}
	x.SetValue(g.self, call) // first, so that CORS headers are added even if the call is rejected below
	if kind == grpcweb.Text {
		return readText(x)
	}
	return toGRPC(x)
}

// toGRPC turns the head of a gRPC-Web request into one of gRPC.
func toGRPC(x *exchange.Exchange) exchange.Action {
	h := x.Head()
	if h.SetBytes("Content-Type", grpcweb.Request(h.Value(head.ContentType))) != nil {
		x.SetDetail("long-head")
		x.Reject(431, accesslog.BadRequest)
		return exchange.Answered
	}
	h.AskTrailers()
	x.EnterWebCall()
	return exchange.Next
}

// readText buffers a base64-encoded body, decodes it and continues with the head.
func readText(x *exchange.Exchange) exchange.Action {
	action, err := x.ReadBody(maxWebText)
	switch {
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
	text := x.Body()
	if len(text) <= maxInlineDecode {
		content, err := grpcweb.Decode(text)
		return replaceText(x, content, err)
	}
	var content []byte
	var bad error
	if x.Go(func() { content, bad = grpcweb.Decode(text) }, func() {
		if replaceText(x, content, bad) == exchange.Next {
			x.Continue()
		}
	}) != nil {
		x.Reject(503, accesslog.Limit)
		return exchange.Answered
	}
	return exchange.Wait
}

// replaceText replaces the encoded body by its decoded content and continues with the head. err is the decoder's.
func replaceText(x *exchange.Exchange, content []byte, err error) exchange.Action {
	if err != nil {
		x.SetDetail("bad-base64")
		x.SetCause(err)
		x.Reject(400, accesslog.BadRequest)
		return exchange.Answered
	}
	x.ReplaceBody(content)
	return toGRPC(x)
}

func (g *grpcWeb) response(x *exchange.Exchange) {
	call, ok := x.Value(g.self).(grpcWebCall)
	if !ok {
		return
	}
	h := x.ResponseHead()
	g.addCORS(call.origin, h)
	media, ok := call.kind.Response(h.Value(head.ContentType))
	if !ok || (x.ResponseHead().Framing().HasBody() && !x.Filter(webFilter(x, call.kind))) {
		return // not gRPC, such as an HTML error page: the client evaluates the status
	}
	_ = h.SetBytes("Content-Type", media) // fails only if the head is full; the client then reports the server's type as an error
	_ = h.Delete("Trailer")               // the trailers are sent in the body
}

// webFilter returns a filter that passes gRPC frames through and appends the trailers as a last frame, in base64 if
// kind is Text.
func webFilter(x *exchange.Exchange, kind grpcweb.Kind) exchange.Filter {
	var text grpcweb.Encoder
	return func(dst, content []byte, step exchange.Step) []byte {
		if kind == grpcweb.Binary {
			dst = append(dst, content...)
			if step == exchange.End {
				dst = grpcweb.AppendTrailers(dst, x.TakeTrailers())
			}
			return dst
		}
		dst = text.Append(dst, content)
		switch step {
		case exchange.End:
			dst = text.Append(dst, grpcweb.AppendTrailers(nil, x.TakeTrailers()))
			dst = text.Flush(dst)
		case exchange.Pause:
			dst = text.Flush(dst)
		}
		return dst
	}
}

// isWebPreflight reports whether a preflight request is for a gRPC-Web call: those announce the field X-Grpc-Web.
func isWebPreflight(h *head.Head) bool {
	for value := range h.Values("Access-Control-Request-Headers") {
		for name := range head.List(value) {
			if head.EqualFold(name, "x-grpc-web") {
				return true
			}
		}
	}
	return false
}

func (g *grpcWeb) answerPreflight(req, res *head.Head) {
	_ = res.Set("Vary", "Origin, Access-Control-Request-Headers") // these cannot fail: the values are valid and the head is almost empty
	if !g.allowOrigin(req.Value(head.Origin), res) {
		return
	}
	fields, _ := req.Get("Access-Control-Request-Headers")
	_ = res.Set("Access-Control-Allow-Methods", "POST")
	_ = res.SetBytes("Access-Control-Allow-Headers", fields)
	_ = res.Set("Access-Control-Max-Age", "600")
}

// allowOrigin adds the CORS fields that let scripts of an origin read the response (Fetch standard, section 3.3) and
// reports whether the origin is allowed. Credentials are only allowed for origins that are listed explicitly.
func (g *grpcWeb) allowOrigin(origin []byte, res *head.Head) bool {
	switch {
	case len(origin) == 0:
		return false
	case string(origin) != "*" && containsOrigin(g.origins, origin):
		_ = res.SetBytes("Access-Control-Allow-Origin", origin)
		_ = res.Set("Access-Control-Allow-Credentials", "true")
	case g.any:
		_ = res.Set("Access-Control-Allow-Origin", "*")
		_ = res.Delete("Access-Control-Allow-Credentials")
	default:
		return false
	}
	return true
}

func containsOrigin(list []string, origin []byte) bool {
	return slices.ContainsFunc(list, func(o string) bool { return o == string(origin) })
}

// addCORS adds the CORS fields of an actual response and exposes the server's own fields. Fields that weir knows are
// left out: browsers hide them or expose them anyway.
func (g *grpcWeb) addCORS(origin []byte, res *head.Head) {
	if g.allowOrigin(origin, res) {
		_ = res.SetBytes("Access-Control-Expose-Headers", exposedFields(res))
	}
	varyBy(res, "Origin")
}

// exposedFields returns the names of the server's own fields, and those of the gRPC status, which may be in the head.
func exposedFields(res *head.Head) []byte {
	out, n := []byte("grpc-status, grpc-message"), 0
	for name := range res.All() {
		if n == maxExposed {
			break
		}
		if head.Lookup(name) != head.Other || head.HasPrefixFold(name, "access-control-") || head.EqualFold(name, "grpc-status") || head.EqualFold(name, "grpc-message") {
			continue
		}
		out = append(append(out, ", "...), name...)
		n++
	}
	return out
}
