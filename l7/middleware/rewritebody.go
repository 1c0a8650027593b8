package middleware

import (
	"bytes"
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
	charged int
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
		if !b.reserve(2 * size) { // for the original and the result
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
		if err := b.replace(r); err != nil {
			exchange.Fail(b.request, 500, err)
			return
		}
	}
	h := b.Header()
	h.Del("Content-Length")
	if b.request.Method != http.MethodHead {
		h.Set("Content-Length", strconv.Itoa(len(b.body)))
	}
	if tag := h.Get("Etag"); strings.HasPrefix(tag, `"`) {
		h.Set("Etag", "W/"+tag)
	}
	h.Del("Accept-Ranges")
	if !b.options.KeepLastModified {
		h.Del("Last-Modified")
	}
	_ = b.release() // the client has left
}

// reserve raises the bytes that are charged for the response to at least total, and reports whether there was room.
func (b *bodyRewriter) reserve(total int) bool {
	if total <= b.charged {
		return true
	}
	more := max(total-b.charged, b.charged/8)
	if !exchange.ChargeMemory(b.request, more) {
		return false
	}
	b.charged += more
	return true
}

var errRewriteTooLarge = errors.New("the rewritten body is too large; raise maxBodyBytes")

// replace is like ReplaceAll, but charges for the result before it exists, and limits its size.
func (b *bodyRewriter) replace(r Rewrite) (err error) {
	limit, groups := 2*b.options.MaxBody, bytes.Count(r.Replacement, []byte("$"))
	size := len(b.body) // an upper bound, because a group is at most as long as its match
	result := r.Pattern.ReplaceAllFunc(b.body, func(match []byte) []byte {
		size += len(r.Replacement) + (groups-1)*len(match)
		switch {
		case err != nil:
		case size > 4*limit: // usual replacements have a few groups that do not overlap
			err = errRewriteTooLarge
		case !b.reserve(len(b.body) + size):
			err = exchange.ErrBusy
		case groups == 0:
			return r.Replacement
		}
		return nil
	})
	if err != nil {
		return err
	}
	if groups > 0 { // ReplaceAllFunc does not know the groups
		result = r.Pattern.ReplaceAll(b.body, r.Replacement)
	}
	if len(result) > limit {
		return errRewriteTooLarge
	}
	b.body = result
	return nil
}
