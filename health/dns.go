package health

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

const (
	// dnsPayload is the maximum response size in queries (EDNS0, RFC 6891), small enough to avoid fragmentation.
	dnsPayload = 1232

	// dnsReadLimit is the size of the read buffer for UDP. Longer responses are truncated and therefore invalid.
	dnsReadLimit = 4096
)

// dnsProber sends a query over UDP or TCP. NOERROR and NXDOMAIN are successes, as is a truncated response (TC).
//
// A response is accepted if it comes from the address of the server and has the ID and question of the query. Letter
// case is ignored: queries use random case, but some servers do not preserve it. Other datagrams may be forged, late or
// invalid, and are ignored.
type dnsProber struct {
	target target
	name   dnsmessage.Name
	kind   dnsmessage.Type
	tcp    bool
	expect string // see expectedRecord
}

func newDNS(t target, p Params) (Prober, error) {
	name, err := dnsName(p.DNS.Name)
	if err != nil {
		return nil, err
	}
	kind, err := dnsType(p.DNS.RecordType)
	if err != nil {
		return nil, err
	}
	expect, err := expectedRecord(kind, p.DNS.Expect)
	if err != nil {
		return nil, err
	}
	if !p.DNS.TCP {
		t, err = newDatagramTarget(t, p.ProxyProtocol)
	}
	return dnsProber{target: t, name: name, kind: kind, tcp: p.DNS.TCP, expect: expect}, err
}

func (p dnsProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	if p.tcp {
		return p.target.runTCP(ctx, addr, func(conn net.Conn) error { return p.probeConn(dnsStream{conn}) })
	}
	return p.target.runUDP(ctx, addr, p.probeConn)
}

// dnsStream reads and writes whole DNS messages, each preceded by its length (RFC 1035, section 4.2.2).
type dnsStream struct{ net.Conn }

func (s dnsStream) Write(message []byte) (int, error) {
	return prefixedConn{s.Conn, binary.BigEndian.AppendUint16(nil, uint16(len(message)))}.Write(message)
}

func (s dnsStream) Read(buf []byte) (int, error) {
	var size uint16
	if err := binary.Read(s.Conn, binary.BigEndian, &size); err != nil {
		return 0, err
	}
	if int(size) > len(buf) {
		return 0, io.ErrShortBuffer
	}
	return io.ReadFull(s.Conn, buf[:size])
}

// probeConn queries with EDNS0, and again without it if the server does not support it (RFC 6891, section 7).
func (p dnsProber) probeConn(conn net.Conn) error {
	code, err := p.ask(conn, true)
	if err == nil && (code == dnsmessage.RCodeFormatError || code == dnsmessage.RCodeNotImplemented) {
		code, err = p.ask(conn, false)
	}
	if err != nil {
		return err
	}
	if code != dnsmessage.RCodeSuccess && code != dnsmessage.RCodeNameError {
		return fmt.Errorf("%s %s: the server answers %s", p.name, dnsTypeName(p.kind), dnsCodeName(code))
	}
	return nil
}

// ask sends one query and returns the response code. A missing expected record is an error.
func (p dnsProber) ask(conn net.Conn, edns bool) (dnsmessage.RCode, error) {
	var random [34]byte // rand.Read never fails
	_, _ = rand.Read(random[:])
	q := dnsQuery{
		id:   binary.BigEndian.Uint16(random[:2]),
		name: mixCase(p.name, [32]byte(random[2:])),
		kind: p.kind,
		edns: edns,
	}
	packed, err := q.pack()
	if err != nil {
		return 0, fmt.Errorf("create the query: %w", err)
	}
	if err := write(conn, "the query", packed); err != nil {
		return 0, err
	}
	limit := dnsReadLimit
	if p.tcp {
		limit = readLimit
	}
	var code dnsmessage.RCode
	var missing error
	err = awaitDatagram(conn, limit, func(datagram []byte) (err error) {
		code, err = q.read(datagram)
		if err == nil && p.expect != "" && (code == dnsmessage.RCodeSuccess || code == dnsmessage.RCodeNameError) {
			missing = findRecord(datagram, p.kind, p.expect)
		}
		return err
	})
	if missing != nil {
		return code, fmt.Errorf("%s %s: %w", p.name, dnsTypeName(p.kind), missing)
	}
	return code, err
}

// A dnsQuery is a query as sent.
type dnsQuery struct {
	id   uint16
	name dnsmessage.Name
	kind dnsmessage.Type
	edns bool
}

// pack returns the query in wire format.
func (q dnsQuery) pack() ([]byte, error) {
	m := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: q.id, RecursionDesired: true},
		Questions: []dnsmessage.Question{{Name: q.name, Type: q.kind, Class: dnsmessage.ClassINET}},
	}
	if q.edns {
		opt := dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: dnsmessage.MustNewName(".")},
			Body:   &dnsmessage.OPTResource{},
		}
		if err := opt.Header.SetEDNS0(dnsPayload, 0, false); err != nil {
			return nil, err
		}
		m.Additionals = []dnsmessage.Resource{opt}
	}
	return m.Pack()
}

