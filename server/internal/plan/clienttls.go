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

// ClientTLS is the client side of TLS.
type ClientTLS struct {
	serverName   string // empty = the server's address
	insecure     bool
	rootCAs      []byte        // PEM; empty = the system's
	certificates []Certificate // client certificates
	min, max     uint16
	suites       []uint16
	peers        peerNames
}

// readSystemCAs loads the system's CAs, so that the first handshake does not do it within its connect timeout. crypto/x509 caches the
// result, and a handshake reports the error.
var readSystemCAs = sync.OnceFunc(func() { _, _ = x509.SystemCertPool() })

func NewClientTLS(p *ClientTLS) *tls.Config {
	c := &tls.Config{
		ServerName:         p.serverName,
		InsecureSkipVerify: p.insecure,
		MinVersion:         p.min,
		MaxVersion:         p.max,
		CipherSuites:       p.suites,
		NextProtos:         []string{"http/1.1"},
		ClientSessionCache: tls.NewLRUClientSessionCache(64 * runtime.GOMAXPROCS(0)),
	}
	if len(p.rootCAs) > 0 {
		c.RootCAs = x509.NewCertPool()
		c.RootCAs.AppendCertsFromPEM(p.rootCAs)
	} else if !p.insecure || p.peers.given() {
		readSystemCAs()
	}
	for _, own := range p.certificates {
		if cert, err := own.Load(); err == nil { // compile has loaded it before
			c.Certificates = append(c.Certificates, *cert)
		}
	}
	p.peers.verify(c)
	return c
}

// clientTLS plans TLS to the backends of a load balancer.
func (c *compiler) clientTLS(at string, t *config.HTTPServersTransport) *ClientTLS {
	p := &ClientTLS{
		serverName: t.ServerName, insecure: t.InsecureSkipVerify,
		min: tlsVersions[t.MinVersion], max: tlsVersions[t.MaxVersion], suites: suitesOf(t.CipherSuites),
		peers: peerNamesOf(t.PeerCertURI, t.PeerCertSANs),
	}
	p.rootCAs = c.caFiles(at+".serversTransport.rootCAs", t.RootCAs)
	for i, own := range t.Certificates {
		if cert, ok := c.certificate(fmt.Sprintf("%s.serversTransport.certificates[%d]", at, i), own.CertFile, own.KeyFile); ok {
			p.certificates = append(p.certificates, cert)
		}
	}
	return p
}

// tcpTLS plans TLS to the backends of a TCP load balancer, nil if it has none.
func (c *compiler) tcpTLS(at string, t *config.ServerTLS) *ClientTLS {
	if t == nil {
		return nil
	}
	return c.clientTLS(at, &config.HTTPServersTransport{
		ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, RootCAs: t.RootCAs, Certificates: t.Certificates,
		PeerCertURI: t.PeerCertURI, PeerCertSANs: t.PeerCertSANs, MinVersion: "VersionTLS12",
	})
}

// calloutTLS plans TLS to a server that weir itself sends requests to, such as that of forwardAuth or tracing.
func (c *compiler) calloutTLS(at, ca, cert, key string, insecure bool) *ClientTLS {
	p := &ClientTLS{insecure: insecure, min: tls.VersionTLS12}
	if ca != "" {
		p.rootCAs = c.caFile(at+".ca", ca)
	}
	if cert != "" {
		own, _ := c.certificate(at, cert, key)
		p.certificates = []Certificate{own}
	}
	return p
}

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
