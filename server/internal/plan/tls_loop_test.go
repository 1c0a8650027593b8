package plan

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"testing"
)

type loopConn struct {
	net.Conn
	left bool
}

func (c *loopConn) LeaveLoop() { c.left = true }

func TestSlowKeysLeaveTheLoop(t *testing.T) {
	for name, key := range map[string]any{
		"P-256": &ecdsa.PrivateKey{PublicKey: ecdsa.PublicKey{Curve: elliptic.P256()}},
		"P-384": &ecdsa.PrivateKey{PublicKey: ecdsa.PublicKey{Curve: elliptic.P384()}},
		"RSA":   new(rsa.PrivateKey),
	} {
		var store atomic.Pointer[CertificateIndex]
		store.Store(NewCertificateIndex([]*tls.Certificate{{Leaf: new(x509.Certificate), PrivateKey: key}}))
		var conn loopConn
		_, err := NewTLSConfig(TLS{}, &store).GetCertificate(&tls.ClientHelloInfo{ServerName: "a.example", Conn: &conn})
		if err != nil || conn.left != (name != "P-256") {
			t.Errorf("%s: left the loop: %v, error %v", name, conn.left, err)
		}
	}
}
