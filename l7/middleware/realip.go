package middleware

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// cloudflareNetworks are published at https://www.cloudflare.com/ips/.
const cloudflareNetworks = `103.21.244.0/22 103.22.200.0/22 103.31.4.0/22 104.16.0.0/13 104.24.0.0/14 108.162.192.0/18
	131.0.72.0/22 141.101.64.0/18 162.158.0.0/15 172.64.0.0/13 173.245.48.0/20 188.114.96.0/20 190.93.240.0/20
	197.234.240.0/22 198.41.128.0/17 2400:cb00::/32 2405:8100::/32 2405:b500::/32 2606:4700::/32 2803:f800::/32
	2a06:98c0::/29 2c0f:f248::/32`

// RealIPOptions configure a realIP middleware.
type RealIPOptions struct {
	Header           string         // has the client's address if the peer is trusted; may be empty
	Trusted          []netip.Prefix // proxies
	TrustCloudflare  bool           // adds Cloudflare's networks to Trusted
	CloudflareScheme bool           // take X-Forwarded-Proto from a trusted peer's CF-Visitor
}

// RealIP returns a middleware that sets X-Real-Ip to the address of the client behind trusted proxies.
func RealIP(name string, o RealIPOptions) *exchange.Middleware {
	networks := slices.Clone(o.Trusted)
	if o.TrustCloudflare {
		for network := range strings.FieldsSeq(cloudflareNetworks) {
			networks = append(networks, netip.MustParsePrefix(network))
		}
	}
	trusted := ipset.New(networks)
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		var err error
		h, peer := x.Head(), peerOf(x)
		if client := headerAddr(h, o.Header); client.IsValid() && trusted.Contains(peer) {
			err = o.setClient(x, client)
		} else if client = forwardedClient(x, trusted.Contains); client.IsValid() {
			err = h.SetKnown(head.XRealIP, client.AppendTo(x.Scratch()))
		}
		if o.Header != "" && head.Lookup(o.Header) == head.Other && !trusted.Contains(peer) && !x.Trusts(peer) {
			_ = h.Delete(o.Header) // it is not protected
		}
		return nextUnlessFull(x, err)
	}}
}

func (o *RealIPOptions) setClient(x *exchange.Exchange, client netip.Addr) error {
	h, text := x.Head(), client.AppendTo(x.Scratch())
	err := errors.Join(h.SetKnown(head.XRealIP, text),
		h.SetKnown(head.XForwardedFor, peerOf(x).AppendTo(append(text, ", "...))))
	switch visitor, _ := h.Get("CF-Visitor"); {
	case err != nil || !o.CloudflareScheme:
	case bytes.Contains(visitor, []byte(`"https"`)):
		err = h.Set("X-Forwarded-Proto", "https")
	case bytes.Contains(visitor, []byte(`"http"`)):
		err = h.Set("X-Forwarded-Proto", "http")
	}
	return err
}

// nextUnlessFull rejects a request whose headers could not be edited, because the server would get the client's values.
func nextUnlessFull(x *exchange.Exchange, err error) exchange.Action {
	if err == nil {
		return exchange.Next
	}
	x.SetDetail("long-head")
	x.SetCause(err)
	x.Reject(431, accesslog.BadRequest)
	return exchange.Answered
}

func peerOf(x *exchange.Exchange) netip.Addr { return x.Client().Addr().Unmap().WithZone("") }

// headerAddr returns the last address in a header, or an invalid address. name may be empty.
func headerAddr(h *head.Head, name string) (addr netip.Addr) {
	if name != "" {
		for value := range h.Values(name) {
			addr = parseForwardedAddr(head.Trim(value[bytes.LastIndexByte(value, ',')+1:]))
		}
	}
	return addr
}

// forwardedClient returns the last address in X-Forwarded-For that is not a proxy, or else the first. The peer need not
// be a proxy: the header has other addresses only if the entrypoint or an earlier middleware trusts the peer. The
// result is invalid if the address is malformed.
func forwardedClient(x *exchange.Exchange, isProxy func(netip.Addr) bool) netip.Addr {
	peer, first := peerOf(x), true
	addr := peer
	for via := range forwardedFor(x.Head()) {
		if addr = parseForwardedAddr(via); !addr.IsValid() || (!isProxy(addr) && (!first || addr != peer)) {
			break
		}
		first = false
	}
	return addr
}
