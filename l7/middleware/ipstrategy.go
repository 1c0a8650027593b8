package middleware

import (
	"bytes"
	"net/netip"
	"unsafe"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// IPStrategy selects the client's address. The zero value selects the peer address of the connection, or the source
// address in its PROXY header.
type IPStrategy struct {
	Depth      int            // position in X-Forwarded-For, counted from the end; 0 = use Excluded
	Excluded   []netip.Prefix // take the last address in X-Forwarded-For that is in none of these; none = the peer address
	IPv6Subnet int            // prefix length to which IPv6 addresses are masked; 0 = 64 in a SourceCriterion, else no mask

	// TrustedProxies selects the last address in X-Forwarded-For that the entrypoint does not trust, or the peer address
	// if the peer is not trusted. It overrides Depth and Excluded.
	TrustedProxies bool
}

// addressFinder is an IPStrategy prepared for use.
type addressFinder struct {
	depth    int
	excluded ipset.Set // nil = none
	bits     int
	proxies  bool // see IPStrategy.TrustedProxies
}

func newAddressFinder(s IPStrategy) addressFinder {
	a := addressFinder{depth: s.Depth, bits: s.IPv6Subnet, proxies: s.TrustedProxies}
	if len(s.Excluded) > 0 && s.Depth == 0 {
		a.excluded = ipset.New(s.Excluded)
	}
	return a
}

// client returns the client's address, or an invalid one if the strategy finds none.
func (a *addressFinder) client(x *exchange.Exchange) netip.Addr {
	if a.proxies {
		return a.mask(behindProxies(x.Head(), x.Client().Addr(), x.Trusts))
	}
	return a.find(x.Head(), x.Client().Addr())
}

// behindProxies follows X-Forwarded-For from the peer towards the client, as long as the hops are trusted. The result is
// invalid if a trusted proxy has written a malformed address.
func behindProxies(h *head.Head, peer netip.Addr, trusts func(netip.Addr) bool) netip.Addr {
	addr := peer.Unmap().WithZone("")
	for via := range forwardedFor(h) {
		if !trusts(addr) {
			break
		}
		addr = parseForwardedAddr(via)
	}
	return addr
}

// find returns the client's address, or an invalid one if X-Forwarded-For lacks it. peer is the peer address of the
// connection. Counting from the end skips whatever the client itself wrote into the field.
func (a *addressFinder) find(h *head.Head, peer netip.Addr) netip.Addr {
	peer = peer.Unmap().WithZone("")
	if a.depth == 0 && a.excluded == nil {
		return a.mask(peer)
	}
	n, first := 0, true
	for via := range forwardedFor(h) {
		addr := parseForwardedAddr(via)
		if first && addr == peer { // added by weir itself
			first = false
			continue
		}
		first = false
		if n++; n == a.depth || (a.depth == 0 && (!addr.IsValid() || !a.excluded.Contains(addr))) {
			return a.mask(addr)
		}
	}
	return netip.Addr{}
}

// mask masks an IPv6 address to the configured prefix length.
func (a *addressFinder) mask(addr netip.Addr) netip.Addr {
	if a.bits == 0 || !addr.Is6() {
		return addr
	}
	p, _ := addr.Prefix(a.bits) // cannot fail: the configuration check has validated the length
	return p.Addr()
}

// forwardedFor yields the non-empty elements of X-Forwarded-For from last to first.
func forwardedFor(h *head.Head) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		if !h.Has(head.XForwardedFor) {
			return
		}
		list := h.Value(head.XForwardedFor)
		if h.Repeated(head.XForwardedFor) {
			var all []byte
			for v := range h.Values("X-Forwarded-For") {
				all = append(append(all, v...), ',')
			}
			list = all
		}
		for len(list) > 0 {
			i := bytes.LastIndexByte(list, ',')
			via := head.Trim(list[i+1:])
			list = list[:max(i, 0)]
			if len(via) > 0 && !yield(via) {
				return
			}
		}
	}
}

// parseForwardedAddr parses an element of X-Forwarded-For, with or without a port. It returns an invalid address if it
// is malformed.
func parseForwardedAddr(b []byte) netip.Addr {
	const longest = len("[ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255]:65535")
	if len(b) > longest {
		return netip.Addr{}
	}
	s := unsafe.String(unsafe.SliceData(b), len(b)) // a copy would escape to the heap; the result keeps no part of s
	addr, err := netip.ParseAddr(s)
	if err != nil {
		port, err := netip.ParseAddrPort(s)
		if err != nil {
			return netip.Addr{}
		}
		addr = port.Addr()
	}
	return addr.Unmap().WithZone("")
}
