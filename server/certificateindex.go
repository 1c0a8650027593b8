package server

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"
)

// certificates finds a certificate by server name, or by destination address if the client sends no name. It is immutable.
type certificates struct {
	exact     map[string][]*tls.Certificate // by lower-case name or address; the preferred one first
	wildcards map[string][]*tls.Certificate // by the name without its first label
	fallback  []*tls.Certificate            // for unknown names and clients without SNI
	missing   func(name string)             // is called for unknown names, on loops; nil = nobody wants to know
}

// newCertificates indexes certificates by their names; Leaf must be set. The fallback is the first certificate, with all others
// that have the same names, such as one with another type of key.
func newCertificates(certs []*tls.Certificate) *certificates {
	s := &certificates{exact: make(map[string][]*tls.Certificate), wildcards: make(map[string][]*tls.Certificate)}
	for _, cert := range certs {
		for _, name := range certificateNames(cert.Leaf) {
			if parent, ok := strings.CutPrefix(name, "*."); ok {
				s.wildcards[parent] = append(s.wildcards[parent], cert)
			} else {
				s.exact[name] = append(s.exact[name], cert)
			}
		}
		if slices.Equal(certificateNames(certs[0].Leaf), certificateNames(cert.Leaf)) {
			s.fallback = append(s.fallback, cert)
		}
	}
	for _, index := range []map[string][]*tls.Certificate{s.exact, s.wildcards} {
		for name := range index {
			preferElliptic(index[name])
		}
	}
	preferElliptic(s.fallback)
	return s
}

// certificateNames returns the DNS names in lower case and the IP addresses of a certificate, sorted. The common name counts only
// if there are no DNS names.
func certificateNames(leaf *x509.Certificate) []string {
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

// preferElliptic moves certificates with an elliptic-curve key to the front, because their handshakes take a fraction of the CPU
// time of RSA.
func preferElliptic(certs []*tls.Certificate) {
	slices.SortStableFunc(certs, func(a, b *tls.Certificate) int { return keyRank(a) - keyRank(b) })
}

func keyRank(cert *tls.Certificate) int {
	switch cert.Leaf.PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return 0
	}
	return 1
}

// find returns the first certificate for the requested name that the client can verify. If it can verify none, the first one; nil
// if there is no certificate for the name.
func (s *certificates) find(hello *tls.ClientHelloInfo, strict bool) *tls.Certificate {
	if s.missing != nil && hello.ServerName != "" && len(s.forName(hello.ServerName, true)) == 0 {
		s.missing(hello.ServerName)
	}
	candidates := s.forName(requestedName(hello), strict)
	for _, cert := range candidates {
		if len(candidates) == 1 || hello.SupportsCertificate(cert) == nil {
			return cert
		}
	}
	if len(candidates) > 0 {
		return candidates[0] // the handshake will fail and report why
	}
	return nil
}

// forName returns the certificates for a name or an address: those with the exact name, then those with a wildcard. If there are
// none, it returns the fallback, or nothing if strict.
func (s *certificates) forName(name string, strict bool) []*tls.Certificate {
	name = strings.ToLower(strings.TrimSuffix(strings.TrimRight(name, " "), "."))
	if strings.Contains(name, ":") {
		if addr, err := netip.ParseAddr(name); err == nil {
			name = addr.Unmap().WithZone("").String()
		}
	}
	_, parent, _ := strings.Cut(name, ".")
	candidates := slices.DeleteFunc(slices.Concat(s.exact[name], s.wildcards[parent]), func(cert *tls.Certificate) bool {
		_, excluded := slices.BinarySearch(cert.Leaf.ExcludedDNSDomains, name) // see certificatePlan.load
		return excluded
	})
	if len(candidates) == 0 && !strict {
		return s.fallback
	}
	return candidates
}

// requestedName returns the server name of a ClientHello, or the destination address if there is none: SNI cannot contain addresses
// (RFC 6066, section 3).
func requestedName(hello *tls.ClientHelloInfo) string {
	if hello.ServerName != "" || hello.Conn == nil {
		return hello.ServerName
	}
	if called, ok := hello.Conn.LocalAddr().(interface{ AddrPort() netip.AddrPort }); ok && called.AddrPort().IsValid() { // TCP or UDP
		return called.AddrPort().Addr().String()
	}
	return ""
}

// sameCertificates reports whether both have the same certificate chains for a name.
func sameCertificates(a, b *certificates, name string) bool {
	return slices.EqualFunc(a.forName(name, false), b.forName(name, false), func(x, y *tls.Certificate) bool {
		return slices.EqualFunc(x.Certificate, y.Certificate, bytes.Equal)
	})
}
