package config

import (
	"fmt"
	"strings"
)

// TLS holds certificates and named TLS settings.
type TLS struct {
	Certificates []Certificate          `yaml:"certificates" doc:"Certificates, selected by the server name (SNI). The first is the default for clients without SNI, unless a store has one."`
	Stores       map[string]*TLSStore   `yaml:"stores" doc:"Only the store default is supported."`
	Options      map[string]*TLSOptions `yaml:"options" doc:"TLS settings by name; default is used if a router names none."`
	Claims       map[string]*TLSClaim   `yaml:"claims" doc:"Host names that belong to Kubernetes namespaces, by any name. The Kubernetes providers add one for each object that serves TLS."`
}

// TLSClaim reserves host names for the certificates of a Kubernetes namespace. The oldest claim on a name wins.
type TLSClaim struct {
	Namespace    string   `yaml:"namespace" need:"true" secret:"no" provider:"yes" doc:"Namespace whose certificates are used for the hosts."`
	Hosts        []string `yaml:"hosts" secret:"no" provider:"yes" doc:"Host names. A wildcard, or * for all, claims the matching names in the claim's certificates."`
	Created      int      `yaml:"created" min:"0" provider:"yes" doc:"Time of the claim in seconds since 1970. The oldest claim on a host wins."`
	Certificates []string `yaml:"certificates" secret:"no" provider:"yes" doc:"Set by providers: configuration paths of the claim's certificates."`
	Shared       bool     `yaml:"shared" provider:"yes" doc:"Set by providers: the certificates also serve hosts of namespaces that have no certificate for them."`
}

// Certificate is a certificate chain and its private key, as PEM files or as their text.
type Certificate struct {
	CertFile string   `yaml:"certFile" need:"true" secret:"no" provider:"pem" doc:"PEM file with the certificate and its chain, or its text."`
	KeyFile  string   `yaml:"keyFile" need:"true" secret:"no" provider:"pem" doc:"PEM file with the private key, or its text."`
	Stores   []string `yaml:"stores" secret:"no" provider:"yes" doc:"Accepted for compatibility with Traefik; only default is supported."`
}

// KeyPair is a certificate chain and its private key, as PEM files or as their text.
type KeyPair struct {
	CertFile string `yaml:"certFile" need:"true" secret:"no" provider:"pem" doc:"PEM file with the certificate and its chain, or its text."`
	KeyFile  string `yaml:"keyFile" need:"true" secret:"no" provider:"pem" doc:"PEM file with the private key, or its text."`
}

// TLSStore is a set of certificates in Traefik. weir has only one.
type TLSStore struct {
	DefaultCertificate *KeyPair `yaml:"defaultCertificate" provider:"yes" doc:"Certificate for clients whose server name matches no other, or who send none and connect to an address without a certificate. Default: the first of tls.certificates."`

	SelfSigned bool `yaml:"selfSigned" provider:"yes" doc:"Without a default certificate of its own, use a self-signed one instead of the first of tls.certificates. So nobody who asks for an unknown name learns yours. Default: false, or true if defaults is traefik."`

	DefaultGeneratedCert *GeneratedCert `yaml:"defaultGeneratedCert" provider:"yes" doc:"Default certificate that weir gets itself, unless there is a defaultCertificate."`
}

// GeneratedCert is a certificate that no router asks for.
type GeneratedCert struct {
	Resolver string    `yaml:"resolver" need:"true" secret:"no" provider:"yes" doc:"Name of one of certificatesResolvers."`
	Domain   TLSDomain `yaml:"domain" provider:"yes" doc:"Names of the certificate."`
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
		if own := t.Stores["default"]; own != nil && own.DefaultGeneratedCert != nil && strings.Contains(name, "@kubernetes") {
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

// TLSOptions are the settings for terminating TLS.
type TLSOptions struct {
	MinVersion               string      `yaml:"minVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Minimum TLS version."`
	MaxVersion               string      `yaml:"maxVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Maximum TLS version; default: the latest."`
	CipherSuites             []string    `yaml:"cipherSuites" secret:"no" provider:"yes" doc:"Cipher suites up to TLS 1.2, by IANA name."`
	CurvePreferences         []string    `yaml:"curvePreferences" also:"x25519=X25519|x25519mlkem768=X25519MLKEM768|secp256r1=CurveP256|secp384r1=CurveP384|secp521r1=CurveP521" secret:"no" provider:"yes" doc:"Key exchanges: X25519MLKEM768, X25519, CurveP256, CurveP384, CurveP521, or by their names in RFC 8446: secp256r1, secp384r1, secp521r1."`
	ClientAuth               *ClientAuth `yaml:"clientAuth" provider:"yes" doc:"Client certificates."`
	SniStrict                bool        `yaml:"sniStrict" provider:"yes" doc:"Reject clients for which only the default certificate is left."`
	ALPNProtocols            []string    `yaml:"alpnProtocols" secret:"no" provider:"yes" doc:"Supported application protocols, in order of preference; clients that offer only others are rejected. Default: h2 and http/1.1 for HTTP; for TCP, protocols that clients of databases, mail and so on require, such as postgresql, and no client is rejected."`
	DisableSessionTickets    bool        `yaml:"disableSessionTickets" provider:"yes" doc:"Disable session resumption by tickets (RFC 5077)."`
	PreferServerCipherSuites bool        `yaml:"preferServerCipherSuites" provider:"yes" doc:"Accepted for compatibility with Traefik; no effect: weir chooses the order by the hardware support on both sides."`
}

func (o *TLSOptions) setDefaults() { o.MinVersion = "VersionTLS12" }

// ClientAuth says whether clients must present a certificate, and which CAs are trusted.
type ClientAuth struct {
	CAFiles        []string `yaml:"caFiles" secret:"no" provider:"pem" doc:"PEM files with the CA certificates that verify client certificates, or their text."`
	CRLFiles       []string `yaml:"crlFiles" secret:"no" provider:"pem" doc:"PEM files with revocation lists of these CAs, or DER files with one each. Clients whose certificate is on one are refused. A change of a file is noticed."`
	ClientAuthType string   `yaml:"clientAuthType" enum:"NoClientCert|RequestClientCert|RequireAnyClientCert|VerifyClientCertIfGiven|RequireAndVerifyClientCert" provider:"yes" doc:"Whether a client certificate is requested, required and verified; default: RequireAndVerifyClientCert if there are caFiles, else NoClientCert."`
}

// normalize sets the default that depends on caFiles.
func (a *ClientAuth) normalize() {
	switch {
	case a.ClientAuthType != "":
	case len(a.CAFiles) > 0:
		a.ClientAuthType = "RequireAndVerifyClientCert"
	default:
		a.ClientAuthType = "NoClientCert"
	}
}
