// Package localca is a certificate authority for host names that no public CA issues certificates for, such as
// localhost. It can also install its root certificate in the trust stores of the host.
//
// The CA's directory holds root.key (the private key and the root certificate), root.crt (the root certificate alone)
// and certificates/NAME.pem (a server certificate and its key). A certificate shares a file with its key so that one
// rename replaces both.
package localca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
)

const (
	rootLifetime   = 10 * 365 * 24 * time.Hour
	serverLifetime = 30 * 24 * time.Hour
	renewBefore    = serverLifetime / 3
)

// CA is a certificate authority that is stored in a directory. Several processes may share the directory.
type CA struct {
	dir  string
	root tls.Certificate
}

// Load reads the CA in dir. The error wraps fs.ErrNotExist if there is none.
func Load(dir string) (*CA, error) {
	file := filepath.Join(dir, "root.key")
	root, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the local CA in %s: %w", dir, err)
	}
	return &CA{dir, root}, nil
}

// Open reads the CA in dir, or creates one if there is none. It never replaces a damaged CA, which clients may trust.
func Open(dir string, now time.Time) (*CA, error) {
	if err := os.MkdirAll(filepath.Join(dir, "certificates"), 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the local CA: %w; set STATE_DIRECTORY to a writable directory", err)
	}
	// Without the lock, two processes that start together would each create a root.
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", dir, err)
	}
	ca, err := Load(dir)
	if errors.Is(err, fs.ErrNotExist) {
		template := &x509.Certificate{
			Subject:  pkix.Name{CommonName: "weir local CA " + rand.Text()[:8]},
			NotAfter: now.Add(rootLifetime), KeyUsage: x509.KeyUsageCertSign,
			IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		}
		if err := issue(filepath.Join(dir, "root.key"), template, nil, now); err != nil {
			return nil, fmt.Errorf("cannot create the local CA: %w", err)
		}
		ca, err = Load(dir)
	}
	if err != nil {
		return nil, err
	}
	statefile.RemoveLeftovers(filepath.Dir(ca.RootFile()))
	if text, _ := os.ReadFile(ca.RootFile()); string(text) == string(ca.RootPEM()) {
		return ca, nil
	}
	return ca, statefile.Write(ca.RootFile(), ca.RootPEM())
}

// RootFile returns the path of the root certificate.
func (ca *CA) RootFile() string { return filepath.Join(ca.dir, "root.crt") }

// RootPEM returns the root certificate.
func (ca *CA) RootPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.root.Leaf.Raw})
}

// Certificate returns the file with the certificate and key for a valid host name or IP address. It issues a new
// certificate if the stored one is missing, damaged, signed by another root, or due for renewal.
func (ca *CA) Certificate(name string, now time.Time) (file string, err error) {
	if now.After(ca.root.Leaf.NotAfter) {
		return "", fmt.Errorf("the local CA has expired: delete %s, then run weir trust", ca.dir)
	}
	file = filepath.Join(ca.dir, "certificates", name+".pem")
	if old, err := tls.LoadX509KeyPair(file, file); err == nil && old.Leaf.CheckSignatureFrom(ca.root.Leaf) == nil &&
		now.After(old.Leaf.NotBefore) && old.Leaf.NotAfter.Sub(now) > renewBefore {
		return file, nil
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: now.Add(serverLifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{name}
	}
	if err := issue(file, template, &ca.root, now); err != nil {
		return "", fmt.Errorf("cannot issue a certificate for %s: %w", name, err)
	}
	return file, nil
}

// Renew renews the certificates in dir that are due. It does nothing if dir has no certificates.
func Renew(dir string, now time.Time) error {
	// A directory that this user cannot read has no certificates that this process serves.
	entries, _ := os.ReadDir(filepath.Join(dir, "certificates"))
	if len(entries) == 0 {
		return nil
	}
	ca, err := Load(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), ".pem"); ok {
			_, err := ca.Certificate(name, now)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// issue writes a certificate and its new key to file. If issuer is nil, the certificate is self-signed.
func issue(file string, template *x509.Certificate, issuer *tls.Certificate, now time.Time) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.NotBefore = now.Add(-time.Hour) // for clients whose clock is behind
	cert, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	return statefile.Write(file, append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...))
}
