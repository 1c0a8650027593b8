package config

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// curves are the supported key exchanges, by Traefik's names.
var curves = []string{"X25519MLKEM768", "X25519", "CurveP256", "CurveP384", "CurveP521"}

func (t *TLS) check(c *checker) {
	for i, cert := range t.Certificates {
		for j, store := range cert.Stores {
			checkStoreName(c, fmt.Sprintf("%s.stores[%d]", c.cfg.CertificatePath(i), j), store)
		}
	}
	for _, name := range sortedKeys(t.Stores) {
		plain, _, _ := strings.Cut(name, "@")
		checkStoreName(c, "tls.stores."+name, plain)
	}
	t.checkDefaultCertificate(c)
	for _, pair := range c.cfg.keyPairs() {
		c.fileOrPEM(pair.at+".certFile", pair.cert)
		c.fileOrPEM(pair.at+".keyFile", pair.key)
		checkInlineKeyPair(c, pair)
	}
	for _, ca := range c.cfg.authorities() {
		c.fileOrPEM(ca.at, ca.file)
		checkInlineAuthority(c, ca.at, ca.file)
	}
	if len(t.Certificates) == 0 && t.DefaultCertificate() == nil {
		t.warnIfSelfSigned(c)
	}
	suites := cipherSuites()
	for _, name := range sortedKeys(t.Options) {
		t.Options[name].check(c, "tls.options."+name, suites)
	}
	for _, t := range c.cfg.httpTransports() {
		checkTLSVersions(c, t.at, t.MinVersion, t.MaxVersion)
		c.listed(t.at+".cipherSuites", t.CipherSuites, suites, "cipher suite")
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
	if at := terminatesTLS(c); at != "" {
		c.warn(at, "terminates TLS, but tls.certificates is empty: clients get a self-signed certificate, which they reject",
			"add certFile and keyFile to tls.certificates")
	}
}

// resolves reports whether there is a resolver of certificates with that name.
func (c *checker) resolves(name string) bool { return c.cfg.CertificatesResolvers[name] != nil }

// terminatesTLS returns the path of the first setting that terminates TLS without a resolver of certificates, "" if there is none.
func terminatesTLS(c *checker) string {
	for _, name := range sortedKeys(c.cfg.TCP.Routers) {
		if t := c.cfg.TCP.Routers[name].TLS; t != nil && !t.Passthrough && !c.resolves(t.CertResolver) {
			return "tcp.routers." + name + ".tls"
		}
	}
	if c.cfg.HTTP == nil {
		return ""
	}
	for _, name := range sortedKeys(c.cfg.HTTP.Routers) {
		if t := c.cfg.HTTP.Routers[name].TLS; t != nil && !c.resolves(t.CertResolver) {
			return "http.routers." + name + ".tls"
		}
	}
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		if t := c.cfg.EntryPoints[name].HTTP.TLS; t != nil && !c.resolves(t.CertResolver) && len(c.cfg.HTTP.Routers) > 0 {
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

// checkTLSVersions checks that the minimum is not above the maximum.
func checkTLSVersions(c *checker, at, minVersion, maxVersion string) {
	// The names of the versions sort as the versions do.
	if maxVersion != "" && maxVersion < minVersion {
		c.failf(at+".maxVersion", "%s is lower than minVersion %s", maxVersion, minVersion)
	}
}

// notContent rejects PEM text instead of a file name. Traefik accepts both.
func (c *checker) notContent(at, file string) {
	if strings.Contains(file, "-----BEGIN") {
		c.fail(at, "PEM text instead of a file name: not supported by weir", "write it to a file and set its path")
	}
}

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

func (c *checker) listed(at string, written, known []string, noun string) {
	for i, name := range written {
		if slices.Contains(known, name) || name == "" {
			continue
		}
		c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("unknown %s %q", noun, abbreviated(name)), suggestion(name, known))
	}
}

func (a *ClientAuth) check(c *checker, at string) {
	a.normalize()
	verifies := a.ClientAuthType == "VerifyClientCertIfGiven" || a.ClientAuthType == "RequireAndVerifyClientCert"
	if verifies && len(a.CAFiles) == 0 && !c.brokenWithin(at) {
		c.fail(at+".caFiles", "missing", a.ClientAuthType+" needs CA certificates")
	}
}
