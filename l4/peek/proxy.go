package peek

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/netip"
	"strconv"
	"strings"
	"unsafe"

	"github.com/pires/go-proxyproto"
)

// Limits of a PROXY header, in bytes.
const (
	maxProxyV1  = 107                // longest line of version 1, with CRLF
	proxyV2Head = 16                 // signature, version and command, family, length
	maxProxyV2  = proxyV2Head + 4096 // the specification allows 64 KiB; real headers are much smaller

	// Length of the addresses and ports in version 2.
	proxyV4   = 12
	proxyV6   = 36
	proxyUnix = 216
)

// The first bytes of a header.
const (
	proxyV1Prefix    = "PROXY "
	proxyV2Signature = "\r\n\r\n\x00\r\nQUIT\n"
)

// ProxyHeader is the content of a PROXY header.
type ProxyHeader struct {
	Version int // 1 or 2
	// Source and Destination are the client's address and the one it connected to; IPv4 addresses are unmapped. Both
	// are invalid if the header has no usable addresses: for the command LOCAL, the protocol UNKNOWN, an unspecified
	// family, or Unix sockets. The address of the peer applies then.
	Source, Destination netip.AddrPort
	// Datagram reports that the header is for UDP.
	Datagram bool
}

// ParseProxy parses the PROXY header, version 1 or 2, at the start of b and returns its length n in bytes. The error is
// ErrShort or ErrNotProxy, or wraps ErrProxy. At most 4112 bytes are needed.
//
// The caller must trust the sender. The rules are those of HAProxy's proxy-protocol.txt. Where it leaves a choice,
// invalid addresses are refused, and the address of the peer applies if there are none.
func ParseProxy(b []byte) (h ProxyHeader, n int, err error) {
	switch {
	case hasPrefix(b, proxyV1Prefix):
		return parseProxyV1(b)
	case hasPrefix(b, proxyV2Signature):
		return parseProxyV2(b)
	case isPrefixOf(b, proxyV1Prefix) || isPrefixOf(b, proxyV2Signature):
		return ProxyHeader{}, 0, ErrShort
	}
	return ProxyHeader{}, 0, ErrNotProxy
}

func hasPrefix(b []byte, mark string) bool {
	return len(b) >= len(mark) && string(b[:len(mark)]) == mark
}
func isPrefixOf(b []byte, mark string) bool { return len(b) < len(mark) && string(b) == mark[:len(b)] }

func malformedProxy(reason error) error { return fmt.Errorf("%w: %w", ErrProxy, reason) }

var (
	errProxyLine     = malformedProxy(errors.New("no end of line within 107 bytes"))
	errProxyText     = malformedProxy(errors.New("want UNKNOWN, or TCP4 or TCP6 with two addresses and two ports"))
	errProxyVersion  = malformedProxy(errors.New("unknown version or command"))
	errProxyFamily   = malformedProxy(errors.New("unknown address family or transport"))
	errProxyLength   = malformedProxy(errors.New("length does not match the address family"))
	errProxyTooLong  = malformedProxy(errors.New("longer than 4096 bytes"))
	errProxyTLV      = malformedProxy(errors.New("TLV exceeds the header"))
	errProxyChecksum = malformedProxy(errors.New("wrong checksum"))
)

func parseProxyV1(b []byte) (h ProxyHeader, n int, err error) {
	line := b[:min(len(b), maxProxyV1)]
	end := bytes.IndexByte(line, '\n')
	switch {
	case end < 0 && len(line) == maxProxyV1:
		return ProxyHeader{}, 0, errProxyLine
	case end < 0:
		return ProxyHeader{}, 0, ErrShort
	case line[end-1] != '\r':
		return ProxyHeader{}, 0, errProxyText
	}
	text := line[len(proxyV1Prefix) : end-1]
	source, destination, ok := parseProxyText(unsafe.String(unsafe.SliceData(text), len(text))) // the string is not kept
	if !ok {
		return ProxyHeader{}, 0, errProxyText
	}
	return ProxyHeader{Version: 1, Source: source, Destination: destination}, end + 1, nil
}

// parseProxyText parses a line of version 1. The addresses are invalid if it has none.
func parseProxyText(text string) (source, destination netip.AddrPort, ok bool) {
	protocol, text, more := strings.Cut(text, " ")
	if protocol == "UNKNOWN" {
		return source, destination, true // the rest of the line is ignored
	}
	var fields [4]string
	for i := range fields {
		if !more {
			return source, destination, false
		}
		fields[i], text, more = strings.Cut(text, " ")
	}
	from, err1 := netip.ParseAddr(fields[0])
	to, err2 := netip.ParseAddr(fields[1])
	fromPort, ok1 := parsePort(fields[2])
	toPort, ok2 := parsePort(fields[3])
	if more || err1 != nil || err2 != nil || !ok1 || !ok2 || !protocolFits(protocol, from) || !protocolFits(protocol, to) {
		return source, destination, false
	}
	return netip.AddrPortFrom(from.Unmap(), fromPort), netip.AddrPortFrom(to.Unmap(), toPort), true
}

