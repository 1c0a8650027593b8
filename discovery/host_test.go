package discovery

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func followHost(t *testing.T, r *Resolver, change func(*HostOptions)) *followed {
	t.Helper()
	o := HostOptions{Name: "Web.example.test", Port: 80}
	if change != nil {
		change(&o)
	}
	p, err := NewHost(r, o)
	return follow(t, p, err)
}

func TestHost(t *testing.T) {
	s := serve(t, zone(address("web", "10.0.0.2"), address("web", "10.0.0.1"), address("web", "2001:db8::1")))
	f := followHost(t, resolver(t, nil, s.Addr), nil)
	all := []string{"0 1 web.example.test 10.0.0.1:80", "0 1 web.example.test 10.0.0.2:80", "0 1 web.example.test [2001:db8::1]:80"}
	u := f.awaitSet(all...)
	if u.Status.Source != "dns Web.example.test" || u.Status.Outcome != OK {
		t.Errorf("status %+v", u.Status)
	}
	s.handle(zone(address("web", "10.0.0.2"), address("web", "10.0.0.1"), "web.example.test. 0 IN AAAA fe80::1"))
	f.awaitSet(all[:2]...)
	s.handle(zone("web.example.test. 0 IN CNAME x.example.test.", address("x", "10.0.0.2"), address("x", "10.0.0.3")))
	f.awaitSet("0 1 web.example.test 10.0.0.2:80", "0 1 web.example.test 10.0.0.3:80")
	s.handle(refuse(dns.RcodeServerFailure))
	u = f.await("a failure", func(u Update) bool { return u.Status.Outcome == Failed && strings.Contains(u.Status.Error, "SERVFAIL") })
	if len(u.Endpoints) != 2 || !u.Status.Stale {
		t.Errorf("the set became\n%s", lines(u.Endpoints))
	}
}

func TestHostFamilies(t *testing.T) {
	records := zone(address("web", "10.0.0.1"), address("web", "2001:db8::1"))
	s := serve(t, records)
	f := followHost(t, resolver(t, nil, s.Addr), nil)
	both := []string{"0 1 web.example.test 10.0.0.1:80", "0 1 web.example.test [2001:db8::1]:80"}
	f.awaitSet(both...)
	s.handle(func(w dns.ResponseWriter, m *dns.Msg) {
		if m.Question[0].Qtype == dns.TypeAAAA {
			refuse(dns.RcodeServerFailure)(w, m)
			return
		}
		zone(address("web", "10.0.0.1"), address("web", "10.0.0.2"))(w, m)
	})
	f.awaitSet(both[0], "0 1 web.example.test 10.0.0.2:80", both[1])
}

func TestHostEmpty(t *testing.T) {
	records := zone(address("web", "10.0.0.1"))
	one, two := serve(t, records), serve(t, records)
	f := followHost(t, resolver(t, nil, one.Addr, two.Addr), func(o *HostOptions) { o.HoldEmpty = time.Hour })
	f.awaitSet("0 1 web.example.test 10.0.0.1:80")
	one.handle(zone())
	two.handle(zone())
	if u := f.await("several empty answers", func(u Update) bool { return u.Status.Counters.Empty > 4 }); len(u.Endpoints) != 1 {
		t.Errorf("two name servers have emptied the set before the hold time: %+v", u.Status)
	}

	s := serve(t, records)
	f = followHost(t, resolver(t, nil, s.Addr), func(o *HostOptions) { o.HoldEmpty = 300 * time.Millisecond })
	f.awaitSet("0 1 web.example.test 10.0.0.1:80")
	s.handle(zone())
	f.await("an answer that there are none", func(u Update) bool { return u.Status.Outcome == Empty })
	f.awaitSet()
}

