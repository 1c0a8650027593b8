// Package certindex finds certificates by name.
package certindex

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/multimap"
)

// nameless is the key of the certificates without names. No client can request it, because it is not in lower case.
const nameless = "NAMELESS"

// Index finds certificates by server name or address. The zero Index is empty.
type Index struct {
	byName   multimap.Index[*tls.Certificate]
	Fallback []*tls.Certificate // for unknown names and clients without SNI
}

// Update returns the index of other certificates, which must be distinct and have their Leaf set. It shares the entries
// of unchanged certificates with x. The fallback consists of the first certificate and all others with the same names,
// which may have other key types.
func (x *Index) Update(certs []*tls.Certificate) (next Index) {
	if len(certs) == 0 {
		return next
	}
	next.byName, _ = multimap.Update(x.byName, certs, keysOf)
	keys := keysOf(certs[0])
	differs := func(cert *tls.Certificate) bool { return !slices.Equal(keysOf(cert), keys) }
	next.Fallback = slices.DeleteFunc(next.appendListing(nil, keys[0]), differs)
	return next
}

func keysOf(cert *tls.Certificate) []string {
	if names := Names(cert.Leaf); len(names) > 0 {
		return names
	}
	return []string{nameless}
}

// ForName returns the certificates for a name or an address: exact matches first, then wildcards. Without a match, it
// returns the fallback, or nothing if strict is set.
func (x *Index) ForName(name string, strict bool) []*tls.Certificate {
	name = strings.ToLower(strings.TrimSuffix(strings.TrimRight(name, " "), "."))
	if strings.Contains(name, ":") {
		if addr, err := netip.ParseAddr(name); err == nil {
			name = addr.Unmap().WithZone("").String()
		}
	}
	_, parent, _ := strings.Cut(name, ".")
	candidates := x.appendListing(nil, name)
	if !strings.HasPrefix(name, "*.") {
		candidates = x.appendListing(candidates, "*."+parent)
	}
	candidates = slices.DeleteFunc(candidates, func(cert *tls.Certificate) bool {
		_, excluded := slices.BinarySearch(cert.Leaf.ExcludedDNSDomains, name) // see plan.Certificate.Load
		return excluded
	})
	if len(candidates) == 0 && !strict {
		return x.Fallback
	}
	return candidates
}

// appendListing appends the certificates that list a name. Elliptic-curve keys come first, because their handshakes
// take a fraction of the CPU time of RSA.
func (x *Index) appendListing(certs []*tls.Certificate, name string) []*tls.Certificate {
	all := append(certs, x.byName.Get(name)...)
	slices.SortStableFunc(all[len(certs):], func(a, b *tls.Certificate) int { return keyRank(a) - keyRank(b) })
	return all
}

// All returns each certificate that clients can get, ordered by expiry.
func (x *Index) All() []*tls.Certificate {
	set := make(map[*tls.Certificate]bool)
	add := func(certs []*tls.Certificate) {
		for _, cert := range certs {
			set[cert] = true
		}
	}
	add(x.Fallback)
	for name, certs := range x.byName.All {
		if name != nameless {
			add(certs)
		}
	}
	return slices.SortedFunc(maps.Keys(set), func(a, b *tls.Certificate) int {
		return cmp.Or(a.Leaf.NotAfter.Compare(b.Leaf.NotAfter), bytes.Compare(a.Leaf.Raw, b.Leaf.Raw))
	})
}

// Names returns the lower-case DNS names and the IP addresses of a certificate, sorted. The common name is
// included only if there are no DNS names.
func Names(leaf *x509.Certificate) []string {
	names := slices.Clone(leaf.DNSNames)
	if len(names) == 0 && leaf.Subject.CommonName != "" {
		names = append(names, leaf.Subject.CommonName)
	}
	for i := range names {
		names[i] = strings.ToLower(names[i])
	}
	for _, ip := range leaf.IPAddresses {
		if addr, ok := netip.AddrFromSlice(ip); ok {
			names = append(names, addr.Unmap().String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func keyRank(cert *tls.Certificate) int {
	switch cert.Leaf.PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return 0
	}
	return 1
}
