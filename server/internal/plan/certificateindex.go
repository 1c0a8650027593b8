package plan

import (
	"bytes"
	"crypto/tls"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/control"
)

// CertificateIndex finds a certificate by server name, or by destination address for a client without SNI. It must not
// change once it is in use.
type CertificateIndex struct {
	certindex.Index
	OnUnknownName func(name string) // called on event loops with unknown names; may be nil
}

// NewCertificateIndex indexes certificates, whose Leaf must be set.
func NewCertificateIndex(certs []*tls.Certificate) *CertificateIndex {
	return &CertificateIndex{Index: new(certindex.Index).Update(certs)}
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
				if slices.ContainsFunc(certindex.Names(cert.Leaf), covered) {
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

// CertificateExpiries returns a function that lists the expiry times of a plan's certificates, including the admin
// endpoint's certificate. The function does not keep the rest of the plan in memory.
func CertificateExpiries(p *Plan) func() []admin.CertificateExpiry {
	certs, loaded := p.Certificates, p.LoadedCertificates()
	if own := p.Access.certificate; own != nil {
		certs, loaded = append(slices.Clip(certs), own), append(loaded, loadAll([]Certificate{*own})...)
	}
	return func() []admin.CertificateExpiry { return expiriesOf(certs, loaded) }
}

func expiriesOf(certs []*Certificate, loaded []*tls.Certificate) (all []admin.CertificateExpiry) {
	seen := make(map[string]bool) // a file may be listed twice
	for i, cert := range loaded {
		if file := certs[i].CertFile; !seen[file] {
			seen[file] = true
			names := strings.Join(certindex.Names(cert.Leaf), " ")
			all = append(all, admin.CertificateExpiry{File: file, Name: names, At: cert.Leaf.NotAfter})
		}
	}
	return all
}
