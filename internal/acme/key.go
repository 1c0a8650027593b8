package acme

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
)

// newKey generates a private key in PEM format.
func newKey(keyType string) (string, error) {
	var key crypto.Signer
	var err error
	switch keyType {
	case "EC256":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "EC384":
		key, err = ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	default:
		var bits int
		if _, err := fmt.Sscanf(keyType, "RSA%d", &bits); err != nil {
			return "", fmt.Errorf("unknown type of key %q", keyType)
		}
		key, err = rsa.GenerateKey(rand.Reader, bits)
	}
	if err != nil {
		return "", fmt.Errorf("make a key: %w", err)
	}
	return encodeKey(key)
}

func encodeKey(key crypto.Signer) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", fmt.Errorf("encode a key: %w", err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), nil
}

func decodeKey(text string) (crypto.Signer, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, errors.New("the key is not PEM")
	}
	return parseKey(block.Bytes)
}

// parseKey parses a private key in PKCS #1, SEC 1 or PKCS #8 form.
func parseKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("the key cannot be read: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}

// newCSR returns a certificate signing request in DER. The request has no common name, because names may be too long
// for that field and some CAs reject IP addresses there.
func newCSR(keyPEM string, names []string) ([]byte, error) {
	key, err := decodeKey(keyPEM)
	if err != nil {
		return nil, err
	}
	r := new(x509.CertificateRequest)
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			r.IPAddresses = append(r.IPAddresses, ip)
		} else {
			r.DNSNames = append(r.DNSNames, name)
		}
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, r, key)
	if err != nil {
		return nil, fmt.Errorf("make the request for a certificate: %w", err)
	}
	return der, nil
}

// parseCertificates returns the certificates in PEM text, skipping those that cannot be parsed.
func parseCertificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}