var (
	errNotResponse = errors.New("a query, not a response")
	errNoQuestion  = errors.New("response without a question")
	errQuestions   = errors.New("response with more than one question")
)

// read returns the response code if the datagram is a response to q, or why it is not.
func (q dnsQuery) read(datagram []byte) (dnsmessage.RCode, error) {
	var p dnsmessage.Parser
	h, err := p.Start(datagram)
	switch {
	case err != nil:
		return 0, fmt.Errorf("not a DNS message: %w", err)
	case !h.Response || h.OpCode != 0:
		return 0, errNotResponse
	case h.ID != q.id:
		return 0, fmt.Errorf("response with id %d, not %d", h.ID, q.id)
	}
	if err := q.matchQuestion(&p, h.RCode); err != nil {
		return 0, err
	}
	code, err := extendedCode(&p, h.RCode)
	if err != nil && !h.Truncated { // some servers truncate at any byte
		return 0, fmt.Errorf("malformed after the question: %w", err)
	}
	return code, nil
}

// matchQuestion checks that the response has the question of the query. If the server cannot parse the query or does
// not support EDNS0, the response may consist of the header alone.
func (q dnsQuery) matchQuestion(p *dnsmessage.Parser, code dnsmessage.RCode) error {
	got, err := p.Question()
	if errors.Is(err, dnsmessage.ErrSectionDone) {
		if code == dnsmessage.RCodeFormatError || code == dnsmessage.RCodeNotImplemented {
			return nil
		}
		return errNoQuestion
	}
	if err != nil {
		return fmt.Errorf("malformed question: %w", err)
	}
	if got.Type != q.kind || got.Class != dnsmessage.ClassINET || !equalFold(got.Name, q.name) {
		return fmt.Errorf("response to %s %s", quoted(got.Name.String()), dnsTypeName(got.Type))
	}
	if err := p.SkipQuestion(); !errors.Is(err, dnsmessage.ErrSectionDone) {
		return errQuestions
	}
	return nil
}

// extendedCode adds the upper eight bits of the response code, which are in the OPT record if there is one (RFC 6891,
// section 6.1.3). On an error it returns code unchanged.
func extendedCode(p *dnsmessage.Parser, code dnsmessage.RCode) (dnsmessage.RCode, error) {
	if err := p.SkipAllAnswers(); err != nil {
		return code, err
	}
	if err := p.SkipAllAuthorities(); err != nil {
		return code, err
	}
	for {
		h, err := p.AdditionalHeader()
		if errors.Is(err, dnsmessage.ErrSectionDone) {
			return code, nil
		}
		if err != nil {
			return code, err
		}
		if h.Type == dnsmessage.TypeOPT {
			return h.ExtendedRCode(code), nil
		}
		if err := p.SkipAdditional(); err != nil {
			return code, err
		}
	}
}

// mixCase sets the letter case of a name according to bits.
func mixCase(name dnsmessage.Name, bits [32]byte) dnsmessage.Name {
	for i := range int(name.Length) {
		if c := lower(name.Data[i]); 'a' <= c && c <= 'z' {
			name.Data[i] = c &^ (bits[i/8] >> (i % 8) & 1 << 5)
		}
	}
	return name
}

// equalFold compares names, ignoring the case of ASCII letters (RFC 4343).
func equalFold(a, b dnsmessage.Name) bool {
	if a.Length != b.Length {
		return false
	}
	for i := range int(a.Length) {
		if lower(a.Data[i]) != lower(b.Data[i]) {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c | 0x20
	}
	return c
}

// dnsNameLimit is the maximum length of a name with its final dot. In wire format it has one byte more, 255 (RFC 1035,
// section 3.1).
const dnsNameLimit = 254

// dnsName parses a configured name: ASCII, with or without the final dot, without escapes. Empty means the root.
func dnsName(s string) (dnsmessage.Name, error) {
	for i := range len(s) {
		if c := s[i]; c <= ' ' || c > '~' || c == '\\' {
			return dnsmessage.Name{}, fmt.Errorf("name %s: byte %d is not allowed in a name; write international names in their xn-- form",
				quoted(s), i)
		}
	}
	if !strings.HasSuffix(s, ".") {
		s += "."
	}
	if len(s) > dnsNameLimit {
		return dnsmessage.Name{}, fmt.Errorf("name %s is longer than %d bytes", quoted(s), dnsNameLimit)
	}
	name, err := dnsmessage.NewName(s)
	if err != nil {
		return dnsmessage.Name{}, fmt.Errorf("name %s: %w", quoted(s), err)
	}
	if _, err := (dnsQuery{name: name}).pack(); err != nil { // rejects empty labels and labels longer than 63 bytes
		return dnsmessage.Name{}, fmt.Errorf("name %s: %w", quoted(s), err)
	}
	return name, nil
}
