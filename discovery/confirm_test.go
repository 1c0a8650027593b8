package discovery

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// stepped returns a function that makes one refresh of an SRV name.
func stepped(t *testing.T, r *Resolver, change func(*SRVOptions)) func() Update {
	t.Helper()
	p, err := NewSRV(r, srvOptions(change))
	if err != nil {
		t.Fatal(err)
	}
	source := p.(*refresher)
	return func() Update {
		source.ask(t.Context())
		return source.hold.update()
	}
}

// settled refreshes until no query is late, as some may be on a busy machine.
func settled(t *testing.T, refresh func() Update) (u Update) {
	t.Helper()
	weirtest.Eventually(t, testTimeout, func() bool {
		u = refresh()
		return !strings.Contains(u.Status.Error, errAddressTimeout.Error())
	}, "all queries are answered")
	return u
}

// uncached makes every answer expire before the next lookup.
func uncached(o *ResolverOptions) {
	patient(o)
	o.MinTTL, o.MaxTTL, o.Timeout = time.Nanosecond, time.Nanosecond, testTimeout
}

func byTransport(udp, tcp dns.HandlerFunc) dns.HandlerFunc {
	return func(w dns.ResponseWriter, m *dns.Msg) {
		if overStream(w) {
			tcp(w, m)
		} else {
			udp(w, m)
		}
	}
}

func expectSet(t *testing.T, u Update, want ...string) {
	t.Helper()
	if got := lines(u.Endpoints); got != strings.Join(want, "\n") {
		t.Fatalf("got\n%s\nwant %q; status %+v", got, want, u.Status)
	}
}

func TestShortenedResponses(t *testing.T) {
	part := zone(manyRecords(3)...)
	s := serve(t, byTransport(part, zone(manyRecords(100)...)))
	refresh := stepped(t, resolver(t, uncached, s.Addr), nil)
	if n := len(refresh().Endpoints); n != 100 {
		t.Fatalf("the first result has %d of 100 endpoints", n)
	}
	settled(t, refresh)

	s.handle(byTransport(part, zone(manyRecords(99)...)))
	before := s.count(dns.TypeAAAA, false)
	if n := len(refresh().Endpoints); n != 99 {
		t.Errorf("got %d endpoints after a removal, want 99", n)
	}
	if n := s.count(dns.TypeAAAA, false) - before; n > 2*maxParallel {
		t.Errorf("a refresh made %d queries for missing AAAA records", n)
	}

	s.handle(byTransport(part, refuse(dns.RcodeServerFailure)))
	if u := refresh(); len(u.Endpoints) != 99 || !strings.Contains(u.Status.Error, "96 of 99 endpoints are left out") {
		t.Errorf("while TCP fails: %d endpoints, status %+v", len(u.Endpoints), u.Status)
	}
}

// withoutGlue serves ten targets, whose addresses have the given format and must be queried.
func withoutGlue(format string) dns.HandlerFunc {
	var services, addresses []string
	for i := range 10 {
		services = append(services, record(0, 1, 1, fmt.Sprint("h", i)))
		addresses = append(addresses, address(fmt.Sprint("h", i), fmt.Sprintf(format, i+1)))
	}
	return func(w dns.ResponseWriter, m *dns.Msg) {
		if m.Question[0].Qtype == dns.TypeSRV {
			zone(services...)(w, m)
		} else {
			zone(addresses...)(w, m)
		}
	}
}

func TestChangedAddressesAreConfirmedOverOneConnection(t *testing.T) {
	s := serve(t, withoutGlue("10.0.0.%d"))
	r := resolver(t, uncached, s.Addr)
	r.client.idle = time.Hour
	refresh := stepped(t, r, func(o *SRVOptions) { o.Family = IPv4Only })
	want := lines(settled(t, refresh).Endpoints)
	s.handle(byTransport(withoutGlue("10.6.6.%d"), withoutGlue("10.0.0.%d")))
	var queries []asked
	u := settled(t, func() Update {
		before := len(s.queries())
		u := refresh()
		queries = s.queries()[before:]
		return u
	})
	expectSet(t, u, want)
	conns := make(map[string]int)
	for _, q := range queries {
		if q.stream {
			conns[q.from]++
		}
	}
	if len(conns) != 1 {
		t.Errorf("queries by connection: %v, want one connection", conns)
	}
	for conn := r.servers[0].idle.take(); conn != nil; conn = r.servers[0].idle.take() {
		conn.Close()
	}
}