// TestSystemHost resolves host names as other programs on the machine do.
func TestSystemHost(t *testing.T) {
	const conf = "search one.test two.test three.test\noptions ndots:2\n"
	records := zone("db.one.test. 0 IN TXT x", "db.two.test. 0 IN A 10.0.0.2", "db.three.test. 0 IN AAAA 2001:db8::3", "db.three.test. 0 IN A 10.0.0.3",
		"db. 0 IN A 10.0.0.9", "mine. 0 IN A 10.0.0.8", "self. 0 IN A 127.0.0.1")
	failing := func(suffixes ...string) dns.HandlerFunc {
		return func(w dns.ResponseWriter, m *dns.Msg) {
			for _, suffix := range suffixes {
				if strings.HasSuffix(strings.ToLower(m.Question[0].Name), suffix) {
					refuse(dns.RcodeServerFailure)(w, m)
					return
				}
			}
			records(w, m)
		}
	}
	tests := []struct {
		name, conf, hosts, host string
		handler                 dns.HandlerFunc
		want                    []string
		outcome                 Outcome
	}{
		{"localhost", "", "", "localhost", records, []string{"0 1 localhost 127.0.0.1:80", "0 1 localhost [::1]:80"}, OK},
		{"localhost as the file says", "", "127.0.0.1 localhost", "localhost", records, []string{"0 1 localhost 127.0.0.1:80"}, OK},
		{"a name of this machine's", conf, "10.0.0.7 mine", "mine", records, []string{"0 1 mine 10.0.0.7:80"}, OK},
		{"no search list", "", "", "db", records, []string{"0 1 db 10.0.0.9:80"}, OK},
		{"the families of one candidate", conf, "", "db", records, []string{"0 1 db 10.0.0.2:80"}, OK},
		{"past a suffix that fails", conf, "", "db", failing("one.test."), []string{"0 1 db 10.0.0.2:80"}, OK},
		{"absolute", conf, "", "db.", records, []string{"0 1 db 10.0.0.9:80"}, OK},
		{"few dots, and absolute in the end", "search one.test\noptions ndots:5\n", "", "db.two.test", records, []string{"0 1 db.two.test 10.0.0.2:80"}, OK},
		{"nowhere", conf, "", "none", records, nil, Empty},
		{"perhaps somewhere", conf, "", "none", failing("two.test."), nil, Failed},
		{"this machine by its own name server", conf, "", "self", records, []string{"0 1 self 127.0.0.1:80"}, OK},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := serve(t, tt.handler)
			// The result must not depend on whether this machine has IPv6.
			r := systemOf(t, tt.conf, tt.hosts, s.Addr)
			f := followHost(t, r, func(o *HostOptions) { o.Name = tt.host })
			u := f.await("asked", func(u Update) bool { return u.Status.Outcome != NotAttempted })
			want := tt.want
			if !hasRoute(netip.IPv6Loopback()) {
				want = slices.DeleteFunc(slices.Clone(want), func(line string) bool { return strings.Contains(line, "::1") })
			}
			if got := lines(u.Endpoints); got != strings.Join(want, "\n") || u.Status.Outcome != tt.outcome {
				t.Errorf("%v, %s\n%s", u.Status.Outcome, u.Status.Error, got)
			}
		})
	}
}

// TestSystemHostDoesNotDrift checks that, while the lookup of the candidate used so far fails, a name in another domain
// does not replace it.
func TestSystemHostDoesNotDrift(t *testing.T) {
	t.Parallel()
	records := zone("db.one.test. 0 IN A 10.0.0.1", "db.two.test. 0 IN A 10.0.0.2")
	s := serve(t, records)
	f := followHost(t, systemOf(t, "search one.test two.test\n", "", s.Addr), func(o *HostOptions) { o.Name = "db" })
	f.awaitSet("0 1 db 10.0.0.1:80")
	s.handle(func(w dns.ResponseWriter, m *dns.Msg) {
		if strings.HasSuffix(strings.ToLower(m.Question[0].Name), "one.test.") {
			refuse(dns.RcodeServerFailure)(w, m)
			return
		}
		records(w, m)
	})
	u := f.await("a failure", func(u Update) bool { return u.Status.Error != "" })
	if got := lines(u.Endpoints); got != "0 1 db 10.0.0.1:80" {
		t.Errorf("the set became\n%s", got)
	}
	s.handle(zone("db.two.test. 0 IN A 10.0.0.2"))
	f.awaitSet("0 1 db 10.0.0.2:80")
}
