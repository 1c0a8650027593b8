package plan

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
)

// CertificateIndex finds a certificate by server name, or by destination address if the client sends no name. It is immutable.
type CertificateIndex struct {
	exact     map[string][]*tls.Certificate // by lower-case name or address; the preferred one first
	wildcards map[string][]*tls.Certificate // by the name without its first label
	Fallback  []*tls.Certificate            // for unknown names and clients without SNI
	Missing   func(name string)             // is called for unknown names, on loops; nil = nobody wants to know
}

// NewCertificateIndex indexes certificates by their names; Leaf must be set. The fallback is the first certificate, with all others
// that have the same names, such as one with another type of key.
func NewCertificateIndex(certs []*tls.Certificate) *CertificateIndex {
	s := &CertificateIndex{exact: make(map[string][]*tls.Certificate), wildcards: make(map[string][]*tls.Certificate)}
	for _, cert := range certs {
		for _, name := range CertificateNames(cert.Leaf) {
			if parent, ok := strings.CutPrefix(name, "*."); ok {
				s.wildcards[parent] = append(s.wildcards[parent], cert)
			} else {
				s.exact[name] = append(s.exact[name], cert)
			}
		}
		if slices.Equal(CertificateNames(certs[0].Leaf), CertificateNames(cert.Leaf)) {
			s.Fallback = append(s.Fallback, cert)
		}
	}
	for _, index := range []map[string][]*tls.Certificate{s.exact, s.wildcards} {
		for name := range index {
			preferElliptic(index[name])
		}
	}
	preferElliptic(s.Fallback)
	return s
}

// CertificateNames returns the DNS names in lower case and the IP addresses of a certificate, sorted. The common name counts only
// if there are no DNS names.
func CertificateNames(leaf *x509.Certificate) []string {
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
func (s *CertificateIndex) find(hello *tls.ClientHelloInfo, strict bool) *tls.Certificate {
	if s.Missing != nil && hello.ServerName != "" && len(s.ForName(hello.ServerName, true)) == 0 {
		s.Missing(hello.ServerName)
	}
	candidates := s.ForName(requestedName(hello), strict)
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

// ForName returns the certificates for a name or an address: those with the exact name, then those with a wildcard. If there are
// none, it returns the fallback, or nothing if strict.
func (s *CertificateIndex) ForName(name string, strict bool) []*tls.Certificate {
	name = strings.ToLower(strings.TrimSuffix(strings.TrimRight(name, " "), "."))
	if strings.Contains(name, ":") {
		if addr, err := netip.ParseAddr(name); err == nil {
			name = addr.Unmap().WithZone("").String()
		}
	}
	_, parent, _ := strings.Cut(name, ".")
	candidates := slices.DeleteFunc(slices.Concat(s.exact[name], s.wildcards[parent]), func(cert *tls.Certificate) bool {
		_, excluded := slices.BinarySearch(cert.Leaf.ExcludedDNSDomains, name) // see Certificate.load
		return excluded
	})
	if len(candidates) == 0 && !strict {
		return s.Fallback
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

// SameCertificates reports whether both have the same certificate chains for a name.
func SameCertificates(a, b *CertificateIndex, name string) bool {
	return slices.EqualFunc(a.ForName(name, false), b.ForName(name, false), func(x, y *tls.Certificate) bool {
		return slices.EqualFunc(x.Certificate, y.Certificate, bytes.Equal)
	})
}

// All returns each certificate once, the next to expire first.
func (s *CertificateIndex) All() []*tls.Certificate {
	found := make(map[*tls.Certificate]bool)
	for _, index := range []map[string][]*tls.Certificate{s.exact, s.wildcards, {"": s.Fallback}} {
		for _, certs := range index {
			for _, cert := range certs {
				found[cert] = true
			}
		}
	}
	out := make([]*tls.Certificate, 0, len(found))
	for cert := range found {
		out = append(out, cert)
	}
	slices.SortFunc(out, func(a, b *tls.Certificate) int {
		if c := a.Leaf.NotAfter.Compare(b.Leaf.NotAfter); c != 0 {
			return c
		}
		return strings.Compare(string(a.Leaf.Raw), string(b.Leaf.Raw))
	})
	return out
}

// forRule returns the certificates that clients of a router may get: all if its rule is not limited to certain names.
func (s *CertificateIndex) forRule(e rule.Expr, all []*tls.Certificate) []*tls.Certificate {
	hosts, any := rule.Hosts(e)
	var found []*tls.Certificate
	for _, host := range hosts {
		switch host.Kind {
		case rule.Exact:
			found = append(found, s.ForName(host.Name, false)...)
		case rule.Wildcard, rule.Subdomains:
			covered := func(name string) bool { return name == host.Name || host.Matches(name) }
			before := len(found)
			for _, cert := range all {
				if slices.ContainsFunc(CertificateNames(cert.Leaf), covered) {
					found = append(found, cert)
				}
			}
			if len(found) == before {
				found = append(found, s.Fallback...)
			}
		default:
			any = true
		}
	}
	if any {
		return all
	}
	seen := make(map[*tls.Certificate]bool, len(found))
	return slices.DeleteFunc(found, func(cert *tls.Certificate) bool {
		again := seen[cert]
		seen[cert] = true
		return again
	})
}

// CertificateUses returns the routers that terminate TLS, by the certificates that their clients may get.
func (p *Plan) CertificateUses(index *CertificateIndex, all []*tls.Certificate) map[*tls.Certificate][]admin.CertificateUse {
	uses := make(map[*tls.Certificate][]admin.CertificateUse, len(all))
	for _, cert := range all {
		uses[cert] = []admin.CertificateUse{}
	}
	add := func(router, protocol string, e rule.Expr) {
		for _, cert := range index.forRule(e, all) {
			uses[cert] = append(uses[cert], admin.CertificateUse{Name: router, Protocol: protocol})
		}
	}
	for _, name := range control.SortedKeys(p.Routers) {
		if r := p.Routers[name]; r.TLS == l4.Terminate {
			add(name, "tcp", r.Rule)
		}
	}
	secure := make(map[string]bool)
	for _, e := range p.Entrypoints {
		if e.HTTP == nil {
			continue
		}
		for _, r := range e.HTTP.Routes {
			secure[r.Router] = secure[r.Router] || r.TLSKey != ""
		}
	}
	for _, name := range control.SortedKeys(secure) {
		if secure[name] {
			add(name, "http", p.HTTP.Routers[name].Rule)
		}
	}
	return uses
}

// ExpiriesOf returns when the certificates of a plan expire, that of the admin endpoint included.
func ExpiriesOf(p *Plan) []admin.CertificateExpiry {
	plans := p.Certificates
	if own := p.Access.certificate; own != nil {
		plans = append(plans[:len(plans):len(plans)], *own)
	}
	var all []admin.CertificateExpiry
	seen := make(map[string]bool) // a file may be named twice
	for _, c := range plans {
		cert, err := c.Load()
		if err != nil || seen[c.CertFile] {
			continue
		}
		seen[c.CertFile] = true
		all = append(all, admin.CertificateExpiry{File: c.CertFile, Name: strings.Join(CertificateNames(cert.Leaf), " "), At: cert.Leaf.NotAfter})
	}
	return all
}
