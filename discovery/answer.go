package discovery

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"
)

const (
	maxRecords = 4096 // in one section of a reply
	maxAliases = 8    // CNAME records between a name and its records
)

// srvRecord is an SRV record (RFC 2782).
type srvRecord struct {
	target   string // canonical name
	port     uint16
	priority uint16
	weight   uint16
}

// addressList is an answer about the addresses of one family.
type addressList struct {
	addrs []netip.Addr // sorted, without duplicates
	ttl   time.Duration
}

// answer is an authoritative answer: there are records, or there are none. A reply that says neither is an error instead.
type answer struct {
	services []srvRecord  // answer to an SRV query, sorted, without duplicates
	addrs    []netip.Addr // answer to an A or AAAA query, sorted, without duplicates
	glue     map[addressKey]addressList

	// alias is the end of a CNAME chain about which the reply has no records. It has to be queried next; the answer then
	// means nothing else.
	alias string

	ttl      time.Duration  // lowest TTL of the records used; without records, how long to cache that (RFC 2308)
	server   netip.AddrPort // the server that answered
	reliable bool           // received over TCP or TLS
}

// outcome is OK or Empty.
func (a answer) outcome() Outcome {
	if len(a.services) > 0 || len(a.addrs) > 0 {
		return OK
	}
	return Empty
}

// rcodeError is a reply with an error code.
type rcodeError int

func (e rcodeError) Error() string {
	if name, ok := dns.RcodeToString[int(e)]; ok {
		return "server returned " + name
	}
	return fmt.Sprintf("server returned code %d", int(e))
}

// isRcode reports whether a server has replied with an error code.
func isRcode(err error) bool {
	_, ok := errors.AsType[rcodeError](err)
	return ok
}

var (
	errReferral      = errors.New("referral: use a recursive or an authoritative name server")
	errAliasLoop     = errors.New("CNAME loop")
	errAliases       = fmt.Errorf("more than %d CNAME records in a row", maxAliases)
	errTooMany       = fmt.Errorf("more than %d records", maxRecords)
	errContradiction = errors.New("the reply says that the name does not exist, but has records for it")
)

// readAnswer reads a message that is known to be a reply to q.
func readAnswer(m *dns.Msg, q question) (answer, error) {
	if m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError {
		return answer{}, rcodeError(m.Rcode)
	}
	if max(len(m.Answer), len(m.Ns), len(m.Extra)) > maxRecords {
		return answer{}, errTooMany
	}
	name, ttl, err := followAliases(m.Answer, q)
	if err != nil {
		return answer{}, err
	}
	records := recordsOf(m.Answer, question{name: name, kind: q.kind})
	if len(records) == 0 {
		return readAbsence(m, q, name, ttl)
	}
	if m.Rcode == dns.RcodeNameError {
		return answer{}, errContradiction
	}
	return readRecords(m, records, ttl)
}

// followAliases returns the end of the CNAME chain that starts at q's name, and the lowest TTL in the chain.
func followAliases(section []dns.RR, q question) (string, time.Duration, error) {
	next := make(map[string]*dns.CNAME)
	for _, rr := range section {
		if c, ok := rr.(*dns.CNAME); ok && c.Hdr.Class == dns.ClassINET && c.Hdr.Rdlength > 0 {
			next[dns.CanonicalName(c.Hdr.Name)] = c
		}
	}
	name, ttl, seen := q.name, maxTime, []string{q.name}
	for {
		c, ok := next[name]
		if !ok {
			return name, ttl, nil
		}
		name, ttl = dns.CanonicalName(c.Target), min(ttl, ttlOf(c))
		if slices.Contains(seen, name) {
			return "", 0, errAliasLoop
		}
		if seen = append(seen, name); len(seen) > maxAliases+1 {
			return "", 0, errAliases
		}
	}
}

// maxTime is longer than any TTL.
const maxTime = time.Duration(1<<63 - 1)

// ttlOf returns the TTL of a record. A value with the top bit set counts as zero (RFC 2181, section 8).
func ttlOf(rr dns.RR) time.Duration {
	if ttl := rr.Header().Ttl; ttl < 1<<31 {
		return time.Duration(ttl) * time.Second
	}
	return 0
}

