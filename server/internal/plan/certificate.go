package plan

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/weirlb/weir/config"
)

// Certificate is a certificate chain and its key.
type Certificate struct {
	CertFile, keyFile string // for people; without a file, where the configuration has them
	Chain, key        []byte // PEM

	limited bool     // the certificate is served only for names, see limitCertificates
	names   []string // sorted
	except  []string // sorted; names that a wildcard in names is not served for
}

// Load parses the certificate, including its Leaf. The Leaf of a limited certificate has the names that it is served for, and
// the exceptions in ExcludedDNSDomains; clients get the chain unchanged.
func (p Certificate) Load() (*tls.Certificate, error) {
	cert, err := config.ParseKeyPair(p.Chain, p.key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key: %w", p.CertFile, p.keyFile, err)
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
func (c *compiler) certificate(at, cert, key string) (p Certificate, ok bool) {
	p, leaf := c.keyPair(at, cert, key)
	return p, leaf != nil
}

// keyPair is like certificate, and returns the parsed certificate; nil = invalid.
func (c *compiler) keyPair(at, cert, key string) (Certificate, *x509.Certificate) {
	p := Certificate{CertFile: config.FileName(cert, at), keyFile: config.FileName(key, at), Chain: c.pem(cert), key: c.pem(key)}
	loaded, err := p.Load()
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
			all = append(all, configuredCertificate{p, at, CertificateNames(leaf)})
		}
	}
	c.plan.SelfSigned = c.cfg.TLS.SelfSigned()
	if store, d := c.cfg.TLS.DefaultStore(); d != nil {
		add("tls.stores."+store+".defaultCertificate", d.CertFile, d.KeyFile)
	}
	for i, cert := range c.cfg.TLS.Certificates {
		add(c.cfg.CertificatePath(i), cert.CertFile, cert.KeyFile)
	}
	limited, selfSigned, warning := limitCertificates(c.cfg, all)
	c.plan.SelfSigned = c.plan.SelfSigned || selfSigned
	for _, cert := range limited {
		c.plan.Certificates = append(c.plan.Certificates, cert.plan)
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
