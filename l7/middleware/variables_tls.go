package middleware

import (
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
)

func appendTLSValue(dst []byte, x *exchange.Exchange, id variable.ID) []byte {
	if id == variable.TLSServerName {
		return appendHostname(dst, append(x.Scratch(), x.ServerName()...))
	}
	state, ok := x.TLS()
	switch {
	case !ok:
		return dst
	case id == variable.TLSVersion:
		return append(append(dst, "TLSv"...), strings.TrimPrefix(tls.VersionName(state.Version), "TLS ")...)
	case id == variable.TLSCipher:
		return append(dst, tls.CipherSuiteName(state.CipherSuite)...)
	case id == variable.CertStatus && len(state.PeerCertificates) == 0:
		return append(dst, "NONE"...)
	case id == variable.CertStatus && len(state.VerifiedChains) == 0:
		return append(dst, "FAILED"...)
	case id == variable.CertPEM && len(state.PeerCertificates) > 0:
		return append(dst, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: state.PeerCertificates[0].Raw})...)
	case len(state.VerifiedChains) == 0: // anyone can write any name into a certificate
		return dst
	}
	return appendCertValue(dst, state.VerifiedChains[0], id)
}

func appendCertValue(dst []byte, chain []*x509.Certificate, id variable.ID) []byte {
	const openSSLTime = "Jan _2 15:04:05 2006 GMT"
	switch c := chain[0]; id {
	case variable.CertStatus:
		return append(dst, "SUCCESS"...)
	case variable.CertSubject:
		return appendDistinguishedName(dst, c.RawSubject)
	case variable.CertIssuer:
		return appendDistinguishedName(dst, c.RawIssuer)
	case variable.CertCommonName:
		return append(dst, c.Subject.CommonName...)
	case variable.CertSerial:
		return fmt.Appendf(dst, "%X", c.SerialNumber.Bytes())
	case variable.CertFingerprint:
		sum := sha1.Sum(c.Raw)
		return hex.AppendEncode(dst, sum[:])
	case variable.CertNotBefore:
		return c.NotBefore.UTC().AppendFormat(dst, openSSLTime)
	case variable.CertNotAfter:
		return c.NotAfter.UTC().AppendFormat(dst, openSSLTime)
	case variable.CertCA:
		sum := sha256.Sum256(chain[len(chain)-1].Raw)
		return hex.AppendEncode(dst, sum[:])
	}
	return strconv.AppendInt(dst, int64(max(len(chain)-2, 0)), 10)
}

// attributeNames has OpenSSL's names for the attributes that package pkix prints differently.
var attributeNames = map[string]string{
	"1.2.840.113549.1.9.1": "emailAddress", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
	"2.5.4.4": "SN", "2.5.4.5": "serialNumber", "2.5.4.9": "street", "2.5.4.17": "postalCode", "2.5.4.42": "GN",
}

// appendDistinguishedName appends a name in the format of RFC 2253. Unlike [pkix.Name], it preserves the order.
func appendDistinguishedName(dst, der []byte) []byte {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return dst
	}
	separator := ""
	for _, set := range slices.Backward(name) {
		for _, a := range set {
			label := attributeNames[a.Type.String()]
			if label != "" {
				a.Type = asn1.ObjectIdentifier{2, 5, 4, 3} // makes pkix print the value as text
			}
			standard, value, _ := strings.Cut(pkix.RDNSequence{{a}}.String(), "=")
			dst, separator = append(dst, separator+cmp.Or(label, standard)+"="+value...), "+"
		}
		separator = ","
	}
	return dst
}
