package config

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
)

// TLSOptions are the settings for terminating TLS.
type TLSOptions struct {
	MinVersion               string      `yaml:"minVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Minimum TLS version."`
	MaxVersion               string      `yaml:"maxVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Maximum TLS version. Default: the latest version."`
	CipherSuites             []string    `yaml:"cipherSuites" secret:"no" provider:"yes" doc:"Allowed cipher suites for TLS 1.2 and earlier, by IANA name."`
	CurvePreferences         []string    `yaml:"curvePreferences" also:"x25519=X25519|x25519mlkem768=X25519MLKEM768|secp256r1=CurveP256|secp384r1=CurveP384|secp521r1=CurveP521" secret:"no" provider:"yes" doc:"Allowed key exchanges: X25519MLKEM768, X25519, CurveP256, CurveP384 and CurveP521. The RFC 8446 names secp256r1, secp384r1 and secp521r1 are also accepted."`
	ClientAuth               *ClientAuth `yaml:"clientAuth" provider:"yes" doc:"Client certificate authentication (mTLS)."`
	SniStrict                bool        `yaml:"sniStrict" provider:"yes" doc:"Rejects clients that would get the default certificate because no other certificate matches."`
	ALPNProtocols            []string    `yaml:"alpnProtocols" secret:"no" provider:"yes" doc:"Application protocols (ALPN) in order of preference. Clients that offer only other protocols are rejected. For HTTP, the default is h2 and http/1.1. For TCP, the default accepts every client, and selects the protocols that database, mail and similar clients require, such as postgresql."`
	DisableSessionTickets    bool        `yaml:"disableSessionTickets" provider:"yes" doc:"Disables TLS session resumption with tickets (RFC 5077)."`
	PreferServerCipherSuites bool        `yaml:"preferServerCipherSuites" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir ranks cipher suites by the hardware support on both sides."`
}

func (o *TLSOptions) setDefaults() { o.MinVersion = "VersionTLS12" }

func (o *TLSOptions) check(c *checker, at string, suites []string) {
	checkTLSVersions(c, at, o.MinVersion, o.MaxVersion)
	c.listed(at+".cipherSuites", o.CipherSuites, suites, "cipher suite")
	c.listed(at+".curvePreferences", o.CurvePreferences, curves, "curve")
	for i, protocol := range o.ALPNProtocols {
		if len(protocol) > 255 {
			c.failf(fmt.Sprintf("%s.alpnProtocols[%d]", at, i), "a protocol name has 1 to 255 bytes")
		}
	}
	if o.ClientAuth != nil {
		o.ClientAuth.check(c, at+".clientAuth")
	}
}

// ClientAuth says whether clients must present a certificate, and which CAs are trusted.
type ClientAuth struct {
	CAFiles        []string `yaml:"caFiles" secret:"no" provider:"pem" doc:"CA certificates that verify client certificates, as PEM files or PEM text."`
	CRLFiles       []string `yaml:"crlFiles" secret:"no" provider:"pem" doc:"Certificate revocation lists of the CAs, as PEM files, or as DER files with one list each. Clients with a revoked certificate are refused. weir reads a file again when it changes."`
	ClientAuthType string   `yaml:"clientAuthType" enum:"NoClientCert|RequestClientCert|RequireAnyClientCert|VerifyClientCertIfGiven|RequireAndVerifyClientCert" provider:"yes" doc:"Whether weir requests, requires and verifies a client certificate. Default: RequireAndVerifyClientCert if caFiles is set, otherwise NoClientCert."`
}

func (a *ClientAuth) check(c *checker, at string) {
	if len(a.CAFiles) > 0 {
		a.ClientAuthType = cmp.Or(a.ClientAuthType, "RequireAndVerifyClientCert")
	}
	a.ClientAuthType = cmp.Or(a.ClientAuthType, "NoClientCert")
	verifies := a.ClientAuthType == "VerifyClientCertIfGiven" || a.ClientAuthType == "RequireAndVerifyClientCert"
	if verifies && len(a.CAFiles) == 0 && !c.brokenWithin(at) {
		c.fail(at+".caFiles", "missing", a.ClientAuthType+" needs CA certificates")
	}
}

// curves are the supported key exchanges, by Traefik's names.
var curves = []string{"X25519MLKEM768", "X25519", "CurveP256", "CurveP384", "CurveP521"}

func cipherSuites() []string {
	var names []string
	for _, s := range tls.CipherSuites() {
		names = append(names, s.Name)
	}
	for _, s := range tls.InsecureCipherSuites() {
		names = append(names, s.Name)
	}
	return names
}

// checkTLSVersions checks that the minimum is not above the maximum.
func checkTLSVersions(c *checker, at, minVersion, maxVersion string) {
	// The names of the versions sort as the versions do.
	if maxVersion != "" && maxVersion < minVersion {
		c.failf(at+".maxVersion", "%s is lower than minVersion %s", maxVersion, minVersion)
	}
}

// defaultTLS are the TLS options for routers that name none.
type defaultTLS struct {
	name      string // default, default@PROVIDER, or "" if there are none
	restricts bool   // they may require client certificates
}

// chooseDefaultTLS chooses among the TLS options called default. Options that require client certificates come first, so that no other source
// can remove the requirement; then those of the files; then those of the providers by precedence. Confined providers take no part.
func (c *checker) chooseDefaultTLS() {
	isProvidedDefault := func(name string) bool { return name != "default" && objectid.Named(name).Base() == "default" }
	var names []string
	for name := range c.cfg.TLS.Options {
		names = append(names, name)
	}
	for at := range c.leftOut {
		// Broken options of a provider that may require client certificates are replaced by options that no client can meet.
		if name, ok := strings.CutPrefix(at, "tls.options."); ok && isProvidedDefault(name) && c.tlsOptionsRestrict(name) {
			names = append(names, name)
			c.cfg.missing = append(c.cfg.missing, Missing{object: at})
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return name != "default" && (!isProvidedDefault(name) || c.confinementAt(name) != nil)
	})
	rank := func(name string) int {
		if !objectid.HasProvider(name) {
			return -1 // the files come first, regardless of providers.precedence
		}
		return c.cfg.Providers.Rank(name)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a, b)) })
	if i := slices.IndexFunc(names, c.tlsOptionsRestrict); i >= 0 {
		c.defaultTLS = defaultTLS{names[i], true}
	} else if len(names) > 0 {
		c.defaultTLS.name = names[0]
	}
}

// applyDefaultTLS makes the chosen options the default. It runs after the stand-ins are added.
func (c *checker) applyDefaultTLS() {
	if o := c.cfg.TLS.Options[c.defaultTLS.name]; o != nil {
		c.cfg.TLS.Options["default"] = o
	}
}

// tlsOptionsName checks a reference to TLS options. A router that names none gets the default of its own provider, unless only the common
// default requires client certificates.
func (c *checker) tlsOptionsName(at string, name *string) {
	if *name != "" && *name != "default" {
		checkReference(c, at, name, "tls.options", c.cfg.TLS.Options)
		return
	}
	own := "default@" + objectid.ProviderOf(at)
	_, leftOut := c.leftOut["tls.options."+own]
	if works := c.cfg.TLS.Options[own] != nil; ((works || leftOut) && c.tlsOptionsRestrict(own)) || (works && !c.defaultTLS.restricts) {
		*name = own
	}
}
