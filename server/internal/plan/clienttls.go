package plan

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/weirlb/weir/config"
)

// ClientTLS holds the TLS settings for connections that weir opens.
type ClientTLS struct {
	serverName   string // empty means the server's address
	insecure     bool
	rootCAs      []byte        // PEM; empty means the system's CAs
	certificates []Certificate // client certificates
	min, max     uint16
	suites       []uint16
	peers        peerNames
}

// readSystemCAs preloads the system's CAs, so that loading does not count against the first handshake's connect
// timeout. crypto/x509 caches the result, and handshakes report any error.
var readSystemCAs = sync.OnceFunc(func() { _, _ = x509.SystemCertPool() })

// NewClientTLS creates the tls.Config for the settings. It returns nil if p is nil.
func NewClientTLS(p *ClientTLS) *tls.Config {
	if p == nil {
		return nil
	}
	c := &tls.Config{
		ServerName:         p.serverName,
		InsecureSkipVerify: p.insecure,
		RootCAs:            certPool(p.rootCAs),
		MinVersion:         p.min,
		MaxVersion:         p.max,
		CipherSuites:       p.suites,
		NextProtos:         []string{"http/1.1"},
		ClientSessionCache: tls.NewLRUClientSessionCache(64 * runtime.GOMAXPROCS(0)),
	}
	if c.RootCAs == nil && (!p.insecure || p.peers.given()) {
		readSystemCAs()
	}
	for _, cert := range loadAll(p.certificates) {
		c.Certificates = append(c.Certificates, *cert)
	}
	p.peers.verify(c)
	return c
}

// clientTLS compiles the TLS settings for the servers of a load balancer.
func (c *compiler) clientTLS(at string, t *config.HTTPServersTransport) *ClientTLS {
	p := &ClientTLS{
		serverName: t.ServerName, insecure: t.InsecureSkipVerify,
		min: tlsVersions[t.MinVersion], max: tlsVersions[t.MaxVersion], suites: suitesOf(t.CipherSuites),
		peers: peerNamesOf(t.PeerCertURI, t.PeerCertSANs),
	}
	p.rootCAs = c.caFiles(at+".serversTransport.rootCAs", t.RootCAs)
	for i, own := range t.Certificates {
		here := fmt.Sprintf("%s.serversTransport.certificates[%d]", at, i)
		p.certificates = append(p.certificates, c.certificate(here, own.CertFile, own.KeyFile))
	}
	return p
}

// tcpTLS is clientTLS for a TCP load balancer. It returns nil if t is nil.
func (c *compiler) tcpTLS(at string, t *config.ServerTLS) *ClientTLS {
	if t == nil {
		return nil
	}
	return c.clientTLS(at, &config.HTTPServersTransport{
		ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, MinVersion: "VersionTLS12",
		RootCAs: t.RootCAs, Certificates: t.Certificates, PeerCertURI: t.PeerCertURI, PeerCertSANs: t.PeerCertSANs,
	})
}

// calloutTLS compiles the TLS settings for weir's own requests, such as those for forwardAuth or tracing.
func (c *compiler) calloutTLS(at, ca, cert, key string, insecure bool) *ClientTLS {
	p := &ClientTLS{insecure: insecure, min: tls.VersionTLS12}
	if ca != "" {
		p.rootCAs = c.caFile(at+".ca", ca)
	}
	if cert != "" {
		p.certificates = []Certificate{c.certificate(at, cert, key)}
	}
	return p
}

// peerNames lists names of which a server's certificate must have one, in addition to the usual verification.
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

var errPeerName = errors.New("the server's certificate has none of the names in peerCertURI and peerCertSANs")

// verify makes c check the names. It verifies the chain even with insecureSkipVerify, because anybody can create a
// certificate with these names.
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
