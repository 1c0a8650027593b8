package topology

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/plan"
)

// TLS holds the certificates, TLS settings and session ticket keys of all entrypoints.
type TLS struct {
	topology       *Topology
	certificates   atomic.Pointer[plan.CertificateIndex] // read by event loops
	configured     []*tls.Certificate                    // from files; the first is the default
	selfSigned     *tls.Certificate                      // created when first needed
	expiries       func() []admin.CertificateExpiry      // of the configured and the ACME certificates
	tlsConfigs     map[string]*tls.Config
	ticketKeys     []TicketKey // this node's keys, newest first; never empty
	peerTicketKeys []TicketKey // the other nodes' keys, newest first
}

// storeCertificates replaces all certificates. A self-signed certificate comes first if it is the configured default,
// or if a router terminates TLS and no certificate is configured.
func (a *applier) storeCertificates() (undo func(), err error) {
	certs := a.to.LoadedCertificates()
	if (len(certs) == 0 || a.to.SelfSigned) && a.to.TerminatesTLS() {
		if a.t.tls.selfSigned == nil {
			if a.t.tls.selfSigned, err = newSelfSigned(a.now); err != nil {
				return nil, err
			}
		}
		certs = slices.Insert(certs, 0, a.t.tls.selfSigned)
	}
	before := a.t.tls.configured
	a.t.tls.configured = certs
	a.t.options.ACME.Load(a.to.ACME)
	a.oldCertificates = a.t.tls.certificates.Swap(a.t.tls.buildIndex(a.to))
	return func() { a.t.tls.configured = before; a.t.tls.certificates.Store(a.oldCertificates) }, nil
}

// selfSignedLifetime exceeds the uptime of any process. Clients reject the certificate anyway.
const selfSignedLifetime = 10 * 365 * 24 * time.Hour

// newSelfSigned creates the certificate that is used while none is configured.
func newSelfSigned(now time.Time) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a key: %w", err)
	}
	template := &x509.Certificate{ // gets a random serial number
		Subject:     pkix.Name{CommonName: "weir self-signed"},
		DNSNames:    []string{"weir.invalid"},
		NotBefore:   now.Add(-time.Hour),
		NotAfter:    now.Add(selfSignedLifetime),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create a self-signed certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the self-signed certificate: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}

// Refresh activates the certificates that ACME has obtained since the last reload.
func (c *TLS) Refresh() {
	if c.topology.loop.Phase().Stopping() {
		return
	}
	was := c.certificates.Swap(c.buildIndex(c.topology.plan))
	c.updateExpiries()
	c.renewClients(was)
	c.topology.Publish()
}

// buildIndex indexes the configured certificates and the ACME certificates. An ACME certificate is the default only if
// the configuration says so, because a client that sends no server name must not learn one.
func (c *TLS) buildIndex(p *plan.Plan) *plan.CertificateIndex {
	certs := slices.Concat(c.configured, c.topology.options.ACME.Certificates(p.ACME))
	all := &plan.CertificateIndex{Index: c.certificates.Load().Update(certs)}
	if own := all.ForName(p.ACME.DefaultName, true); p.ACME.DefaultName != "" && len(own) > 0 {
		all.Fallback = own
	}
	if slices.ContainsFunc(p.ACME.Resolvers, func(r acme.Resolver) bool { return r.OnDemand != nil }) {
		all.OnUnknownName = c.topology.options.ACME.RequestOnDemand
	}
	return all
}

// renewClients gradually closes HTTP connections whose clients would now get another certificate or other TLS settings.
// was is the previous index, or nil if the certificates have not changed.
func (c *TLS) renewClients(was *plan.CertificateIndex) {
	is := c.certificates.Load()
	changed := func(name string) bool { return was != nil && !plan.SameCertificates(was, is, name) }
	for _, e := range c.topology.http.entrypoints {
		e.Renew(changed)
	}
	for _, l := range c.topology.http3.listeners {
		l.Renew(changed)
	}
}

// updateExpiries discards the expiry dates. The next reader collects them, because that visits every certificate.
func (c *TLS) updateExpiries() {
	configured, manager := plan.CertificateExpiries(c.topology.plan), c.topology.options.ACME
	c.expiries = sync.OnceValue(func() []admin.CertificateExpiry {
		all := configured()
		for _, s := range manager.States() {
			if s.Leaf != nil {
				names := strings.Join(certindex.Names(s.Leaf), " ")
				all = append(all, admin.CertificateExpiry{File: s.File, Name: names, At: s.Leaf.NotAfter})
			}
		}
		return all
	})
}

// Certificates returns the certificates that are being served. It is safe on any goroutine.
func (c *TLS) Certificates() *plan.CertificateIndex { return c.certificates.Load() }
