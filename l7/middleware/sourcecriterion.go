package middleware

import (
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l7/exchange"
)

// SourceCriterion identifies clients for rate and concurrency limits: by Host, by the value of a header field, or by
// address.
type SourceCriterion struct {
	Host   bool
	Header string
	IP     IPStrategy

	PerRouter bool // count a client separately for each router
}

// source is a SourceCriterion prepared for use.
type source struct {
	SourceCriterion
	addresses addressFinder
}

func newSource(c SourceCriterion) *source { return &source{c, newAddressFinder(c.IP)} }

// defaultSubnet is the prefix length that one IPv6 customer usually gets.
const defaultSubnet = 64

// key returns the client's key in a limit's table. If X-Forwarded-For lacks the address, the peer address is used.
func (s *source) key(x *exchange.Exchange, hash func([]byte) limit.Key) limit.Key {
	switch {
	case s.Host:
		return hash(lower(x, x.Head().Host()))
	case s.Header != "":
		v, _ := x.Head().Get(s.Header)
		return hash(v)
	}
	addr := s.addresses.client(x)
	if !addr.IsValid() {
		addr = x.Client().Addr().Unmap().WithZone("")
	}
	n := 16
	ip := addr.As16()
	if s.addresses.bits == 0 && addr.Is6() {
		n = defaultSubnet / 8
	}
	return hash(append(x.Scratch(), ip[:n]...))
}

// lower returns b in lower case. The result is valid until the next call of Scratch.
func lower(x *exchange.Exchange, b []byte) []byte {
	b = append(x.Scratch(), b...)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return b
}
