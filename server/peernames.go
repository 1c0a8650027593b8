package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"

	"github.com/weirlb/weir/config"
)

// peerNames are names of which the certificate of a server must have one, beside that for which it is verified in any case.
type peerNames struct{ dns, uris []string }

func peerNamesOf(uri string, names []config.CertificateName) (p peerNames) {
	if uri != "" {
		p.uris = []string{uri}
	}
	for _, n := range names {
		if n.Type == "URI" {
			p.uris = append(p.uris, n.Value)
		} else {
			p.dns = append(p.dns, n.Value)
		}
	}
	return p
}

func (p peerNames) given() bool { return len(p.dns)+len(p.uris) > 0 }

var errPeerName = errors.New("the certificate of the server has none of the names in peerCertURI and peerCertSANs")

// verify sets the check of a certificate. Without it, insecureSkipVerify would accept the names of a certificate that anybody can make.
func (p peerNames) verify(c *tls.Config) {
	if !p.given() {
		return
	}
	unverified := c.InsecureSkipVerify
	c.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		if unverified {
			chain := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
			for _, cert := range state.PeerCertificates[1:] {
				chain.Intermediates.AddCert(cert)
			}
			if _, err := leaf.Verify(chain); err != nil {
				return err
			}
		}
		named := slices.ContainsFunc(p.dns, func(name string) bool { return leaf.VerifyHostname(name) == nil })
		for _, uri := range leaf.URIs {
			named = named || slices.Contains(p.uris, uri.String())
		}
		if !named {
			return errPeerName
		}
		return nil
	}
}
