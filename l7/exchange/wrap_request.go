package exchange

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// maxHandlerBody is how much of a request body a handler can read or supply. Untouched bodies are streamed.
const maxHandlerBody = 16 << 20

// originalRequest is the request as the handler received it, so that only its changes are applied.
type originalRequest struct {
	method, host, target string
	header               http.Header
	body                 io.ReadCloser
	peer                 string // the address that was removed from the end of X-Forwarded-For, if any
}

// newRequest returns a copy of the request for the handler.
func (c *handlerCall) newRequest() (*http.Request, error) {
	x, h := c.x, c.x.Head()
	target := string(h.Target())
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, head.ErrTarget // err quotes the query
	}
	h.DropNominated() // or a client could remove a header that the handler sets, by sending the same value
	r := &http.Request{
		Method: string(h.Method()), URL: u, RequestURI: target, Host: string(h.Host()), Header: headerOf(h),
		RemoteAddr: x.Client().String(), Proto: h.Version().String(), Body: http.NoBody,
	}
	r.ProtoMajor, r.ProtoMinor, _ = http.ParseHTTPVersion(r.Proto)
	if state, ok := x.TLS(); ok {
		r.TLS = &state
	}
	if f := h.Framing(); f.HasBody() {
		r.Body, r.ContentLength = &handlerBody{call: c}, f.Length
		if f.Kind != head.Length {
			r.ContentLength = -1
		}
	}
	peer := cutPeer(r.Header, x.Client().Addr().Unmap().WithZone("").String())
	c.original = originalRequest{r.Method, r.Host, u.RequestURI(), r.Header.Clone(), r.Body, peer}
	return r.WithContext(c.ctx), nil
}

// cutPeer removes the peer from the end of X-Forwarded-For, because net/http proxies add it after their middlewares. It
// returns the peer, or "" if it was not there.
func cutPeer(h http.Header, peer string) string {
	const name = "X-Forwarded-For"
	if h.Get(name) == peer {
		h.Del(name)
	} else if rest, ok := strings.CutSuffix(h.Get(name), ", "+peer); ok {
		h.Set(name, rest)
	} else {
		return ""
	}
	return peer
}

func headerOf(h *head.Head) http.Header {
	header := make(http.Header)
	for name, value := range h.All() {
		if k := head.Lookup(name); k != head.Host && k != head.TransferEncoding {
			header.Add(string(name), string(value))
		}
	}
	return header
}

// applyHeader applies the difference between two versions of the headers. It skips the framing and hop-by-hop headers.
func applyHeader(h *head.Head, before, after http.Header) error {
	for name, values := range before {
		if !slices.Equal(values, after[name]) {
			_ = h.Delete(name) // fails only for protected headers
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if slices.Equal(before[name], after[name]) || strings.HasPrefix(name, http.TrailerPrefix) {
			continue
		}
		for _, value := range after[name] {
			if err := h.Add(name, strings.TrimSpace(value)); err != nil && err != head.ErrProtected {
				return fmt.Errorf("header %.64q: %w", name, err)
			}
		}
	}
	return nil
}

// apply applies the handler's changes to the request head.
func (o *originalRequest) apply(h *head.Head, r *http.Request) error {
	err := applyHeader(h, o.header, r.Header)
	if via := r.Header["X-Forwarded-For"]; o.peer != "" && !slices.Equal(via, o.header["X-Forwarded-For"]) {
		err = errors.Join(err, h.Set("X-Forwarded-For", strings.Join(append(slices.Clip(via), o.peer), ", ")))
	}
	if r.Method != o.method {
		if r.Method == "HEAD" || o.method == "HEAD" { // the client and the server would disagree about the framing
			return errors.New("a middleware cannot change the method to or from HEAD")
		}
		err = errors.Join(err, h.SetMethod(r.Method))
	}
	if r.Host != o.host && r.Host != "" {
		err = errors.Join(err, h.SetHost(r.Host))
	}
	if target := r.URL.RequestURI(); target != o.target {
		err = errors.Join(err, h.SetTarget("/"+strings.TrimPrefix(target, "/")))
	}
	return err
}

// replacement reads the body with which the handler has replaced the original one.
func (o *originalRequest) replacement(body io.Reader) (content []byte, err error) {
	if body != nil {
		if content, err = io.ReadAll(http.MaxBytesReader(nil, io.NopCloser(body), maxHandlerBody)); err != nil {
			return nil, err
		}
	}
	_, err = io.Copy(io.Discard, o.body)
	return content, err
}

var errForwardedTwice = errors.New("the middleware called the next handler twice, or after it had responded")

// forward continues the exchange with the handler's version of the request. It returns the response, or nil if the
// call has ended.
func (c *handlerCall) forward(r *http.Request) (in *incomingResponse) {
	var content []byte
	var err error
	replaced := r.Body != c.original.body
	if replaced {
		content, err = c.original.replacement(r.Body)
	}
	if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
		c.fail(413, accesslog.BodyTooLarge, err)
		return nil
	} else if err != nil {
		c.fail(400, accesslog.BadRequest, err)
		return nil
	}
	sent := false
	_ = c.await(func(x *Exchange) bool { // in stays nil if this fails
		if !sent && !x.request.buffering {
			sent, err = true, c.resume(r, content, replaced)
		}
		in = c.incoming
		return in != nil || err != nil
	})
	if err != nil {
		c.fail(500, accesslog.Internal, err)
		return nil
	}
	return in
}

// resume runs the remaining middlewares and the service.
func (c *handlerCall) resume(r *http.Request, content []byte, replaced bool) error {
	x := c.x
	if c.state != callDeciding || x.phase != routing {
		return errForwardedTwice
	}
	if err := c.original.apply(x.Head(), r); err != nil {
		return err
	}
	if replaced && (len(content) > 0 || x.Head().Framing().HasBody()) {
		x.ReplaceBody(content)
	}
	c.state, x.chain.suspended = callForwarded, false
	x.client.Progress()
	// A changed path may have new dot segments.
	if r.URL.RequestURI() == c.original.target || x.SetPath("", x.Head().Path()) == Next {
		x.run()
	}
	return nil
}

// handlerBody is the request body for a handler. What the handler reads stays buffered for the server.
type handlerBody struct {
	call     *handlerCall
	content  []byte // received so far
	offset   int
	complete bool
}

func (b *handlerBody) Close() error { return nil }

func (b *handlerBody) Read(p []byte) (int, error) {
	for b.offset == len(b.content) {
		if b.complete {
			return 0, io.EOF
		}
		if err := b.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, b.content[b.offset:])
	b.offset += n
	return n, nil
}

// fill doubles the buffered part of the body. If that exceeds a limit, it fails the request, so that a handler that
// ignores the error cannot forward what it has not inspected.
func (b *handlerBody) fill() error {
	var err error
	started := false
	ended := b.call.await(func(x *Exchange) bool {
		switch size := len(x.request.replay.sent); {
		case b.call.state != callDeciding:
			err = http.ErrBodyReadAfterClose
		case started || x.request.inMemory():
		case size > maxHandlerBody:
			x.Reject(413, accesslog.BodyTooLarge)
		case x.worker.bufferedBytes > maxKept, size > bodyRead && x.worker.shortOfMemory():
			x.SetCause(errFullLoop)
			x.Reject(503, accesslog.Limit)
		default:
			started = true
			x.startBuffering(int64(min(2*size+1, maxHandlerBody)))
		}
		if b.call.state != callDeciding {
			return true
		}
		if !x.request.buffering {
			b.content, b.complete = x.Body(), x.request.inMemory()
		}
		return !x.request.buffering
	})
	return errors.Join(err, ended)
}
