package plan

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
)

var errRevoked = errors.New("the client's certificate is revoked")

// revoked is the set of revoked certificates.
type revoked map[issuerAndSerial]bool

type issuerAndSerial struct{ issuer, serial string }

// revokedBy returns the certificates on DER-encoded revocation lists, which Compile has validated.
func revokedBy(lists [][]byte) revoked {
	all := make(revoked)
	for _, der := range lists {
		if list, err := parseRevocationList(der); err == nil {
			for _, entry := range list.RevokedCertificateEntries {
				all[issuerAndSerial{string(list.RawIssuer), entry.SerialNumber.String()}] = true
			}
		}
	}
	return all
}

// verify refuses a client if each of its chains has a revoked certificate. It also runs for resumed sessions.
func (r revoked) verify(c tls.ConnectionState) error {
	chains := c.VerifiedChains
	if len(chains) == 0 {
		chains = [][]*x509.Certificate{c.PeerCertificates}
	}
	if slices.ContainsFunc(chains, func(chain []*x509.Certificate) bool { return !r.has(chain) }) {
		return nil
	}
	return errRevoked
}

func (r revoked) has(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(cert *x509.Certificate) bool {
		return r[issuerAndSerial{string(cert.RawIssuer), cert.SerialNumber.String()}]
	})
}

// revocationLists returns the revocation lists in the files, in DER. Each list must be signed by a client CA.
func (c *compiler) revocationLists(at string, files []string, clientCAs []byte) (lists [][]byte) {
	var cas []*x509.Certificate
	for _, der := range blocksOf(clientCAs) {
		if ca, err := x509.ParseCertificate(der); err == nil {
			cas = append(cas, ca)
		}
	}
	for i, file := range files {
		for _, der := range blocksOf(c.pem(file)) {
			c.checkRevocationList(fmt.Sprintf("%s[%d]", at, i), config.FileName(file, "the text"), der, cas)
			lists = append(lists, der)
		}
	}
	return lists
}

func (c *compiler) checkRevocationList(at, file string, der []byte, cas []*x509.Certificate) {
	switch list, err := parseRevocationList(der); {
	case err != nil:
		c.fail(at, file+" contains data that is not a revocation list", "use lists in PEM, or a single list in DER")
	case !slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return list.CheckSignatureFrom(ca) == nil }):
		c.fail(at, fmt.Sprintf("%s has a list from %s that is signed by none of the CAs in caFiles", file, list.Issuer),
			"add the CA that signed the list")
	case !list.NextUpdate.IsZero() && time.Now().After(list.NextUpdate):
		c.warn(at, fmt.Sprintf("%s expired on %s, but is still used", file, list.NextUpdate.Format(time.DateOnly)),
			"get a new list from the CA")
	}
}

// parseRevocationList also accepts version 1, which crypto/x509 rejects because it has no version field.
func parseRevocationList(der []byte) (*x509.RevocationList, error) {
	var parts struct{ Content, Algorithm, Signature asn1.RawValue }
	_, err := asn1.Unmarshal(der, &parts)
	if err != nil || bytes.HasPrefix(parts.Content.Bytes, []byte{asn1.TagInteger}) {
		return x509.ParseRevocationList(der)
	}
	signed := parts.Content.FullBytes
	versionTwo := []byte{asn1.TagInteger, 1, 1}
	parts.Content.Bytes = slices.Concat(versionTwo, parts.Content.Bytes)
	parts.Content.FullBytes = nil
	converted, err := asn1.Marshal(parts)
	if err != nil {
		return nil, err
	}
	list, err := x509.ParseRevocationList(converted)
	if err != nil {
		return nil, err
	}
	list.RawTBSRevocationList = signed
	return list, nil
}

// blocksOf returns the contents of the blocks in a PEM text. Any trailing data counts as a block too: it is either a
// whole DER file or a truncated block.
func blocksOf(text []byte) (all [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(text) {
		all, text = append(all, block.Bytes), rest
	}
	if len(bytes.TrimSpace(text)) > 0 || len(all) == 0 {
		all = append(all, text)
	}
	return all
}
