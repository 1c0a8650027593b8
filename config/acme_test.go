package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// resolverOf parses a configuration with one router whose certificate comes from a resolver.
func resolverOf(acme, tls string) string {
	return `
entryPoints: { web: { address: ":80" }, secure: { address: ":443" }, dns: { address: ":53/udp" } }
certificatesResolvers: { le: { acme: { ` + acme + ` } } }
http:
  routers: { a: { entryPoints: secure, rule: "Host(` + "`a.example`" + `)", service: a, tls: { ` + tls + ` } } }
  services: { a: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } } }
`
}

func TestCertificatesResolver(t *testing.T) {
	cfg := mustParse(t, "x.yaml", resolverOf("storage: /l/acme.json, tlsChallenge: true, httpChallenge: { entryPoint: web@file }",
		"certResolver: le@file, domains: [ { main: a.example, sans: [ '*.a.example', 192.0.2.1 ] } ]"))
	if w := cfg.Warnings(); len(w) > 0 {
		t.Error(w)
	}
	a := cfg.CertificatesResolvers["le"].ACME
	if a.CAServer != letsEncrypt || a.KeyType != "EC256" || a.TLSChallenge == nil || a.HTTPChallenge.EntryPoint != "web" {
		t.Errorf("%+v", a)
	}
	if dir, traefik := a.Directory(); dir != "/l/acme" || traefik != "/l/acme.json" {
		t.Errorf("directory %s, Traefik's file %s", dir, traefik)
	}
	own := cfg.HTTP.Routers["a"].TLS
	if diff := cmp.Diff([]string{"a.example", "*.a.example", "192.0.2.1"}, own.Domains[0].Names()); diff != "" || own.CertResolver != "le" {
		t.Errorf("resolver %q, names (-want +got):\n%s", own.CertResolver, diff)
	}
}

func TestCertificatesResolverProblems(t *testing.T) {
	const challenge = "tlsChallenge: {}"
	tests := []struct{ acme, tls, want string }{
		{challenge + ", caServer: 'http://ca.example/dir'", "", `certificatesResolvers.le.acme.caServer: "http://ca.example/dir" is not an https URL`},
		{challenge + ", keyType: EC512", "", `certificatesResolvers.le.acme.keyType: unknown value "EC512"`},
		{challenge + ", eab: { kid: a }", "", "certificatesResolvers.le.acme.eab.hmacEncoded: missing"},
		{"httpChallenge: { entryPoint: wbe }", "", `certificatesResolvers.le.acme.httpChallenge.entryPoint: no "wbe" in entryPoints`},
		{"httpChallenge: { entryPoint: dns }", "", `certificatesResolvers.le.acme.httpChallenge.entryPoint: "dns" listens on udp`},
		{challenge + ", onDemand: {}", "", "certificatesResolvers.le.acme.onDemand: allows no name"},
		{challenge + ", onDemand: { url: 'ftp://a' }", "", `onDemand.url: "ftp://a" is not an http or https URL`},
		{"dnsChallenge: {}", "", "certificatesResolvers.le.acme.dnsChallenge.provider: missing"},
		{"dnsChallenge: { provider: exec, resolvers: [ ns/example ] }", "", `certificatesResolvers.le.acme.dnsChallenge.resolvers[0]: "ns/example" is neither ip:port nor ip`},
		{challenge, "certResolver: le, domains: [ { main: a.example, sans: [ '*.*.example' ] } ]", `http.routers.a.tls.domains[0]: "*.*.example" is not a name for a certificate`},
	}
	for _, tt := range tests {
		_, err := Parse("x.yaml", []byte(resolverOf(tt.acme, tt.tls)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s, %s: %v, want %q", tt.acme, tt.tls, err, tt.want)
		}
	}
}

// What only keeps a certificate from coming is a warning: the router serves with the default one.
func TestCertificatesResolverWarnings(t *testing.T) {
	tests := []struct{ document, want string }{
		{resolverOf("tlsChallenge: {}", "certResolver: el"), `http.routers.a.tls.certResolver: no "el" in certificatesResolvers`},
		{resolverOf("email: a@b.example", "certResolver: le"), "certificatesResolvers.le.acme: has no challenge"},
		{"certificatesResolvers: { ts: { tailscale: {} } }", "certificatesResolvers.ts: is empty"},
		{resolverOf("tlsChallenge: {}", ""), "http.routers.a.tls: terminates TLS, but tls.certificates is empty"},
	}
	for _, tt := range tests {
		warnings := mustParse(t, "x.yaml", tt.document).Warnings()
		if !strings.Contains(warnings.Error(), tt.want) {
			t.Errorf("%v, want %q", warnings, tt.want)
		}
	}
}

func TestNoWarningBesideDefaultCertificate(t *testing.T) {
	document := resolverOf("tlsChallenge: {}", "") + "\ntls: { stores: { default: { defaultCertificate: { certFile: a.crt, keyFile: a.key } } } }\n"
	if w := mustParse(t, "x.yaml", document).Warnings(); strings.Contains(w.Error(), "self-signed") {
		t.Error(w)
	}
}
