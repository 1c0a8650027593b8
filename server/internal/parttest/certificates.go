package parttest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Leaf returns the first certificate of a chain.
func Leaf(t *testing.T, c *weirtest.Certificate) *x509.Certificate {
	t.Helper()
	leaf, err := x509.ParseCertificate(c.TLS.Certificate[0])
	must(t, err)
	return leaf
}

// WriteCertificate writes a certificate to a PEM file.
func WriteCertificate(t *testing.T, file string, cert *x509.Certificate) {
	t.Helper()
	must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}), 0o600))
}

// ClientCA issues and revokes client certificates.
type ClientCA struct {
	t    *testing.T
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewClientCA returns a CA that is valid for an hour.
func NewClientCA(t *testing.T) *ClientCA {
	t.Helper()
	ca := &ClientCA{t: t}
	self := ca.issue(1, "staff", &x509.Certificate{
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		SubjectKeyId: []byte{1},
	})
	ca.Cert, ca.key = self.Leaf, self.PrivateKey.(*ecdsa.PrivateKey)
	return ca
}

// issue completes and signs a template. The certificate is self-signed if the CA has none yet.
func (ca *ClientCA) issue(serial int64, name string, template *x509.Certificate) tls.Certificate {
	template.SerialNumber, template.Subject = big.NewInt(serial), pkix.Name{CommonName: name}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(ca.t, err)
	issuer, issuerKey := cmp.Or(ca.Cert, template), cmp.Or(ca.key, key)
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), issuerKey)
	must(ca.t, err)
	leaf, err := x509.ParseCertificate(der)
	must(ca.t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// Client issues a client certificate.
func (ca *ClientCA) Client(serial int64) tls.Certificate {
	return ca.issue(serial, "client", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
}

// WriteRevoked writes a revocation list with the given serial numbers to a PEM file.
func (ca *ClientCA) WriteRevoked(file string, number int64, serials ...int64) {
	now := time.Now()
	list := &x509.RevocationList{Number: big.NewInt(number), ThisUpdate: now, NextUpdate: now.Add(time.Hour)}
	for _, serial := range serials {
		entry := x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: now}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca.Cert, ca.key)
	must(ca.t, err)
	must(ca.t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}), 0o600))
}
