package middleware

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// RewriteBodyOptions configure a rewriteBody middleware.
type RewriteBodyOptions struct {
	Rewrites         []Rewrite
	Methods          []string // empty means all
	ContentTypes     []string // media types; empty means all
	MaxBody          int      // larger bodies pass unchanged
	KeepLastModified bool
}

// RewriteBody returns a middleware that rewrites response bodies. It is a net/http middleware, because matching a large
// body would delay an event loop.
func RewriteBody(name string, o RewriteBodyOptions) *exchange.Middleware {
	wrapped := exchange.Wrap(name, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		b := &bodyRewriter{ResponseWriter: w, options: &o, request: r}
		exchange.NextHandler().ServeHTTP(b, r)
		b.finish()
	}))
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		if len(o.Methods) > 0 && !head.ContainsFold(o.Methods, x.Head().Method()) {
			return exchange.Next
		}
		return wrapped.Request(x)
	}}
}

// bodyRewriter buffers a response if it is to be rewritten.
type bodyRewriter struct {
	http.ResponseWriter
	options *RewriteBodyOptions
	request *http.Request
	status  int // of the buffered response; zero if the response passes unchanged
	length  int // Content-Length, or zero
	body    []byte
}

func (b *bodyRewriter) WriteHeader(status int) {
	h, types := b.Header(), b.options.ContentTypes
	media := head.MediaType([]byte(h.Get("Content-Type")))
	length, _ := strconv.Atoi(h.Get("Content-Length"))
	switch coding := h.Get("Content-Encoding"); {
	case slices.Contains([]int{101, 204, 206, 304}, status), length > b.options.MaxBody,
		coding != "" && coding != "identity", len(types) > 0 && !head.ContainsFold(types, media),
		exchange.IsStreamType(media), strings.EqualFold(h.Get("X-Accel-Buffering"), "no"):
		b.ResponseWriter.WriteHeader(status)
	default:
		b.status, b.length = status, length
	}
}

func (b *bodyRewriter) Write(p []byte) (int, error) {
	if b.status == 0 {
		return b.ResponseWriter.Write(p)
	}
	if len(p) > cap(b.body)-len(b.body) { // append grows in small steps, which leaves much garbage
		size := max(b.length, min(2*len(b.body), b.options.MaxBody)+len(p))
		if !exchange.ChargeMemory(b.request, 2*(size-cap(b.body))) { // for the original and the result
			return 0, exchange.ErrBusy
		}
		b.body = append(make([]byte, 0, size), b.body...)
	}
	if b.body = append(b.body, p...); len(b.body) > b.options.MaxBody {
		return len(p), b.release()
	}
	return len(p), nil
}

// Flush implements http.Flusher.
func (b *bodyRewriter) Flush() {
	if b.status == 0 {
		_ = http.NewResponseController(b.ResponseWriter).Flush() // the next Write reports errors
	}
}

// release sends what is buffered.
func (b *bodyRewriter) release() error {
	b.ResponseWriter.WriteHeader(b.status)
	_, err := b.ResponseWriter.Write(b.body)
	b.status, b.body = 0, nil
	return err
}

func (b *bodyRewriter) finish() {
	if b.status == 0 {
		return
	}
	for _, r := range b.options.Rewrites {
		if b.body = r.replaceWithin(b.body, 2*b.options.MaxBody); b.body == nil {
			exchange.Fail(b.request, 500, errors.New("the rewritten body is too large; raise maxBodyBytes"))
			return
		}
	}
	h := b.Header()
	if h.Del("Content-Length"); b.request.Method != http.MethodHead {
		h.Set("Content-Length", strconv.Itoa(len(b.body)))
	}
	if tag := h.Get("Etag"); strings.HasPrefix(tag, `"`) {
		h.Set("Etag", "W/"+tag)
	}
	if h.Del("Accept-Ranges"); !b.options.KeepLastModified {
		h.Del("Last-Modified")
	}
	_ = b.release() // the client has left
}

// replaceWithin is like ReplaceAll, but returns nil if the result or the list of matches would exceed limit bytes.
func (r Rewrite) replaceWithin(text []byte, limit int) []byte {
	maxMatches := max(limit/(16*r.Pattern.NumSubexp()+40), 1024)
	matches := r.Pattern.FindAllSubmatchIndex(text, maxMatches+1)
	out, done, groups := make([]byte, 0, len(text)), 0, strings.Count(string(r.Replacement), "$")
	for _, m := range matches {
		// A group is at most as long as the match. Usual replacements have a few groups that do not overlap.
		if len(matches) > maxMatches || len(out) > limit || groups*(m[1]-m[0]) > 4*limit {
			return nil
		}
		out, done = r.Pattern.Expand(append(out, text[done:m[0]]...), r.Replacement, text, m), m[1]
	}
	if len(out)+len(text)-done > limit {
		return nil
	}
	return append(out, text[done:]...)
}
