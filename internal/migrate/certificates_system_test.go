//go:build system

package migrate_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// writeCertificates writes an authority with a revocation list and its certificates, and a client of another authority.
// The lab's servers then ask for a client certificate.
func (l *lab) writeCertificates() {
	encode := func(kind string, der []byte, err error) string {
		l.must(err)
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	l.must(err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	keyText := encode("PRIVATE KEY", der, err)
	from, until := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "ca"}, SubjectKeyId: []byte{1}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err = x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	l.write("ca.pem", encode("CERTIFICATE", der, err))
	for i, name := range []string{"revoked", "ada", "site"} {
		der, err = x509.CreateCertificate(rand.Reader, &x509.Certificate{
			SerialNumber: big.NewInt(int64(i + 1)), Subject: pkix.Name{CommonName: name},
			DNSNames: []string{name + ".test"}, NotBefore: from, NotAfter: until,
		}, ca, key.Public(), key)
		l.write(name+".pem", encode("CERTIFICATE", der, err)+keyText)
	}
	l.tls.Certificates = []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}
	l.tls.ClientAuth = tls.RequestClientCert
	l.tls.NextProtos = []string{"h2", "http/1.1"}
	der, err = x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: from, NextUpdate: until,
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(1), RevocationTime: from}},
	}, ca, key)
	l.write("crl.pem", encode("X509 CRL", der, err))

	other := weirtest.CA(l)
	l.write("other-ca.pem", readFile(l, other.File))
	l.write("stranger.pem", readFile(l, other.Client("stranger").BothFile))
}