func TestServerThatClosesConnections(t *testing.T) {
	s := serve(t, func(w dns.ResponseWriter, m *dns.Msg) {
		zone(good)(w, m)
		w.Close()
	})
	x, server := &dnsClient{transport: TCP, timeout: testTimeout, idle: idleTimeout}, serverAt(s)
	for range 3 {
		if _, err := exchangeWith(t, x, server); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTargetsMoveToTheOtherFamily(t *testing.T) {
	s := serve(t, withoutGlue("10.0.0.%d"))
	refresh := stepped(t, resolver(t, uncached, s.Addr), nil)
	settled(t, refresh)
	s.handle(withoutGlue("2001:db8::%d"))
	if got := lines(settled(t, refresh).Endpoints); strings.Count(got, "2001:db8") != 10 || strings.Contains(got, "10.0.0") {
		t.Errorf("got\n%s", got)
	}
}

func TestNameServerWithoutTCP(t *testing.T) {
	for name, tcp := range map[string]dns.HandlerFunc{"silent": mute, "closing": func(w dns.ResponseWriter, _ *dns.Msg) { w.Close() }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, byTransport(zone(record(0, 1, 1, "a"), address("a", "10.0.0.1")), tcp))
			f := followSRV(t, resolver(t, quick, s.Addr), func(o *SRVOptions) { o.HoldEmpty = time.Hour })
			f.awaitSet("0 1 a.example.test 10.0.0.1:1")
			s.handle(byTransport(zone(record(0, 1, 1, "b"), address("b", "10.0.0.2")), tcp))
			f.awaitSet("0 1 b.example.test 10.0.0.2:1")
			f.await("no error", func(u Update) bool { return u.Status.Error == "" })
		})
	}
}

func TestRefusalWithoutQuestion(t *testing.T) {
	s := serve(t, func(w dns.ResponseWriter, m *dns.Msg) {
		send(w, &dns.Msg{MsgHdr: dns.MsgHdr{Id: m.Id, Response: true, Rcode: dns.RcodeRefused}})
	})
	for _, transport := range []Transport{UDP, TCP} {
		r := resolver(t, func(o *ResolverOptions) { o.Transport = transport }, s.Addr)
		if u := stepped(t, r, nil)(); !strings.Contains(u.Status.Error, "REFUSED") || r.Servers()[0].Unhelpful == 0 {
			t.Errorf("status %+v, servers %+v", u.Status, r.Servers())
		}
	}
}

func TestTargetsWithoutRoute(t *testing.T) {
	s := serve(t, zone(record(0, 2, 1, "both"), record(0, 2, 1, "gap"), record(0, 2, 1, "six"),
		address("both", "10.0.0.1"), address("both", "2001:db8::1"), address("gap", "10.9.0.1"), address("six", "2001:db8::6")))
	r := resolver(t, nil, s.Addr)
	r.hasRoute = netip.MustParsePrefix("10.0.0.0/24").Contains
	expectSet(t, stepped(t, r, nil)(), "0 2 both.example.test 10.0.0.1:1", "0 2 gap.example.test 10.9.0.1:1")
	followHost(t, r, func(o *HostOptions) { o.Name = "both.example.test" }).awaitSet("0 1 both.example.test 10.0.0.1:80")
}

func TestSRVUsesSearchListAndHosts(t *testing.T) {
	other := []string{"_db._tcp.other.test. 0 IN SRV 0 1 9 b.example.test.", address("b", "10.0.0.2")}
	s := serve(t, zone(slices.Concat(other, []string{record(0, 1, 1, "a"), record(0, 1, 1, "b")})...))
	conf, hosts := filepath.Join(t.TempDir(), "resolv.conf"), filepath.Join(t.TempDir(), "hosts")
	writeFile(t, conf, "search none.test example.test other.test\n")
	writeFile(t, hosts, "10.0.0.1 a.example.test\n127.0.1.1 b.example.test\n")
	r := resolver(t, func(o *ResolverOptions) { o.ResolvConf, o.HostsFile = conf, hosts })
	r.conf.useServers = false // resolv.conf cannot name a port
	r.use([]netip.AddrPort{netip.MustParseAddrPort(s.Addr)})

	expectSet(t, stepped(t, r, func(o *SRVOptions) { o.Name = "_db._tcp" })())
	expectSet(t, stepped(t, r, func(o *SRVOptions) { o.Name, o.TrySearch = "_db._tcp.", true })())
	refresh := stepped(t, r, func(o *SRVOptions) { o.Name, o.TrySearch, o.UseHosts = "_db._tcp", true, true })
	expectSet(t, refresh(), "0 1 a.example.test 10.0.0.1:1", "0 1 b.example.test 10.0.0.2:1")
	s.handle(zone(other...))
	if u := refresh(); u.Status.Outcome != Empty {
		t.Errorf("another domain has taken over the name: %+v", u)
	}
}
