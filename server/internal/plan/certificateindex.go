package plan

import (
	"bytes"
	"cmp"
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

// CertificateIndex finds a certificate by server name, or by destination address for a client without SNI. It must not
// change once it is in use.
type CertificateIndex struct {
	exact         map[string][]*tls.Certificate // by lower-case name or address, in order of preference
	wildcards     map[string][]*tls.Certificate // by the name without its first label
	Fallback      []*tls.Certificate            // for unknown names and clients without SNI
	OnUnknownName func(name string)             // called on event loops with unknown names; may be nil
}

// NewCertificateIndex indexes certificates, whose Leaf must be set. The fallback consists of the first certificate and
// all others with the same names, which may have other key types.
func NewCertificateIndex(certs []*tls.Certificate) *CertificateIndex {
	s := &CertificateIndex{exact: map[string][]*tls.Certificate{}, wildcards: map[string][]*tls.Certificate{}}
	if len(certs) == 0 {
		return s
	}
	fallback := CertificateNames(certs[0].Leaf)
	// Elliptic-curve keys come first, because their handshakes take a fraction of the CPU time of RSA.
	byPreference := func(a, b *tls.Certificate) int { return keyRank(a) - keyRank(b) }
	for _, cert := range slices.SortedStableFunc(slices.Values(certs), byPreference) {
		names := CertificateNames(cert.Leaf)
		for _, name := range names {
			if parent, ok := strings.CutPrefix(name, "*."); ok {
				s.wildcards[parent] = append(s.wildcards[parent], cert)
			} else {
				s.exact[name] = append(s.exact[name], cert)
			}
		}
		if slices.Equal(fallback, names) {
			s.Fallback = append(s.Fallback, cert)
		}
	}
	return s
}

// CertificateNames returns the lower-case DNS names and the IP addresses of a certificate, sorted. The common name is
// included only if there are no DNS names.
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

func keyRank(cert *tls.Certificate) int {
	switch cert.Leaf.PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return 0
	}
	return 1
}

// find returns the first certificate for the requested name that the client supports, or else the first certificate for
// that name. It returns nil if there is none.
func (s *CertificateIndex) find(hello *tls.ClientHelloInfo, strict bool) *tls.Certificate {
	if s.OnUnknownName != nil && hello.ServerName != "" && len(s.ForName(hello.ServerName, true)) == 0 {
		s.OnUnknownName(hello.ServerName)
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

// ForName returns the certificates for a name or an address: exact matches first, then wildcards. Without a match, it
// returns the fallback, or nothing if strict is set.
func (s *CertificateIndex) ForName(name string, strict bool) []*tls.Certificate {
	name = strings.ToLower(strings.TrimSuffix(strings.TrimRight(name, " "), "."))
	if strings.Contains(name, ":") {
		if addr, err := netip.ParseAddr(name); err == nil {
			name = addr.Unmap().WithZone("").String()
		}
	}
	_, parent, _ := strings.Cut(name, ".")
	candidates := slices.Concat(s.exact[name], s.wildcards[parent])
	candidates = slices.DeleteFunc(candidates, func(cert *tls.Certificate) bool {
		_, excluded := slices.BinarySearch(cert.Leaf.ExcludedDNSDomains, name) // see Certificate.Load
		return excluded
	})
	if len(candidates) == 0 && !strict {
		return s.Fallback
	}
	return candidates
}

// requestedName returns the server name in a ClientHello, or else the destination address, because SNI cannot carry
// addresses (RFC 6066, section 3).
func requestedName(hello *tls.ClientHelloInfo) string {
	if hello.ServerName != "" || hello.Conn == nil {
		return hello.ServerName
	}
	if local, ok := hello.Conn.LocalAddr().(interface{ AddrPort() netip.AddrPort }); ok && local.AddrPort().IsValid() {
		return local.AddrPort().Addr().String()
	}
	return ""
}

// SameCertificates reports whether two indexes have the same certificate chains for a name.
func SameCertificates(a, b *CertificateIndex, name string) bool {
	return slices.EqualFunc(a.ForName(name, false), b.ForName(name, false), func(x, y *tls.Certificate) bool {
		return slices.EqualFunc(x.Certificate, y.Certificate, bytes.Equal)
	})
}

// All returns each certificate once, ordered by expiry.
func (s *CertificateIndex) All() []*tls.Certificate {
	all := slices.Clone(s.Fallback)
	for _, index := range []map[string][]*tls.Certificate{s.exact, s.wildcards} {
		for _, certs := range index {
			all = append(all, certs...)
		}
	}
	all = distinct(all)
	slices.SortFunc(all, func(a, b *tls.Certificate) int {
		return cmp.Or(a.Leaf.NotAfter.Compare(b.Leaf.NotAfter), bytes.Compare(a.Leaf.Raw, b.Leaf.Raw))
	})
	return all
}

// distinct removes repeated elements from a list, in place.
func distinct[T comparable](list []T) []T {
	seen := make(map[T]bool, len(list))
	return slices.DeleteFunc(list, func(e T) bool {
		again := seen[e]
		seen[e] = true
		return again
	})
}

// forRule returns the certificates that the clients of a router may get: all, unless the rule names specific hosts.
func (s *CertificateIndex) forRule(e rule.Expr, all []*tls.Certificate) (found []*tls.Certificate) {
	hosts, unlimited := rule.Hosts(e)
	if unlimited {
		return all
	}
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
			return all
		}
	}
	return distinct(found)
}

// CertificateUses maps each certificate to the routers whose clients may get it. all is the result of index.All.
func (p *Plan) CertificateUses(
	index *CertificateIndex, all []*tls.Certificate,
) map[*tls.Certificate][]admin.CertificateUse {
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
		for _, r := range e.httpRoutes() {
			if r.TLSKey != "" {
				secure[r.Router] = true
			}
		}
	}
	for _, name := range control.SortedKeys(secure) {
		add(name, "http", p.HTTP.Routers[name].Rule)
	}
	return uses
}

// CertificateExpiries returns the expiry times of a plan's certificates, including the admin endpoint's certificate.
func CertificateExpiries(p *Plan) (all []admin.CertificateExpiry) {
	certs, loaded := p.Certificates, p.LoadedCertificates()
	if own := p.Access.certificate; own != nil {
		certs, loaded = append(slices.Clip(certs), *own), append(loaded, loadAll([]Certificate{*own})...)
	}
	seen := make(map[string]bool) // a file may be listed twice
	for i, cert := range loaded {
		if file := certs[i].CertFile; !seen[file] {
			seen[file] = true
			names := strings.Join(CertificateNames(cert.Leaf), " ")
			all = append(all, admin.CertificateExpiry{File: file, Name: names, At: cert.Leaf.NotAfter})
		}
	}
	return all
}
