package peek

import (
	"crypto/tls"
	"encoding/binary"

	"github.com/pires/go-proxyproto"
)

// TLVs is a set of optional fields of a version 2 PROXY header.
type TLVs uint8

// The fields that describe a client's TLS.
const (
	TLVServerName       TLVs = 1 << iota // PP2_TYPE_AUTHORITY
	TLVALPN                              // PP2_TYPE_ALPN
	TLVTLS                               // PP2_TYPE_SSL with the version
	TLVClientCommonName                  // like TLVTLS, and the common name of a verified certificate
)

// maxTLVText limits a value in bytes. A longer one is omitted, because a truncated name could be another client's.
const maxTLVText = 255

// MaxProxyTLVs is an upper bound on the bytes that TLVs.Append adds.
const MaxProxyTLVs = 3*maxTLVText + 32

var tlsVersionNames = map[uint16]string{
	tls.VersionTLS10: "TLSv1", tls.VersionTLS11: "TLSv1.1", tls.VersionTLS12: "TLSv1.2", tls.VersionTLS13: "TLSv1.3",
}

// Append adds the fields that state has values for. header must hold exactly one header from AppendProxyV2.
func (t TLVs) Append(header []byte, state tls.ConnectionState) []byte {
	if t&TLVALPN != 0 {
		header = appendTextTLV(header, proxyproto.PP2_TYPE_ALPN, state.NegotiatedProtocol)
	}
	if t&TLVServerName != 0 {
		header = appendTextTLV(header, proxyproto.PP2_TYPE_AUTHORITY, state.ServerName)
	}
	if t&(TLVTLS|TLVClientCommonName) != 0 && state.Version != 0 {
		header = t.appendSSL(header, &state)
	}
	setLength(header, proxyV2Head)
	return header
}

func (t TLVs) appendSSL(dst []byte, state *tls.ConnectionState) []byte {
	const usesTLS, certOnConnection, certInSession = 1, 2, 4
	flags := byte(usesTLS)
	if len(state.PeerCertificates) > 0 {
		flags |= certInSession
		if !state.DidResume {
			flags |= certOnConnection
		}
	}
	verified := len(state.VerifiedChains) > 0
	verifyResult := uint32(1)
	if verified {
		verifyResult = 0
	}
	dst = append(dst, byte(proxyproto.PP2_TYPE_SSL), 0, 0)
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(append(dst, flags), verifyResult)
	dst = appendTextTLV(dst, proxyproto.PP2_SUBTYPE_SSL_VERSION, tlsVersionNames[state.Version])
	if t&TLVClientCommonName != 0 && verified {
		dst = appendTextTLV(dst, proxyproto.PP2_SUBTYPE_SSL_CN, state.PeerCertificates[0].Subject.CommonName)
	}
	setLength(dst, start)
	return dst
}

// setLength writes the length of b[start:] into the two bytes before start.
func setLength(b []byte, start int) { binary.BigEndian.PutUint16(b[start-2:], uint16(len(b)-start)) }

func appendTextTLV(dst []byte, kind proxyproto.PP2Type, text string) []byte {
	if text == "" || len(text) > maxTLVText {
		return dst
	}
	dst = append(dst, byte(kind), 0, byte(len(text)))
	return append(dst, text...)
}
