package protocol

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
)

// sqlTLS returns the settings for TLS with the PostgreSQL or MySQL server at addr. They verify certificates as the
// clients of these databases do. If the target has no TLS settings, they accept any certificate.
func (t target) sqlTLS(addr netip.AddrPort) *tls.Config {
	config := cmp.Or(t.tls, &tls.Config{InsecureSkipVerify: true}).Clone()
	if t.certificate != nil { // whichever CAs the server names
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.certificate, nil }
	}
	if config.InsecureSkipVerify {
		return config
	}
	name := cmp.Or(config.ServerName, t.probeAddr(addr).Addr().WithZone("").String())
	config.InsecureSkipVerify = true // VerifyConnection replaces the standard verification
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range chain[1:] {
			options.Intermediates.AddCert(cert)
		}
		if !t.skipName && !hasCommonName(chain[0], name) {
			options.DNSName = name
		}
		if _, err := chain[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		return nil
	}
	return config
}

// hasCommonName reports whether a certificate names a host in its common name, and has no alternative name of the
// host's kind. PostgreSQL's manual creates such certificates, but crypto/x509 ignores the common name.
func hasCommonName(cert *x509.Certificate, host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		return slices.Contains(cert.DNSNames, host) || (len(cert.IPAddresses) == 0 && cert.Subject.CommonName == host)
	}
	named := x509.Certificate{DNSNames: []string{cert.Subject.CommonName}}
	return len(cert.DNSNames) == 0 && named.VerifyHostname(host) == nil
}
