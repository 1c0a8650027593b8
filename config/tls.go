package config

import (
	"cmp"
	"fmt"

	"github.com/weirlb/weir/internal/objectid"
)

// TLS holds certificates and named TLS settings.
type TLS struct {
	Certificates []Certificate          `yaml:"certificates" doc:"Certificates for terminating TLS. weir selects one by the client's server name (SNI). Clients without SNI get the first certificate, unless tls.stores sets a default certificate."`
	Stores       map[string]*TLSStore   `yaml:"stores" doc:"Certificate stores, which set the default certificate. Only the store named default is supported."`
	Options      map[string]*TLSOptions `yaml:"options" doc:"TLS options by name. The options named default apply to routers that name none."`
	Claims       map[string]*TLSClaim   `yaml:"claims" doc:"Reserves host names for Kubernetes namespaces. Entries may have any name. The Kubernetes providers add a claim for each object that serves TLS."`
}

func (t *TLS) check(c *checker) {
	for i, cert := range t.Certificates {
		for j, store := range cert.Stores {
			checkStoreName(c, fmt.Sprintf("%s.stores[%d]", c.cfg.CertificatePath(i), j), store)
		}
	}
	for _, name := range sortedKeys(t.Stores) {
		plain := objectid.Named(name).Base()
		checkStoreName(c, "tls.stores."+name, plain)
	}
	t.checkDefaultCertificate(c)
	for _, pair := range c.cfg.keyPairs() {
		c.fileOrPEM(pair.at+".certFile", pair.cert)
		c.fileOrPEM(pair.at+".keyFile", pair.key)
		checkInlineKeyPair(c, pair)
	}
	for _, ca := range c.cfg.authorities() {
		c.fileOrPEM(ca.At, ca.File)
		checkInlineAuthority(c, ca.At, ca.File)
	}
	suites := cipherSuites()
	for _, name := range sortedKeys(t.Options) {
		t.Options[name].check(c, "tls.options."+name, suites)
	}
	for _, t := range c.cfg.httpTransports() {
		checkTLSVersions(c, t.at, t.value.MinVersion, t.value.MaxVersion)
		c.listed(t.at+".cipherSuites", t.value.CipherSuites, suites, "cipher suite")
	}
}

// checkDefaultCertificate rejects further default certificates: that of the files counts, else that of the first provider by name.
func (t *TLS) checkDefaultCertificate(c *checker) {
	first, _ := t.DefaultStore()
	for _, name := range sortedKeys(t.Stores) {
		if name != first && t.Stores[name].DefaultCertificate != nil {
			c.fail("tls.stores."+name, "the default certificate is that of tls.stores."+cmp.Or(first, "default"), "")
		}
	}
}

// warnIfSelfSigned warns if TLS is terminated, no certificate is configured, and none will be got.
func (t *TLS) warnIfSelfSigned(c *checker) {
	if _, g := t.DefaultGenerated(); g != nil && c.resolves(g.Resolver) {
		return
	}
	for _, r := range c.cfg.CertificatesResolvers {
		if r.ACME != nil && r.ACME.OnDemand != nil { // applies to routers without a certResolver too
			return
		}
	}
	if at := terminatesTLS(c); at != "" {
		c.warn(at, "terminates TLS, but tls.certificates is empty: clients get a self-signed certificate, which they reject",
			"add certFile and keyFile to tls.certificates")
	}
}

// TLSClaim reserves host names for the certificates of a Kubernetes namespace. The oldest claim on a name wins.
type TLSClaim struct {
	Namespace    string   `yaml:"namespace" need:"true" secret:"no" provider:"yes" doc:"Namespace whose certificates weir uses for the claimed hosts."`
	Hosts        []string `yaml:"hosts" secret:"no" provider:"yes" doc:"Host names to claim. A wildcard, or * for all hosts, claims the matching names in the claim's certificates."`
	Created      int      `yaml:"created" min:"0" provider:"yes" doc:"Time of the claim, in seconds since 1970. The oldest claim on a host takes precedence."`
	Certificates []string `yaml:"certificates" secret:"no" provider:"yes" doc:"Configuration paths of the claim's certificates. Providers set this key."`
	Shared       bool     `yaml:"shared" provider:"yes" doc:"Also uses the claim's certificates for hosts of namespaces that have no certificate for them. Providers set this key."`
}

// Certificate is a certificate chain and its private key, as PEM files or as their text.
type Certificate struct {
	CertFile string   `yaml:"certFile" need:"true" secret:"no" provider:"pem" doc:"Certificate and its chain, as a PEM file or PEM text."`
	KeyFile  string   `yaml:"keyFile" need:"true" secret:"no" provider:"pem" doc:"Private key of the certificate, as a PEM file or PEM text."`
	Stores   []string `yaml:"stores" secret:"no" provider:"yes" doc:"Accepted for compatibility with Traefik. Only the store default is supported."`
}

