package http2

import (
	"bytes"

	"golang.org/x/net/http2/hpack"

	"github.com/weirlb/weir/l7/head"
)

// request encodes the head of a request. It always adds te: trailers.
func (e *encoder) request(h *head.Head, scheme string) {
	e.begin()
	e.pseudo(":method", h.Method(), true)
	_ = e.hpack.WriteField(hpack.HeaderField{Name: ":scheme", Value: scheme}) // encoder.Write never fails
	if host := h.Host(); len(host) > 0 {
		e.pseudo(":authority", host, true)
	}
	path := h.Target()
	e.pseudo(":path", path, len(path) <= internedBytes && bytes.IndexByte(path, '?') < 0)
	for name, value := range h.All() {
		switch k := head.Lookup(name); {
		case isConnectionField(k), k == head.Host:
		case k == head.Cookie, isPerRequest(name):
			e.neverIndexed(name, value)
		default:
			e.field(name, value)
		}
	}
	_ = e.hpack.WriteField(hpack.HeaderField{Name: "te", Value: "trailers"})
}

// pseudo encodes a pseudo-header. index says whether it is likely to recur and is added to the HPACK table.
func (e *encoder) pseudo(name string, value []byte, index bool) {
	f := hpack.HeaderField{Name: name}
	f.Sensitive = !index
	if index {
		f.Value = e.cache.intern(value)
	} else {
		f.Value = toString(value) // the encoder does not keep it
	}
	_ = e.hpack.WriteField(f)
}

// neverIndexed encodes a field that is not added to the HPACK table, because it is secret or unlikely to recur.
func (e *encoder) neverIndexed(name, value []byte) {
	e.setLower(name)
	_ = e.hpack.WriteField(hpack.HeaderField{Name: toString(e.lower), Value: toString(value), Sensitive: true})
}

// isPerRequest reports whether a request field concerns one client or one request. The connection is shared by many
// clients, so such fields rarely recur. isNeverIndexed knows further ones.
func isPerRequest(name []byte) bool {
	switch len(name) {
	case len("Range"), len("Referer"), len("X-Real-Ip"), len("Grpc-Timeout"), len("If-None-Match"), len("X-Forwarded-For"), len("If-Modified-Since"):
	default:
		return false
	}
	for _, n := range [...]string{"range", "referer", "x-real-ip", "grpc-timeout", "if-none-match", "x-forwarded-for", "if-modified-since"} {
		if head.EqualFold(name, n) {
			return true
		}
	}
	return false
}
