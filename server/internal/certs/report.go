package certs

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
)

// States describes the certificates for clients, the next to expire first.
func (m *Manager) States() []admin.Certificate {
	index, want := m.topology.TLS().Certificates(), m.topology.View().Plan
	if index == nil || want == nil {
		return nil
	}
	all := index.All()
	uses := want.CertificateUses(index, all)
	files := make(map[string]string, len(want.Certificates)) // by the certificate in DER
	for _, p := range want.Certificates {
		if block, _ := pem.Decode(p.Chain); block != nil {
			files[string(block.Bytes)] = p.CertFile
		}
	}
	out := make([]admin.Certificate, 0, len(all))
	for _, cert := range all {
		leaf := cert.Leaf
		sum := sha256.Sum256(leaf.Raw)
		out = append(out, admin.Certificate{
			Names: plan.CertificateNames(leaf), Issuer: leaf.Issuer.String(), NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter,
			Key: keyName(leaf), Fingerprint: hex.EncodeToString(sum[:]), File: files[string(leaf.Raw)],
			Default: slices.Contains(index.Fallback, cert), Routers: uses[cert],
		})
	}
	return hideInCertificates(addOrders(out, all, m.acme.States()))
}

// keyName returns the algorithm and size of the public key.
func keyName(leaf *x509.Certificate) string {
	switch key := leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		return fmt.Sprintf("RSA %d", key.N.BitLen())
	case *ecdsa.PublicKey:
		return "ECDSA " + key.Curve.Params().Name
	}
	return leaf.PublicKeyAlgorithm.String()
}
