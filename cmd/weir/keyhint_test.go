package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"
)

// certificateEntry returns an element of tls.certificates.
func certificateEntry(t *testing.T, key crypto.Signer, name string) string {
	template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().AddDate(1, 0, 0)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err != nil || keyErr != nil {
		t.Fatal(err, keyErr)
	}
	return fmt.Sprintf("{ certFile: %q, keyFile: %q }",
		writeFile(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

func TestCheckRecommendsECKeys(t *testing.T) {
	rsaKey, _ := rsa.GenerateKey(rand.Reader, 2048)
	ecKey, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	ec := "tls: { certificates: [" + certificateEntry(t, ecKey, "a.example") + ", "
	for _, tt := range []struct{ config, hint string }{
		{ec + certificateEntry(t, rsaKey, "a.example") + "] }", ""},
		{ec + certificateEntry(t, rsaKey, "b.example") + "] }", "tls.certificates[1]: the key is RSA"},
		{"certificatesResolvers: { le: { acme: { keyType: RSA4096, tlsChallenge: {} } } }", "certificatesResolvers.le.acme.keyType"},
	} {
		code, _, stderr := weir("check", writeFile(t, "weir.yaml", "entryPoints: { web: { address: ':443' } }\n"+tt.config))
		if code != 0 || strings.Contains(stderr, "hint: "+tt.hint) != (tt.hint != "") {
			t.Errorf("exit code %d with %q, want the hint %q", code, stderr, tt.hint)
		}
	}
}
