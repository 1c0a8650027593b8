package exchange

import (
	"bytes"
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"github.com/weirlb/weir/l7/head"
)

// setForwardedHeaders removes the forwarded headers of an untrusted peer and adds the missing ones.
func (r *request) setForwardedHeaders(set *settings) {
	c, h, w := r.client, &r.head, r.worker
	peer := c.Stream.Remote().Addr().Unmap().WithZone("")
	if set.trusts(peer) {
		r.claims.read(h)
	} else {
		h.DiscardClaims()
	}
	if set.NoForwarded {
		return
	}
	w.short = peer.AppendTo(w.short[:0])
	r.setForwarded(head.XRealIP, w.short)
	if !set.KeepForwardedFor {
		r.appendForwardedFor(w.short)
	}
	r.setForwarded(head.XForwardedHost, h.Host())
	w.short = append(w.short[:0], c.Scheme()...)
	r.setForwarded(head.XForwardedProto, w.short)
	if !h.Has(head.XForwardedPort) {
		w.short = r.appendPort(w.short[:0])
		r.setForwarded(head.XForwardedPort, w.short)
	}
	w.short = append(w.short[:0], w.server.options.Hostname...)
	r.setForwarded(head.XForwardedServer, w.short)
}

// proxyClaims holds the forwarded headers of a trusted proxy as they were received.
type proxyClaims struct {
	text               []byte // X-Forwarded-Port, X-Real-Ip and X-Forwarded-For; reused with the exchange
	portEnd, realIPEnd int
}

func (c *proxyClaims) read(h *head.Head) {
	c.text = append(c.text[:0], firstElement(h.Value(head.XForwardedPort))...)
	c.portEnd = len(c.text)
	c.text = append(c.text, h.Value(head.XRealIP)...)
	c.realIPEnd = len(c.text)
	for via := range h.Values("X-Forwarded-For") {
		if len(c.text) > c.realIPEnd {
			c.text = append(c.text, ", "...)
		}
		c.text = append(c.text, via...)
	}
}

// emptied returns claims for another request, which reuse a small buffer.
func (c *proxyClaims) emptied() proxyClaims {
	if cap(c.text) > 1<<10 {
		return proxyClaims{}
	}
	return proxyClaims{text: c.text[:0]}
}

// ProxyClaims returns X-Forwarded-For and X-Real-Ip as a trusted proxy has sent them. For built-in middlewares.
func ProxyClaims(x *Exchange) (forwardedFor, realIP []byte) {
	c := &x.request.claims
	return c.text[c.realIPEnd:], c.text[c.portEnd:c.realIPEnd]
}

// AppendConnectedPort appends the port that the client has connected to, at weir or at a trusted proxy that reports it.
// Unlike X-Forwarded-Port, it does not depend on the Host header. For built-in middlewares.
func AppendConnectedPort(dst []byte, x *Exchange) []byte {
	if c := &x.request.claims; c.portEnd > 0 {
		return append(dst, c.text[:c.portEnd]...)
	}
	return strconv.AppendUint(dst, uint64(x.client.LocalAddr().Port()), 10)
}

// Trusts reports whether the entrypoint accepts forwarded headers from the address.
func (x *Exchange) Trusts(proxy netip.Addr) bool { return x.set.trusts(proxy) }

// setForwarded sets a header unless a trusted proxy has set it or the head is full.
func (r *request) setForwarded(k head.Known, value []byte) {
	if len(value) > 0 && !r.head.Has(k) {
		_ = r.head.SetKnown(k, value)
	}
}

// appendForwardedFor appends the peer to X-Forwarded-For, joined into one field.
func (r *request) appendForwardedFor(peer []byte) {
	h, w := &r.head, r.worker
	if !h.Has(head.XForwardedFor) {
		_ = h.SetKnown(head.XForwardedFor, peer)
		return
	}
	out := w.scratch()
	for via := range h.Values("X-Forwarded-For") {
		out = append(append(out, via...), ", "...)
	}
	out = append(out, peer...)
	_ = h.SetKnown(head.XForwardedFor, out)
	w.keepScratch(out)
}

// appendPort appends the port that the client requested: the port of X-Forwarded-Host, or the scheme's default.
func (r *request) appendPort(dst []byte) []byte {
	host := firstElement(r.head.Value(head.XForwardedHost))
	if i := bytes.LastIndexByte(host, ':'); i >= 0 && bytes.IndexByte(host[i:], ']') < 0 {
		if port, err := strconv.ParseUint(string(host[i+1:]), 10, 16); err == nil {
			return strconv.AppendUint(dst, port, 10)
		}
	}
	return strconv.AppendInt(dst, int64(DefaultPort(r.clientScheme())), 10)
}

// firstElement returns the first element of a list, which was added by the proxy closest to the client.
func firstElement(list []byte) []byte {
	first, _, _ := bytes.Cut(list, []byte{','})
	return head.Trim(first)
}

// ClientScheme is the scheme that the client used, according to X-Forwarded-Proto as set by weir or a trusted proxy.
// The values ws and wss count as http and https.
func (x *Exchange) ClientScheme() string { return x.request.clientScheme() }

func (r *request) clientScheme() string {
	switch v := firstElement(r.head.Value(head.XForwardedProto)); {
	case head.EqualFold(v, "https"), head.EqualFold(v, "wss"):
		return "https"
	case head.EqualFold(v, "http"), head.EqualFold(v, "ws"):
		return "http"
	}
	return r.client.Scheme()
}

// RequestedURL is the URL that the client has asked for, whatever middlewares have made of it.
func (x *Exchange) RequestedURL() string {
	target := string(x.request.head.OriginalTarget())
	if !strings.HasPrefix(target, "/") {
		return target
	}
	host := string(firstElement(x.request.head.Value(head.XForwardedHost)))
	return x.ClientScheme() + "://" + cmp.Or(host, x.request.originalHost, string(x.request.head.Host())) + target
}

// DefaultPort is the port of http or https.
func DefaultPort(scheme string) int {
	if scheme == "https" {
		return 443
	}
	return 80
}
