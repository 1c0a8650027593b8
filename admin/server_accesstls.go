package admin

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"
)

// newTLSConfig returns the TLS settings of the endpoint, nil if it has no certificate. Client certificates are optional
// and verified with each request, so that a removed CA takes effect on open connections, too.
func newTLSConfig(a Access) *tls.Config {
	if a.Certificate == nil {
		return nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*a.Certificate}, NextProtos: []string{"http/1.1"}}
	if a.ClientCAs != nil {
		c.ClientAuth, c.ClientCAs = tls.RequestClientCert, a.ClientCAs
	}
	return c
}

// userOfCertificate returns the user of a verified client certificate that has a role.
func (a *access) userOfCertificate(c *tls.ConnectionState, now time.Time) (user, bool) {
	if a.ClientCAs == nil || c == nil || len(c.PeerCertificates) == 0 {
		return user{}, false
	}
	leaf, between := c.PeerCertificates[0], x509.NewCertPool()
	for _, cert := range c.PeerCertificates[1:] {
		between.AddCert(cert)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: a.ClientCAs, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return user{}, false
	}
	names := certificateNames(leaf)
	for _, name := range names {
		if role, ok := a.Roles[name]; ok && name != "*" {
			return user{name: name, role: role, login: "certificate"}, true
		}
	}
	role, ok := a.Roles["*"]
	if !ok {
		return user{}, false
	}
	return user{name: names[0], role: role, login: "certificate"}, true
}

// certificateNames returns the common name and the subject alternative names. There is at least one, possibly empty.
func certificateNames(cert *x509.Certificate) []string {
	var names []string
	if cert.Subject.CommonName != "" {
		names = append(names, cert.Subject.CommonName)
	}
	names = append(append(names, cert.DNSNames...), cert.EmailAddresses...)
	for _, u := range cert.URIs {
		names = append(names, u.String())
	}
	if len(names) == 0 {
		names = []string{cert.Subject.String()}
	}
	return names
}

// tlsListener serves TLS while the active Access has a certificate.
type tlsListener struct {
	net.Listener
	current func() *access
}

func (l *tlsListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if c := l.current().tls; c != nil {
		return tls.Server(conn, c), nil
	}
	return conn, nil
}
