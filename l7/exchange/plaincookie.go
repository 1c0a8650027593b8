package exchange

import (
	"bytes"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/upstream"
)

// PlainCookie gives the sticky cookie of a LoadBalancer fixed values instead of signed IDs.
type PlainCookie struct {
	Values   map[string]string // by the name of the backend
	Indirect bool              // hide the cookie from backends
	Prefix   bool              // put the value and a tilde before the application's cookie
	Private  bool              // add Cache-Control: private with an inserted cookie
}

// findPlain returns the first usable backend that the request's cookie names, or nil.
func (t *Sticky) findPlain(x *Exchange, pool *upstream.Pool) *upstream.Backend {
	const maxCookies = 8 // bounds the searches for one request
	searches := 0
	for line := range x.request.head.Values("Cookie") {
		for pair := range bytes.SplitSeq(line, []byte(";")) {
			value, ok := t.valueOf(pair)
			if ok && t.plain.Prefix {
				value, _, _ = bytes.Cut(value, []byte("~"))
			}
			if !ok || len(value) == 0 || searches == maxCookies {
				continue
			}
			searches++
			for _, b := range pool.Backends() {
				if t.plain.Values[b.Endpoint().Name] == string(value) && keeps(b) {
					return b
				}
			}
		}
	}
	return nil
}

// valueOf returns the text after the equals sign, and reports whether the cookie has the sticky cookie's name.
func (t *Sticky) valueOf(cookie []byte) ([]byte, bool) {
	name, value, ok := bytes.Cut(cookie, []byte("="))
	return head.Trim(value), ok && string(head.Trim(name)) == t.name
}

// hide removes an indirect cookie or a prefix from the request, unless its head is full. t may be nil.
func (t *Sticky) hide(x *Exchange) {
	if t == nil || t.plain == nil || x.attempt.cookieHidden || (!t.plain.Indirect && !t.plain.Prefix) {
		return
	}
	x.attempt.cookieHidden = true
	_ = x.request.head.Rewrite("Cookie", func(line []byte) []byte {
		out := x.worker.scratch()
		for pair := range bytes.SplitSeq(line, []byte(";")) {
			value, ok := t.valueOf(pair)
			if ok && t.plain.Indirect {
				continue
			}
			if _, rest, prefixed := bytes.Cut(value, []byte("~")); ok && prefixed {
				out = append(out, pair[:bytes.IndexByte(pair, '=')+1]...)
				pair = rest
			}
			out = append(append(out, pair...), ';')
		}
		x.worker.keepScratch(out)
		return head.Trim(bytes.TrimSuffix(out, []byte(";")))
	})
}

// setPlain puts the backend's value into the response, unless its head is full.
func (t *Sticky) setPlain(x *Exchange) {
	h, a := &x.response.head, &x.attempt
	own := t.plain.Values[a.Backend.Endpoint().Name]
	_ = h.Rewrite("Set-Cookie", func(line []byte) []byte {
		rest, ok := t.valueOf(line)
		if !ok || (t.plain.Prefix && own == "") {
			return line
		}
		if !t.plain.Prefix {
			return nil
		}
		out := append(t.begin(x), own...)
		out = append(append(out, '~'), rest...)
		x.worker.keepScratch(out)
		return out
	})
	if t.plain.Prefix || a.Backend == a.session {
		return
	}
	out := append(t.begin(x), own...)
	if own == "" {
		out = append(out, "; Expires=Thu, 01 Jan 1970 00:00:01 GMT"...)
	}
	t.finish(x, out)
	if t.plain.Private {
		_ = h.Add("Cache-Control", "private")
	}
}
