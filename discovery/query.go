package discovery

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/miekg/dns"

	"github.com/weirlb/weir/internal/dnswire"
)

// ednsSize is the largest reply requested over UDP. It avoids IP fragments, which are easy to forge.
const ednsSize = 1232

// query is a question with the random values that a valid reply has to repeat.
type query struct {
	question       question
	id             uint16
	name           string // the question's name in random case, which adds up to 20 bits for an attacker to guess
	edns           bool
	cookie         string // client cookie (RFC 7873), in hexadecimal; empty = send none
	server         string // last server cookie received; empty = none
	returnsCookies bool   // the server returns cookies, so that a reply without one is forged
}

// newQuery returns a query with a random id and, if mixed, a name in random case.
func newQuery(q question, mixed bool) query {
	var noise [2 + 32]byte
	rand.Read(noise[:]) // never fails
	name := q.name
	if mixed {
		name = mixCase(name, noise[2:])
	}
	return query{question: q, id: binary.BigEndian.Uint16(noise[:]), name: name}
}

// mixCase converts letters to upper case according to the bits of noise, which is repeated if it is too short.
func mixCase(name string, noise []byte) string {
	mixed := []byte(name)
	for i, c := range mixed {
		if 'a' <= c && c <= 'z' && noise[i/8%len(noise)]>>(i%8)&1 == 1 {
			mixed[i] = c - 'a' + 'A'
		}
	}
	return string(mixed)
}

func (q query) pack() ([]byte, error) {
	m := dns.Msg{
		MsgHdr:   dns.MsgHdr{Id: q.id, RecursionDesired: true},
		Question: []dns.Question{{Name: q.name, Qtype: q.question.kind, Qclass: dns.ClassINET}},
	}
	if q.edns {
		m.SetEdns0(ednsSize, false)
		if q.cookie != "" {
			opt := m.IsEdns0()
			opt.Option = append(opt.Option, &dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: q.cookie + q.server})
		}
	}
	packed, err := m.Pack()
	if err != nil {
		return nil, fmt.Errorf("ask for %v: %w", q.question, err)
	}
	return packed, nil
}

var (
	// errNotOurs is returned for a message that is not a reply to the query. Continue reading.
	errNotOurs = errors.New("not a reply to the query")
	// errSuspect is returned for a message that may be forged or is damaged. Continue reading, and use TCP if nothing
	// better arrives.
	errSuspect = errors.New("the reply failed validation")
	// errTruncated is returned for a truncated reply, whose content must not be used (RFC 2181, section 9).
	errTruncated = errors.New("the reply is truncated")
	// errOldServer is returned if the server does not support EDNS.
	errOldServer = errors.New("the server does not support EDNS")
)

// reply is a valid reply to a query.
type reply struct {
	msg    *dns.Msg
	cookie string // server cookie; empty = none
	folded bool   // the name was returned in another case, which is accepted on a connection only
	stream bool   // received over TCP or TLS
}

// read decodes and validates a message. stream means that it came over a connection, where id and question are sufficient.
// It accepts arbitrary bytes.
func (q query) read(b []byte, stream bool) (reply, error) {
	packed, err := q.pack()
	if err != nil || !dnswire.Matches(packed, b) {
		return reply{}, errNotOurs
	}
	m := new(dns.Msg)
	err = m.Unpack(b)
	if len(m.Question) == 0 && q.edns && refusesEDNS(m.Rcode) {
		return reply{}, errOldServer // old servers may return nothing but the header
	}
	if len(m.Question) == 0 {
		return reply{}, rcodeError(m.Rcode) // Unbound, for example, refuses a client without reading its question
	}
	folded := m.Question[0].Name != q.name
	switch {
	case folded && !stream:
		return reply{}, fmt.Errorf("%w: the name was returned in another case", errSuspect)
	case m.Truncated:
		return reply{}, errTruncated
	case err != nil:
		return reply{}, fmt.Errorf("%w: %w", errSuspect, err)
	case !complete(m, b):
		return reply{}, fmt.Errorf("%w: it has fewer records than its header says", errSuspect)
	}
	cookie, err := q.readCookie(m, stream)
	if err != nil {
		return reply{}, err
	}
	switch {
	case q.edns && refusesEDNS(m.Rcode):
		return reply{}, errOldServer
	case m.Rcode == dns.RcodeBadCookie && !stream:
		return reply{}, fmt.Errorf("%w: the server rejects its own cookie", errSuspect)
	}
	return reply{msg: m, cookie: cookie, folded: folded, stream: stream}, nil
}

func refusesEDNS(rcode int) bool {
	return rcode == dns.RcodeFormatError || rcode == dns.RcodeNotImplemented || rcode == dns.RcodeBadVers
}

// complete reports whether m has as many records as the header in b says. The decoder accepts a message that ends early
// between two records.
func complete(m *dns.Msg, b []byte) bool {
	for i, n := range []int{len(m.Question), len(m.Answer), len(m.Ns), len(m.Extra)} {
		if n != int(binary.BigEndian.Uint16(b[4+2*i:])) {
			return false
		}
	}
	return true
}

const clientCookieSize = 2 * 8 // hexadecimal digits

// readCookie returns the server's cookie. A reply with a wrong client cookie is forged, and so is one without a cookie if
// the server normally returns them. Over a connection both are accepted.
func (q query) readCookie(m *dns.Msg, stream bool) (string, error) {
	if q.cookie == "" || !q.edns {
		return "", nil
	}
	var got string
	if opt := m.IsEdns0(); opt != nil {
		for _, o := range opt.Option {
			if c, ok := o.(*dns.EDNS0_COOKIE); ok {
				got = c.Cookie
			}
		}
	}
	ours := len(got) >= clientCookieSize && strings.EqualFold(got[:clientCookieSize], q.cookie)
	switch {
	case got != "" && !ours && !stream:
		return "", fmt.Errorf("%w: wrong client cookie", errSuspect)
	case got == "" && q.returnsCookies && !stream:
		return "", fmt.Errorf("%w: cookie missing, although the server supports them", errSuspect)
	case !ours || !validServerCookie(got[clientCookieSize:]):
		return "", nil
	}
	return got[clientCookieSize:], nil
}

// validServerCookie checks the length: 8 to 32 bytes (RFC 7873, section 4).
func validServerCookie(c string) bool {
	raw, err := hex.DecodeString(c)
	return err == nil && len(raw) >= 8 && len(raw) <= 32
}