// KeyPair is a certificate chain and its private key, as PEM files or as their text.
type KeyPair struct {
	CertFile string `yaml:"certFile" need:"true" secret:"no" provider:"pem" doc:"Certificate and its chain, as a PEM file or PEM text."`
	KeyFile  string `yaml:"keyFile" need:"true" secret:"no" provider:"pem" doc:"Private key of the certificate, as a PEM file or PEM text."`
}

// TLSStore is a set of certificates in Traefik. weir has only one.
type TLSStore struct {
	DefaultCertificate *KeyPair `yaml:"defaultCertificate" provider:"yes" doc:"Certificate for clients whose server name matches no other certificate, and for clients without SNI if no certificate matches the address that they connected to. Default: the first entry of tls.certificates."`

	SelfSigned bool `yaml:"selfSigned" provider:"yes" doc:"Uses a self-signed certificate instead of the first entry of tls.certificates if the store has no default certificate. Clients that request an unknown name then do not learn your host names. Default: false, or true if defaults is traefik."`

	DefaultGeneratedCert *GeneratedCert `yaml:"defaultGeneratedCert" provider:"yes" doc:"Default certificate that weir obtains from a certificate resolver, unless defaultCertificate is set."`
}

// GeneratedCert is a certificate that no router asks for.
type GeneratedCert struct {
	Resolver string    `yaml:"resolver" need:"true" secret:"no" provider:"yes" doc:"Name of the entry of certificatesResolvers that obtains the certificate."`
	Domain   TLSDomain `yaml:"domain" provider:"yes" doc:"Host names of the certificate."`
}

// DefaultGenerated returns the default certificate to order, with its path. nil means that there is none, or that a file takes its place.
func (t *TLS) DefaultGenerated() (at string, g *GeneratedCert) {
	if t.DefaultCertificate() != nil {
		return "", nil
	}
	for _, name := range sortedKeys(t.Stores) {
		if g := t.Stores[name].DefaultGeneratedCert; g != nil {
			return "tls.stores." + name + ".defaultGeneratedCert", g
		}
	}
	return "", nil
}

// DefaultCertificate returns the default certificate of tls.stores. nil means the first of
// Certificates.
func (t *TLS) DefaultCertificate() *KeyPair {
	_, pair := t.DefaultStore()
	return pair
}

// DefaultStore returns the default certificate with the name of its store, which a provider may have defined. nil means the first of Certificates.
func (t *TLS) DefaultStore() (name string, certificate *KeyPair) {
	for _, name := range sortedKeys(t.Stores) {
		if own := t.Stores["default"]; own != nil && own.DefaultGeneratedCert != nil && objectid.FromKubernetes(name) {
			continue // a namespace must not replace the default certificate of the files
		}
		if pair := t.Stores[name].DefaultCertificate; pair != nil {
			return name, pair
		}
	}
	return "", nil
}

// SelfSigned reports whether the default certificate is a self-signed one.
func (t *TLS) SelfSigned() bool {
	for _, s := range t.Stores {
		if s.SelfSigned {
			_, generated := t.DefaultGenerated()
			return generated == nil && t.DefaultCertificate() == nil
		}
	}
	return false
}

// CertificatePath returns the path of an entry of tls.certificates. Providers give names to theirs, such as tls.certificates.shop@consul.
func (c *Config) CertificatePath(i int) string {
	if own := len(c.TLS.Certificates) - len(c.certificates); i >= own {
		return c.certificates[i-own]
	}
	return fmt.Sprintf("tls.certificates[%d]", i)
}

// resolves reports whether there is a resolver of certificates with that name.
func (c *checker) resolves(name string) bool { return c.cfg.CertificatesResolvers[name] != nil }

// terminatesTLS returns the path of the first setting that terminates TLS without a resolver of certificates, "" if there is none.
func terminatesTLS(c *checker) string {
	first := ""
	for name, r := range c.cfg.TCP.Routers {
		if t := r.TLS; t != nil && !t.Passthrough && !c.resolves(t.CertResolver) {
			first = min(cmp.Or(first, name), name)
		}
	}
	if first != "" {
		return "tcp.routers." + first + ".tls"
	}
	for name, r := range c.cfg.http().Routers {
		if r.TLS != nil && !r.Blocks() && !c.resolves(r.TLS.CertResolver) {
			first = min(cmp.Or(first, name), name)
		}
	}
	if first != "" {
		return "http.routers." + first + ".tls"
	}
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		if t := c.cfg.EntryPoints[name].HTTP.TLS; t != nil && !c.resolves(t.CertResolver) && len(c.cfg.http().Routers) > 0 {
			return "entryPoints." + name + ".http.tls"
		}
	}
	return ""
}

// checkStoreName rejects certificate stores other than default.
func checkStoreName(c *checker, at, name string) {
	if name != "default" {
		c.fail(at, fmt.Sprintf("no store %q", abbreviated(name)), "only default exists")
	}
}