// recordsOf returns the records that answer q. It ignores records without data, which dynamic updates use.
func recordsOf(section []dns.RR, q question) []dns.RR {
	var found []dns.RR
	for _, rr := range section {
		h := rr.Header()
		if h.Rrtype == q.kind && h.Class == dns.ClassINET && h.Rdlength > 0 && dns.CanonicalName(h.Name) == q.name {
			found = append(found, rr)
		}
	}
	return found
}

// readAbsence reads a reply without records for name, the end of q's CNAME chain.
func readAbsence(m *dns.Msg, q question, name string, ttl time.Duration) (answer, error) {
	negative, hasSOA := negativeTTL(m.Ns, name)
	switch {
	case m.Rcode == dns.RcodeNameError, hasSOA:
		return answer{ttl: min(ttl, negative)}, nil
	case name != q.name:
		return answer{alias: name, ttl: ttl}, nil
	case !m.Authoritative && (!m.RecursionAvailable || slices.ContainsFunc(m.Ns, isNS)):
		return answer{}, errReferral
	default:
		return answer{}, nil
	}
}

func isNS(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeNS }

// negativeTTL returns how long to cache that name does not exist: the lower of the SOA record's TTL and its minimum field
// (RFC 2308, section 5).
func negativeTTL(section []dns.RR, name string) (time.Duration, bool) {
	for _, rr := range section {
		soa, ok := rr.(*dns.SOA)
		if ok && soa.Hdr.Class == dns.ClassINET && dns.IsSubDomain(dns.CanonicalName(soa.Hdr.Name), name) {
			return min(ttlOf(soa), time.Duration(soa.Minttl)*time.Second), true
		}
	}
	return 0, false
}

// readRecords reads the records of an answer, which are all of the same type.
func readRecords(m *dns.Msg, records []dns.RR, ttl time.Duration) (answer, error) {
	a := answer{ttl: ttl}
	for _, rr := range records {
		a.ttl = min(a.ttl, ttlOf(rr))
		switch rr := rr.(type) {
		case *dns.SRV:
			// The root as target means that the service is not available here (RFC 2782).
			if target := dns.CanonicalName(rr.Target); target != "." {
				a.services = append(a.services, srvRecord{target, rr.Port, rr.Priority, rr.Weight})
			}
		default:
			if addr, ok := addressOf(rr); ok {
				a.addrs = append(a.addrs, addr)
			}
		}
	}
	if records[0].Header().Rrtype != dns.TypeSRV && len(a.addrs) == 0 {
		return answer{}, errors.New("address records without an address")
	}
	a.addrs = distinct(a.addrs)
	slices.SortFunc(a.services, srvRecord.compare)
	a.services = slices.Compact(a.services)
	a.glue = readGlue(m.Extra, a.services)
	return a, nil
}

// addressOf returns the address of an A or AAAA record. An IPv4-mapped IPv6 address is returned as IPv4.
func addressOf(rr dns.RR) (netip.Addr, bool) {
	var raw []byte
	switch rr := rr.(type) {
	case *dns.A:
		raw = rr.A.To4()
	case *dns.AAAA:
		raw = rr.AAAA
	}
	addr, ok := netip.AddrFromSlice(raw)
	return addr.Unmap(), ok
}

func distinct(addrs []netip.Addr) []netip.Addr {
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

// readGlue returns the addresses in the additional section, but only those of targets in the same reply.
func readGlue(section []dns.RR, services []srvRecord) map[addressKey]addressList {
	targets := make(map[string]bool, len(services))
	for _, s := range services {
		targets[s.target] = true
	}
	glue := make(map[addressKey]addressList)
	for _, rr := range section {
		addr, ok := addressOf(rr)
		h := rr.Header()
		key := addressKey{target: dns.CanonicalName(h.Name), family: familyOf(h.Rrtype)}
		if !ok || h.Class != dns.ClassINET || !targets[key.target] {
			continue
		}
		list, known := glue[key]
		if !known {
			list.ttl = maxTime
		}
		list.addrs, list.ttl = append(list.addrs, addr), min(list.ttl, ttlOf(rr))
		glue[key] = list
	}
	for key, list := range glue {
		list.addrs = distinct(list.addrs)
		glue[key] = list
	}
	return glue
}
