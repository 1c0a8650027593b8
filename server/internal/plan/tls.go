package plan

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirlb/weir/internal/rule"
)

// TLS says how to terminate TLS: an entry of tls.options, with the ALPN protocols. TicketScope hashes the field names.
type TLS struct {
	min, max  uint16 // a max of zero means the highest supported version
	suites    []uint16
	curves    []tls.CurveID
	auth      tls.ClientAuthType
	clientCAs []byte   // PEM
	revoked   [][]byte // revocation lists in DER
	strict    bool     // refuse clients if no certificate has the requested name
	noTickets bool     // disable session resumption
	protocols []string
	alpn      alpnChoice // how protocols are negotiated
}

// RequiresClientCert reports whether clients must present a certificate.
func (p TLS) RequiresClientCert() bool {
	return p.auth == tls.RequireAnyClientCert || p.auth == tls.RequireAndVerifyClientCert
}

var tlsVersions = map[string]uint16{
	"VersionTLS10": tls.VersionTLS10, "VersionTLS11": tls.VersionTLS11,
	"VersionTLS12": tls.VersionTLS12, "VersionTLS13": tls.VersionTLS13,
}

var tlsCurves = map[string]tls.CurveID{
	"X25519MLKEM768": tls.X25519MLKEM768, "X25519": tls.X25519,
	"CurveP256": tls.CurveP256, "CurveP384": tls.CurveP384, "CurveP521": tls.CurveP521,
}

var clientAuths = map[string]tls.ClientAuthType{
	"NoClientCert": tls.NoClientCert, "RequestClientCert": tls.RequestClientCert,
	"RequireAnyClientCert": tls.RequireAnyClientCert, "VerifyClientCertIfGiven": tls.VerifyClientCertIfGiven,
	"RequireAndVerifyClientCert": tls.RequireAndVerifyClientCert,
}

// routerTLS compiles an entry of tls.options for a TCP router, and returns its key in Plan.TLS. Routers with equal
// settings share a key, and therefore a tls.Config and its session tickets.
func (c *compiler) routerTLS(name string, expr rule.Expr) string {
	key := cmp.Or(name, "default")
	p := c.tlsOptions(key)
	if len(p.protocols) == 0 {
		if p.protocols = rule.RequiredALPN(expr); len(p.protocols) > 0 {
			key += " with ALPN " + strings.Join(p.protocols, ", ")
		} else {
			p.alpn = alpnClientChoice
		}
	}
	c.plan.TLS[key] = p
	return key
}

func (c *compiler) tlsOptions(name string) TLS {
	o := c.cfg.TLS.Options[name]
	if o == nil {
		return TLS{min: tls.VersionTLS12} // the default options need not be configured
	}
	p := TLS{
		min: tlsVersions[o.MinVersion], max: tlsVersions[o.MaxVersion], suites: suitesOf(o.CipherSuites),
		strict: o.SniStrict, noTickets: o.DisableSessionTickets, protocols: slices.Clone(o.ALPNProtocols),
	}
	for _, curve := range o.CurvePreferences {
		p.curves = append(p.curves, tlsCurves[curve])
	}
	if o.ClientAuth != nil {
		p.auth = clientAuths[o.ClientAuth.ClientAuthType]
		p.clientCAs = c.caFiles("tls.options."+name+".clientAuth.caFiles", o.ClientAuth.CAFiles)
		p.revoked = c.revocationLists("tls.options."+name+".clientAuth.crlFiles", o.ClientAuth.CRLFiles, p.clientCAs)
	}
	return p
}

func suitesOf(names []string) (suites []uint16) {
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if slices.Contains(names, s.Name) {
			suites = append(suites, s.ID)
		}
	}
	return suites
}

// NewTLSConfig creates the tls.Config for terminating TLS. Each handshake looks up its certificate in store, so new
// certificates need no new tls.Config, and session tickets stay valid.
func NewTLSConfig(p TLS, store *atomic.Pointer[CertificateIndex]) *tls.Config {
	c := &tls.Config{
		MinVersion:             p.min,
		MaxVersion:             p.max,
		CipherSuites:           p.suites,
		CurvePreferences:       p.curves,
		ClientAuth:             p.auth,
		ClientCAs:              certPool(p.clientCAs),
		SessionTicketsDisabled: p.noTickets,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			// For a nil certificate, crypto/tls sends the alert unrecognized_name (RFC 6066, section 3).
			cert := store.Load().find(hello, p.strict)
			if cert != nil && !signsQuickly(cert) {
				leaveLoop(hello)
			}
			return cert, nil
		},
	}
	p.configureALPN(c)
	if len(p.revoked) > 0 {
		c.VerifyConnection = revokedBy(p.revoked).verify
	}
	return c
}

// signsQuickly reports whether a signature takes only tens of microseconds.
func signsQuickly(cert *tls.Certificate) bool {
	switch key := cert.PrivateKey.(type) {
	case *ecdsa.PrivateKey:
		return key.Curve == elliptic.P256()
	case ed25519.PrivateKey:
		return true
	}
	return false
}

// leaveLoop moves a handshake off its event loop. See l4.Options.InlineHandshakes.
func leaveLoop(hello *tls.ClientHelloInfo) {
	if c, ok := hello.Conn.(interface{ LeaveLoop() }); ok {
		c.LeaveLoop()
	}
}

// TicketScope returns the hash from which the session ticket keys of these settings are derived, and false if tickets
// are disabled. The names of the fields are part of the hash: if they change, sessions do not resume across that
// upgrade.
func (p TLS) TicketScope(name string) (hash [sha256.Size]byte, ok bool) {
	if p.noTickets {
		return hash, false
	}
	return sha256.Sum256(fmt.Appendf(nil, "%s %+v", name, p)), true
}
