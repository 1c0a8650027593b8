package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// clientCA issues certificates for clients, and revokes them.
type clientCA struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newClientCA(t *testing.T) *clientCA {
	t.Helper()
	ca := &clientCA{t: t}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "staff"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, SubjectKeyId: []byte{1},
	}
	ca.cert, ca.key = template, ca.newKey()
	cert := ca.issue(template, ca.key)
	ca.cert = cert.Leaf
	return ca
}

func (ca *clientCA) newKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		ca.t.Fatal(err)
	}
	return key
}

func (ca *clientCA) issue(template *x509.Certificate, key *ecdsa.PrivateKey) tls.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, key.Public(), ca.key)
	if err != nil {
		ca.t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		ca.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func (ca *clientCA) client(serial int64) tls.Certificate {
	return ca.issue(&x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "client"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.newKey())
}

// list writes a revocation list.
func (ca *clientCA) list(file string, number int64, serials ...int64) {
	list := &x509.RevocationList{Number: big.NewInt(number), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, serial := range serials {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca.cert, ca.key)
	if err != nil {
		ca.t.Fatal(err)
	}
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}), 0o600); err != nil {
		ca.t.Fatal(err)
	}
}

// A revoked client is refused, also one that resumes a session from before, as soon as the list is read again.
func TestRevokedClients(t *testing.T) {
	ca, own, dir, addr := newClientCA(t), weirtest.CA(t).Server("a.example"), t.TempDir(), weirtest.FreeAddr(t)
	caFile, listFile := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "revoked.pem")
	writeCertificate(t, caFile, ca.cert)
	ca.list(listFile, 1, 7)
	text := fmt.Sprintf(`
entryPoints: { secure: { address: %q } }
tls:
  certificates: [ { certFile: %q, keyFile: %q } ]
  options: { default: { clientAuth: { caFiles: [ %q ], crlFiles: [ %q ] } } }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, addr, own.CertFile, own.KeyFile, caFile, listFile, "`", "`")
	r := start(t, text)
	config := func(cert tls.Certificate) *tls.Config {
		return &tls.Config{ServerName: "a.example", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, Certificates: []tls.Certificate{cert}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	}
	accepted := func(c *tls.Config) bool {
		conn, err := tls.Dial("tcp", addr, c)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
	good, bad := config(ca.client(8)), config(ca.client(7))
	if !accepted(good) || accepted(bad) {
		t.Error("the list has no effect, or too much")
	}
	ca.list(listFile, 2, 7, 8)
	r.signals <- syscall.SIGHUP
	r.eventually(func() bool { return !accepted(good) }, "the new list has no effect")

	other := newClientCA(t)
	other.list(listFile, 3)
	cfg := parse(t, text)
	contents, err := readFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := compile(cfg, contents); err == nil || !strings.Contains(err.Error(), "signed by none of the CAs") {
		t.Errorf("a list of another CA: %v", err)
	}
}

// A file may have the lists of several CAs, and all of them count.
func TestSeveralRevocationListsInAFile(t *testing.T) {
	dir := t.TempDir()
	var cas, lists []string
	var clients []*x509.Certificate
	for i := range 2 {
		ca, caFile, listFile := newClientCA(t), filepath.Join(dir, fmt.Sprint("ca", i)), filepath.Join(dir, fmt.Sprint("list", i))
		writeCertificate(t, caFile, ca.cert)
		ca.list(listFile, 1, int64(7+i))
		text, err := os.ReadFile(listFile)
		if err != nil {
			t.Fatal(err)
		}
		cas, lists, clients = append(cas, caFile), append(lists, string(text)), append(clients, ca.client(int64(7+i)).Leaf)
	}
	all := filepath.Join(dir, "all")
	compiled := func(text string) (*plan, error) {
		if err := os.WriteFile(all, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg := parse(t, fmt.Sprintf(`
entryPoints: { secure: { address: ":443" } }
tls: { options: { default: { clientAuth: { caFiles: [ %q, %q ], crlFiles: [ %q ] } } } }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, cas[0], cas[1], all, "`", "`"))
		contents, err := readFiles(cfg)
		if err != nil {
			t.Fatal(err)
		}
		return compile(cfg, contents)
	}
	p, err := compiled(lists[0] + lists[1])
	if err != nil {
		t.Fatal(err)
	}
	for _, options := range p.tls {
		for _, client := range clients {
			if !revokedBy(options.revoked).has([]*x509.Certificate{client}) {
				t.Errorf("the certificate %s is not refused", client.SerialNumber)
			}
		}
	}
	for _, text := range []string{lists[0] + lists[1][:len(lists[1])/2], "", "text"} {
		if _, err := compiled(text); err == nil || !strings.Contains(err.Error(), "no revocation list") {
			t.Errorf("%.20q...: %v", text, err)
		}
	}
}
