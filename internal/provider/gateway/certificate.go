package gateway

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

const insecureFallback = "AllowInsecureFallback"

// validation returns the client certificate validation for a port, or nil if there is none.
func (g *Gateway) validation(port int) *Validation {
	for _, p := range g.Spec.TLS.Frontend.PerPort {
		if p.Port == port {
			return p.TLS.Validation
		}
	}
	return g.Spec.TLS.Frontend.Default.Validation
}

// skipsVerification reports whether any port requests client certificates without verifying them.
func (g *Gateway) skipsVerification() bool {
	f := &g.Spec.TLS.Frontend
	all := []*Validation{f.Default.Validation}
	for _, p := range f.PerPort {
		all = append(all, p.TLS.Validation)
	}
	return slices.ContainsFunc(all, func(v *Validation) bool { return v != nil && v.Mode == insecureFallback })
}

// clientCertificates defines a listener's mTLS options, or closes the listener if weir cannot enforce them.
func (t *translator) clientCertificates(l *listener) {
	v, from, kind := l.gateway.validation(l.Port), l.gateway.Metadata.Namespace, "Gateway"
	if l.TLS != nil {
		if l.TLS.FrontendValidation != nil {
			v, from, kind = l.TLS.FrontendValidation, l.holder.Metadata.Namespace, l.holder.kind
		}
		if len(l.TLS.Options) > 0 { // such as gateway.istio.io/tls-terminate-mode: MUTUAL
			l.accepted.fail("UnsupportedValue", "weir does not have the TLS option %s, which may decide who gets "+
				"in: remove it", slices.Min(slices.Collect(maps.Keys(l.TLS.Options))))
			l.closed = true
			return
		}
	}
	if v == nil {
		return
	}
	authorities := t.clientCAs(l, v, kind, from)
	if !l.resolved.ok() || len(authorities) == 0 {
		l.accepted.fail("NoValidCACertificate",
			"clients need certificates, and not all CAs can be used: %s", l.resolved.message)
		l.closed = true
		return
	}
	mode := "RequireAndVerifyClientCert"
	if v.Mode == insecureFallback {
		mode = "RequestClientCert"
	}
	auth := dynamic.ClientAuth{CAFiles: authorities, ClientAuthType: mode}
	options := dynamic.TLSOptions{Extra: t.TLS, ClientAuth: auth}
	// Gateways that share addresses may have the same listener. Equal requirements must then yield the same name.
	sum := sha256.Sum256([]byte(mode + strings.Join(authorities, "\x00")))
	l.tlsOptions = t.add("tls.options.clients/"+hex.EncodeToString(sum[:16]), l.gateway.String(), options)
}

// clientCAs returns the CA certificates for clients. kind and from (a namespace) identify the referrer.
func (t *translator) clientCAs(l *listener, v *Validation, kind, from string) (all []string) {
	for _, ref := range v.CACertificateRefs {
		namespace := or(ref.Namespace, from)
		at := namespace + "/" + ref.Name
		if !ref.isCore("ConfigMap") {
			l.resolved.fail("InvalidCACertificateKind", "%s is not a ConfigMap", at)
			continue
		}
		if !t.permits(kind, from, "ConfigMap", namespace, ref.Name) {
			l.resolved.fail("RefNotPermitted", noGrant, kind, from, "ConfigMap", at)
			continue
		}
		if ca := t.configMapCA(at); ca != "" {
			all = append(all, ca)
		} else {
			l.resolved.fail("InvalidCACertificateRef", "there is no ConfigMap %s with a certificate in ca.crt", at)
		}
	}
	return all
}

// configMapCA returns the CA certificate in a ConfigMap, or "" if there is none.
func (t *translator) configMapCA(at string) string {
	m := t.configMaps.get(at)
	if m == nil || !x509.NewCertPool().AppendCertsFromPEM([]byte(m.Data.CA)) {
		return ""
	}
	return m.Data.CA
}

// resolveClientCert resolves the client certificate that a gateway presents to servers.
func (t *translator) resolveClientCert(g *gateway) {
	ref := g.Spec.TLS.Backend.ClientCertificateRef
	if ref == nil {
		return
	}
	from := g.Metadata.Namespace
	namespace := or(ref.Namespace, from)
	at := namespace + "/" + ref.Name
	s := t.secrets.certificate(at)
	switch {
	case !ref.isCore("Secret"):
		g.resolved.fail("InvalidClientCertificateRef", "%s is not a Secret", at)
	case !t.permits("Gateway", from, "Secret", namespace, ref.Name):
		g.resolved.fail("RefNotPermitted", noGrant, "Gateway", from, "Secret", at)
	case s == nil || s.check() != nil:
		g.resolved.fail("InvalidClientCertificateRef", "there is no Secret %s with a certificate and its key", at)
	default:
		g.clientCert = s
	}
}

// clientCert returns the client certificate that the parent's gateway presents to servers, or nil.
func (p *parent) clientCert() *Secret {
	if len(p.listeners) == 0 {
		return nil
	}
	return p.listeners[0].gateway.clientCert
}

// byCertificate groups a route's parents by their client certificate. The first group, which may be empty, has none.
func byCertificate(parents []*parent) (groups [][]*parent) {
	at := map[*Secret]int{nil: 0}
	groups = make([][]*parent, 1)
	for _, p := range parents {
		i, has := at[p.clientCert()]
		if !has {
			i = len(groups)
			at[p.clientCert()], groups = i, append(groups, nil)
		}
		groups[i] = append(groups[i], p)
	}
	return groups
}

// claim is an entry of tls.claims: the hosts that an object serves over TLS, and its certificates. The server compares
// the claims of all providers, and gives each host the certificate of the oldest claim.
type claim struct {
	hosts        []string // the empty host is ignored
	certificates []string // paths in the configuration
	shared       bool     // other namespaces may use the certificates
}

// allNames, as the host of a claim, stands for the names in its certificates.
const allNames = "*"

// addCertificate defines the certificate of a Secret and returns its path.
func (t *translator) addCertificate(s *Secret) string {
	at := s.Metadata.Key()
	return "tls.certificates." + t.add("tls.certificates."+at, "Secret "+at, s.keyPair())
}

// addClaim defines the claim of an object, or of a named part of it. An object whose rules name no host claims the
// names in its certificates.
func (t *translator) addClaim(kind string, m *kubernetes.Metadata, part string, c claim) {
	hosts := slices.Compact(slices.Sorted(slices.Values(c.hosts)))
	switch {
	case slices.Equal(hosts, []string{""}):
		hosts[0] = allNames
	case slices.Contains(hosts, ""):
		hosts = hosts[1:]
	}
	if len(c.certificates) == 0 &&
		!slices.ContainsFunc(hosts, func(host string) bool { return !strings.HasPrefix(host, "*") }) {
		return
	}
	value := dynamic.TLSClaim{
		Namespace: m.Namespace, Created: max(0, m.CreationTimestamp.Unix()),
		Hosts: hosts, Certificates: c.certificates, Shared: c.shared,
	}
	at := m.Key()
	t.add(strings.TrimSuffix("tls.claims."+at+"/"+kind+"/"+part, "/"), kind+" "+at, value)
}
