package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// certificate is the self-signed certificate of a balancer. The paths are empty for shapes without TLS.
type certificate struct {
	Cert   string // path of the certificate, PEM
	Key    string // path of the key, PEM
	Bundle string // path of a file with both, PEM
	der    []byte
}

// makeCertificate writes a P-256 certificate for a host name to dir.
func makeCertificate(dir, name string) (certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return certificate{}, fmt.Errorf("make a key: %w", err)
	}
	return writeCertificate(dir, name, key)
}

// makeRSACertificate is makeCertificate with an RSA key of 2048 bits.
func makeRSACertificate(dir, name string) (certificate, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return certificate{}, fmt.Errorf("make a key: %w", err)
	}
	return writeCertificate(dir, name, key)
}

func writeCertificate(dir, name string, key crypto.Signer) (_ certificate, err error) {
	c := certificate{
		Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), Bundle: filepath.Join(dir, "bundle.pem"),
	}
	now := time.Now()
	asked := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(48 * time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	c.der, err = x509.CreateCertificate(rand.Reader, asked, asked, key.Public(), key)
	if err != nil {
		return c, fmt.Errorf("make a certificate: %w", err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return c, fmt.Errorf("write a key: %w", err)
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.der})
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})
	bundle := slices.Concat(cert, private)
	for path, text := range map[string][]byte{c.Cert: cert, c.Key: private, c.Bundle: bundle} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return c, fmt.Errorf("write a certificate: %w", err)
		}
	}
	return c, nil
}