// protocolFits reports whether an address belongs to the protocol in a line of version 1.
func protocolFits(protocol string, a netip.Addr) bool {
	return (protocol == "TCP4" && a.Is4()) || (protocol == "TCP6" && a.Is6() && a.Zone() == "")
}

// parsePort parses a decimal number without leading zeros.
func parsePort(s string) (uint16, bool) {
	n, err := strconv.ParseUint(s, 10, 16)
	return uint16(n), err == nil && (s[0] != '0' || len(s) == 1)
}

func parseProxyV2(b []byte) (h ProxyHeader, n int, err error) {
	const (
		local = 0x20
		proxy = 0x21
	)
	if len(b) > 12 && b[12] != local && b[12] != proxy {
		return ProxyHeader{}, 0, errProxyVersion
	}
	// The family of a LOCAL header must be ignored.
	addresses, known := 0, true
	if len(b) > 13 && b[12] == proxy {
		if addresses, known = proxyAddresses(proxyproto.AddressFamilyAndProtocol(b[13])); !known {
			return ProxyHeader{}, 0, errProxyFamily
		}
	}
	if len(b) < proxyV2Head {
		return ProxyHeader{}, 0, ErrShort
	}
	n = proxyV2Head + int(binary.BigEndian.Uint16(b[14:]))
	switch {
	case n > maxProxyV2:
		return ProxyHeader{}, 0, errProxyTooLong
	case n < proxyV2Head+addresses:
		return ProxyHeader{}, 0, errProxyLength
	case len(b) < n:
		return ProxyHeader{}, 0, ErrShort
	}
	h.Version = 2
	if b[12] == local || proxyproto.AddressFamilyAndProtocol(b[13]) == proxyproto.UNSPEC {
		return h, n, nil // the rest must be skipped without reading it
	}
	if err := checkTLVs(b[:n], proxyV2Head+addresses); err != nil {
		return ProxyHeader{}, 0, err
	}
	h.Datagram = proxyproto.AddressFamilyAndProtocol(b[13]).IsDatagram()
	h.Source, h.Destination = readAddresses(b[proxyV2Head : proxyV2Head+addresses])
	return h, n, nil
}

// readAddresses reads the two addresses and ports of a version 2 header. They are invalid if there are none, or for
// Unix sockets.
func readAddresses(b []byte) (source, destination netip.AddrPort) {
	var from, to netip.Addr
	switch len(b) {
	case proxyV4:
		from, to = netip.AddrFrom4([4]byte(b)), netip.AddrFrom4([4]byte(b[4:]))
	case proxyV6:
		from, to = netip.AddrFrom16([16]byte(b)).Unmap(), netip.AddrFrom16([16]byte(b[16:])).Unmap()
	default:
		return source, destination
	}
	ports := b[len(b)-4:]
	return netip.AddrPortFrom(from, binary.BigEndian.Uint16(ports)), netip.AddrPortFrom(to, binary.BigEndian.Uint16(ports[2:]))
}

// proxyAddresses returns the length of the addresses of a family in bytes; ok is false if the family does not exist.
func proxyAddresses(family proxyproto.AddressFamilyAndProtocol) (size int, ok bool) {
	switch family {
	case proxyproto.UNSPEC:
		return 0, true
	case proxyproto.TCPv4, proxyproto.UDPv4:
		return proxyV4, true
	case proxyproto.TCPv6, proxyproto.UDPv6:
		return proxyV6, true
	case proxyproto.UnixStream, proxyproto.UnixDatagram:
		return proxyUnix, true
	}
	return 0, false
}

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	zeros      [4]byte
)

