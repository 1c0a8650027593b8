package discovery

import (
	"crypto/rand"
	"encoding/hex"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	minCoolDown = time.Second      // after the first timeout
	maxCoolDown = 30 * time.Second // after many timeouts
	initialRTT  = time.Millisecond // for a server that was not queried yet, so that it is tried soon
)

// nameserver is a name server with its statistics. Its methods are safe from any goroutine.
type nameserver struct {
	addr   netip.AddrPort
	cookie string // client cookie for this server, in hexadecimal (RFC 7873)
	idle   idleConns

	mu       sync.Mutex
	known    traits
	rtt      time.Duration // moving average
	failures int           // failures in a row
	cool     time.Time     // until then, other servers are preferred
	stats    ServerStatus
}

// traits are observed properties of a server.
type traits struct {
	serverCookie   string
	returnsCookies bool      // it returns cookies
	changesCase    bool      // it does not preserve the case of names
	tcpTimeout     time.Time // when a confirmation over TCP last timed out
}

// ServerStatus is the status of a name server, for operators.
type ServerStatus struct {
	Addr        netip.AddrPort
	Queries     uint64        // completed queries, without Overtaken
	Failures    uint64        // of these: without a valid reply
	Unhelpful   uint64        // of these: answered with SERVFAIL, REFUSED or another error
	Overtaken   uint64        // cancelled because another server answered first
	RTT         time.Duration // moving average
	CoolingDown bool          // it did not answer recently; other servers are preferred
	Error       string        // last failure
}

func newNameserver(addr netip.AddrPort) *nameserver {
	var cookie [clientCookieSize / 2]byte
	rand.Read(cookie[:]) // never fails
	return &nameserver{addr: addr, cookie: hex.EncodeToString(cookie[:]), rtt: initialRTT, stats: ServerStatus{Addr: addr}}
}

func (s *nameserver) traits() traits {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known
}

// recordTraits stores what a reply shows about the server.
func (s *nameserver) recordTraits(r reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.cookie != "" {
		s.known.serverCookie, s.known.returnsCookies = r.cookie, true
	}
	s.known.changesCase = s.known.changesCase || r.folded
}

// recordTCPTimeout records that a confirmation over TCP has timed out.
func (s *nameserver) recordTCPTimeout(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.tcpTimeout = now
}

// recordReply records a reply that took d. helpful is false for SERVFAIL and other errors.
func (s *nameserver) recordReply(d time.Duration, helpful bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Queries++
	if !helpful {
		s.stats.Unhelpful++
	}
	s.failures, s.cool = 0, time.Time{}
	s.average(d)
}

// recordFailure records a query without a valid reply.
func (s *nameserver) recordFailure(err error, d time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Queries++
	s.stats.Failures++
	s.stats.Error = err.Error()
	s.failures++
	s.cool = now.Add(backoff.Delay(s.failures, minCoolDown, maxCoolDown))
	s.average(max(d, s.rtt))
}

// recordOvertaken records that another server answered first, so that this one takes at least d.
func (s *nameserver) recordOvertaken(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Overtaken++
	if d > s.rtt {
		s.average(d)
	}
}

// average moves the average by a quarter of the difference to d.
func (s *nameserver) average(d time.Duration) { s.rtt += (d - s.rtt) / 4 }

func (s *nameserver) status(now time.Time) ServerStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.RTT, st.CoolingDown = s.rtt, now.Before(s.cool)
	return st
}

// byPreference sorts servers: those that answered recently first, then by response time. avoid comes last. Servers that are
// cooling down stay in the list, in case there are no others.
func byPreference(servers []*nameserver, avoid netip.AddrPort, now time.Time) []*nameserver {
	type merit struct {
		server  *nameserver
		shunned int
		rtt     time.Duration
	}
	order := make([]merit, len(servers))
	for i, s := range servers {
		st := s.status(now)
		order[i] = merit{server: s, rtt: st.RTT}
		if st.CoolingDown {
			order[i].shunned = 1
		}
		if s.addr == avoid {
			order[i].shunned = 2
		}
	}
	slices.SortStableFunc(order, func(a, b merit) int {
		if a.shunned != b.shunned {
			return a.shunned - b.shunned
		}
		return int(a.rtt.Microseconds() - b.rtt.Microseconds())
	})
	sorted := make([]*nameserver, len(order))
	for i, m := range order {
		sorted[i] = m.server
	}
	return sorted
}
