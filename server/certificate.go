package server

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
)

// certificatePlan is a certificate chain and its key.
type certificatePlan struct {
	certFile, keyFile string // for people; without a file, where the configuration has them
	chain, key        []byte // PEM

	limited bool     // the certificate is served only for names, see limitCertificates
	names   []string // sorted
	except  []string // sorted; names that a wildcard in names is not served for
}

// load parses the certificate, including its Leaf. The Leaf of a limited certificate has the names that it is served for, and
// the exceptions in ExcludedDNSDomains; clients get the chain unchanged.
func (p certificatePlan) load() (*tls.Certificate, error) {
	cert, err := config.ParseKeyPair(p.chain, p.key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key: %w", p.certFile, p.keyFile, err)
	}
	leaf := *cert.Leaf
	leaf.ExcludedDNSDomains = p.except
	if p.limited {
		leaf.DNSNames, leaf.IPAddresses, leaf.Subject.CommonName = p.names, nil, ""
	}
	cert.Leaf = &leaf
	return cert, nil
}

// pem returns the content of a file, or the PEM text that is in the place of its name.
func (c *compiler) pem(value string) []byte {
	if text, ok := config.PEM(value); ok {
		return text
	}
	content := c.files[value]
	if text, ok := config.PEM(string(content)); ok {
		return text
	}
	return content
}

// certificate plans a certificate and its key, each the name of a file or PEM text, and reports at a path if they do not fit.
func (c *compiler) certificate(at, cert, key string) (p certificatePlan, ok bool) {
	p, leaf := c.keyPair(at, cert, key)
	return p, leaf != nil
}

// keyPair is like certificate, and returns the parsed certificate; nil = invalid.
func (c *compiler) keyPair(at, cert, key string) (certificatePlan, *x509.Certificate) {
	p := certificatePlan{certFile: config.FileName(cert, at), keyFile: config.FileName(key, at), chain: c.pem(cert), key: c.pem(key)}
	loaded, err := p.load()
	if err != nil {
		c.fail(at, err.Error(), "")
		return p, nil
	}
	return p, loaded.Leaf
}

// certificates plans the configured certificates, the default one first, and reports those that are invalid.
func (c *compiler) certificates() {
	var all []configuredCertificate
	add := func(at, cert, key string) {
		if p, leaf := c.keyPair(at, cert, key); leaf != nil {
			all = append(all, configuredCertificate{p, at, certificateNames(leaf)})
		}
	}
	c.plan.selfSigned = c.cfg.TLS.SelfSigned()
	if store, d := c.cfg.TLS.DefaultStore(); d != nil {
		add("tls.stores."+store+".defaultCertificate", d.CertFile, d.KeyFile)
	}
	for i, cert := range c.cfg.TLS.Certificates {
		add(c.cfg.CertificatePath(i), cert.CertFile, cert.KeyFile)
	}
	limited, selfSigned, warning := limitCertificates(c.cfg, all)
	c.plan.selfSigned = c.plan.selfSigned || selfSigned
	for _, cert := range limited {
		c.plan.certificates = append(c.plan.certificates, cert.plan)
	}
	if warning != "" {
		c.warn(warning, "the files and the oldest claim on a host take precedence; tls.claims assigns a host to a namespace")
	}
}

// caFiles returns the certificates of several CA files as one PEM text.
func (c *compiler) caFiles(at string, files []string) []byte {
	var all []byte
	for i, file := range files {
		pem := c.caFile(fmt.Sprintf("%s[%d]", at, i), file)
		all = append(append(all, bytes.TrimSpace(pem)...), '\n')
	}
	return all
}

// caFile returns the certificates of a CA file.
func (c *compiler) caFile(at, file string) []byte {
	pem := c.pem(file)
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		c.fail(at, config.FileName(file, "the text")+" holds no certificate", "it must be PEM")
	}
	return pem
}

// storeCertificates replaces all certificates. A self-signed one comes first if it is the default, or if none is
// configured although a router terminates TLS.
func (a *applier) storeCertificates() (undo func(), err error) {
	var certs []*tls.Certificate
	for _, p := range a.to.certificates {
		cert, err := p.load()
		if err != nil {
			return nil, err
		}
		certs = append(certs, cert)
	}
	if (len(certs) == 0 || a.to.selfSigned) && a.to.terminates() {
		if a.selfSigned == nil {
			if a.selfSigned, err = newSelfSigned(a.now); err != nil {
				return nil, err
			}
		}
		certs = slices.Insert(certs, 0, a.selfSigned)
	}
	before := a.configured
	a.configured = certs
	a.ordered.Open(a.to.acme)
	a.oldCertificates = a.certificates.Swap(a.withOrdered(a.to))
	return func() { a.configured = before; a.certificates.Store(a.oldCertificates) }, nil
}

// renewTLS closes client connections, spread over some minutes, whose certificate or TLS settings are no longer in force.
func (a *applier) renewTLS(steps []step) {
	if !slices.ContainsFunc(steps, func(s step) bool { return s.do == storeCertificate || s.do == makeTLS || s.do == setEntrypoint }) {
		return
	}
	a.renewClients(a.oldCertificates)
}

// selfSignedLifetime exceeds the uptime of any process. Clients reject the certificate anyway.
const selfSignedLifetime = 10 * 365 * 24 * time.Hour

// newSelfSigned creates the certificate that is used while none is configured.
func newSelfSigned(now time.Time) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("make a serial number: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: "weir self-signed"},
		DNSNames:     []string{"weir.invalid"},
		NotBefore:    now.Add(-time.Hour),
		NotAfter:     now.Add(selfSignedLifetime),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the certificate made: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}