// checkTLVs checks the type-length-value fields from offset to the end of a version 2 header, and the checksum if there
// is one.
func checkTLVs(header []byte, offset int) error {
	const tlvHead, checksumSize = 3, 4
	checksum := 0 // offset of the checksum
	for offset < len(header) {
		if len(header)-offset < tlvHead {
			return errProxyTLV
		}
		kind := proxyproto.PP2Type(header[offset])
		value := offset + tlvHead
		size := int(binary.BigEndian.Uint16(header[offset+1:]))
		if size > len(header)-value {
			return errProxyTLV
		}
		if kind == proxyproto.PP2_TYPE_CRC32C {
			if size != checksumSize || checksum != 0 {
				return errProxyChecksum
			}
			checksum = value
		}
		offset = value + size
	}
	if checksum == 0 {
		return nil
	}
	// The checksum covers the whole header, with zeros in place of the checksum.
	sum := crc32.Update(0, castagnoli, header[:checksum])
	sum = crc32.Update(sum, castagnoli, zeros[:checksumSize])
	sum = crc32.Update(sum, castagnoli, header[checksum+checksumSize:])
	if sum != binary.BigEndian.Uint32(header[checksum:]) {
		return errProxyChecksum
	}
	return nil
}

// MaxProxyHeader is the maximum length of a header that AppendProxyV1 and AppendProxyV2 write, in bytes.
const MaxProxyHeader = maxProxyV1

// AppendProxyV1 appends a version 1 header for a TCP connection. If one address is IPv4 and the other IPv6, the former
// is written as an IPv4-mapped IPv6 address. If one is invalid, the header says UNKNOWN. Zones are omitted.
func AppendProxyV1(dst []byte, source, destination netip.AddrPort) []byte {
	source, destination, ok := sameFamily(source, destination)
	switch {
	case !ok:
		return append(dst, "PROXY UNKNOWN\r\n"...)
	case source.Addr().Is4():
		dst = append(dst, "PROXY TCP4 "...)
	default:
		dst = append(dst, "PROXY TCP6 "...)
	}
	dst = source.Addr().AppendTo(dst)
	dst = append(dst, ' ')
	dst = destination.Addr().AppendTo(dst)
	dst = append(dst, ' ')
	dst = appendPort(dst, source.Port())
	dst = append(dst, ' ')
	dst = appendPort(dst, destination.Port())
	return append(dst, "\r\n"...)
}

// AppendProxyV2 appends a version 2 header for a TCP connection. If one address is IPv4 and the other IPv6, the former
// is written as an IPv4-mapped IPv6 address. If one is invalid, or if local is true because weir itself opened the
// connection, as for a health check, the header has the command LOCAL and no addresses. Zones are omitted.
func AppendProxyV2(dst []byte, source, destination netip.AddrPort, local bool) []byte {
	if local {
		source = netip.AddrPort{}
	}
	return appendProxyV2(dst, source, destination, proxyproto.TCPv4, proxyproto.TCPv6)
}

// AppendProxyV2Datagram appends a version 2 header for a datagram, which must follow it. Addresses are handled as by
// AppendProxyV2.
func AppendProxyV2Datagram(dst []byte, source, destination netip.AddrPort) []byte {
	return appendProxyV2(dst, source, destination, proxyproto.UDPv4, proxyproto.UDPv6)
}

func appendProxyV2(dst []byte, source, destination netip.AddrPort, four, six proxyproto.AddressFamilyAndProtocol) []byte {
	dst = append(dst, proxyV2Signature...)
	source, destination, ok := sameFamily(source, destination)
	switch {
	case !ok:
		return append(dst, byte(proxyproto.LOCAL), byte(proxyproto.UNSPEC), 0, 0)
	case source.Addr().Is4():
		from, to := source.Addr().As4(), destination.Addr().As4()
		dst = append(dst, byte(proxyproto.PROXY), byte(four), 0, proxyV4)
		dst = append(append(dst, from[:]...), to[:]...)
	default:
		from, to := source.Addr().As16(), destination.Addr().As16()
		dst = append(dst, byte(proxyproto.PROXY), byte(six), 0, proxyV6)
		dst = append(append(dst, from[:]...), to[:]...)
	}
	dst = binary.BigEndian.AppendUint16(dst, source.Port())
	return binary.BigEndian.AppendUint16(dst, destination.Port())
}

// sameFamily returns both addresses as IPv4 if both are, else as IPv6; ok is false if one is invalid.
func sameFamily(a, b netip.AddrPort) (source, destination netip.AddrPort, ok bool) {
	if !a.IsValid() || !b.IsValid() {
		return a, b, false
	}
	from, to := a.Addr().Unmap().WithZone(""), b.Addr().Unmap().WithZone("")
	if from.Is4() != to.Is4() {
		from, to = netip.AddrFrom16(from.As16()), netip.AddrFrom16(to.As16())
	}
	return netip.AddrPortFrom(from, a.Port()), netip.AddrPortFrom(to, b.Port()), true
}

func appendPort(dst []byte, port uint16) []byte { return strconv.AppendUint(dst, uint64(port), 10) }
