package plan

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
)

// errRevoked refuses a client.
var errRevoked = errors.New("the client's certificate is revoked")

// revoked is certificates on revocation lists, by issuer and serial number.
type revoked map[string]bool

func revokedKey(issuer []byte, serial fmt.Stringer) string {
	return string(issuer) + " " + serial.String()
}

// revokedBy returns the certificates on some lists in DER.
func revokedBy(lists [][]byte) revoked {
	all := make(revoked)
	for _, der := range lists {
		list, err := x509.ParseRevocationList(der)
		if err != nil {
			continue // not reached: revocationLists has parsed it
		}
		for _, entry := range list.RevokedCertificateEntries {
			all[revokedKey(list.RawIssuer, entry.SerialNumber)] = true
		}
	}
	return all
}

// verify refuses a client whose certificate, or a CA above it, is revoked. It is called for resumed sessions, too.
func (r revoked) verify(c tls.ConnectionState) error {
	chains := c.VerifiedChains
	if len(chains) == 0 && len(c.PeerCertificates) > 0 {
		chains = [][]*x509.Certificate{c.PeerCertificates}
	}
	for _, chain := range chains {
		if !r.has(chain) {
			return nil
		}
	}
	if len(chains) > 0 {
		return errRevoked
	}
	return nil
}

func (r revoked) has(chain []*x509.Certificate) bool {
	for _, cert := range chain {
		if r[revokedKey(cert.RawIssuer, cert.SerialNumber)] {
			return true
		}
	}
	return false
}

// revocationLists returns the lists in some files in DER. Each must be signed by one of the CAs that verify clients.
func (c *compiler) revocationLists(at string, files []string, authorities []byte) (lists [][]byte) {
	var cas []*x509.Certificate
	for block, rest := pem.Decode(authorities); block != nil; block, rest = pem.Decode(rest) {
		if ca, err := x509.ParseCertificate(block.Bytes); err == nil {
			cas = append(cas, ca)
		}
	}
	for i, file := range files {
		at, name := fmt.Sprintf("%s[%d]", at, i), config.FileName(file, "the text")
		for _, der := range blocksOf(c.pem(file)) {
			c.revocationList(at, name, der, cas)
			lists = append(lists, der)
		}
	}
	return lists
}

// revocationList reports what is wrong with a list in a file.
func (c *compiler) revocationList(at, name string, der []byte, cas []*x509.Certificate) {
	list, err := x509.ParseRevocationList(der)
	if err != nil {
		c.fail(at, name+" holds something that is no revocation list", "it must have only lists, in PEM, or one in DER")
		return
	}
	if !slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return list.CheckSignatureFrom(ca) == nil }) {
		c.fail(at, name+" has a list of "+list.Issuer.String()+", which is signed by none of the CAs in caFiles", "add the CA that has signed it")
		return
	}
	if !list.NextUpdate.IsZero() && time.Now().After(list.NextUpdate) {
		c.warn(fmt.Sprintf("%s: %s is out of date since %s; it is still used", at, name, list.NextUpdate.Format(time.DateOnly)), "get a new one from the CA")
	}
}

// blocksOf returns the blocks of a PEM text. What is left after the last one is a block, too: the whole text if it is DER, or a block that is cut
// off.
func blocksOf(text []byte) (all [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(text) {
		all, text = append(all, block.Bytes), rest
	}
	if len(bytes.TrimSpace(text)) > 0 || len(all) == 0 {
		all = append(all, text)
	}
	return all
}
