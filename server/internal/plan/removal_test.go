package plan

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
)

// site returns HTTP routers, each with a service of its own that has some servers.
func site(routers, serversEach int) string {
	var r, s strings.Builder
	for i := range routers {
		fmt.Fprintf(&r, "    r%d: { rule: \"Path(`/%d`)\", service: s%d }\n", i, i, i)
		fmt.Fprintf(&s, "    s%d: { loadBalancer: { servers: [", i)
		for j := range serversEach {
			fmt.Fprintf(&s, "{ url: \"http://127.0.0.%d:%d\" },", j+1, 1000+i)
		}
		s.WriteString("] } }\n")
	}
	if routers == 0 {
		return "entryPoints: { web: { address: \"127.0.0.1:0\" } }\n"
	}
	return "entryPoints: { web: { address: \"127.0.0.1:0\" } }\nhttp:\n  routers:\n" + r.String() + "  services:\n" + s.String()
}

// An upgrade can be requested while the process is still starting.
func TestNothingIsRemovedBeforeTheFirstPlan(t *testing.T) {
	if err := CheckRemoval(nil, new(Plan)); err != nil {
		t.Error(err)
	}
}

func TestCheckRemoval(t *testing.T) {
	onlyUDP := "entryPoints: { dns: { address: \"127.0.0.1:0/udp\" } }\nudp:\n  routers: { dns: { service: dns } }\n  services: { dns: { loadBalancer: { servers: [ { address: \"127.0.0.1:53\" } ] } } }\n"
	withRouters := func(base, routers string) string {
		return "onError: skip\n" + strings.Replace(base, "  routers:\n", "  routers:\n"+routers, 1)
	}
	replies := site(0, 0) + "http:\n  routers:\n    a: { rule: Path(`/`), service: s }\n  services: { s: { reply: { status: 200 } } }"
	shared := regexp.MustCompile(`service: s\d`).ReplaceAllString(site(9, 1), "service: s0")
	const unreadable = "{ rule: '?', service: s0, middlewares: login }\n"
	for _, test := range []struct {
		name     string
		from, to string
		want     string // part of the error; empty = no error
	}{
		{"same", site(3, 1), site(3, 1), ""},
		{"one of two", site(2, 1), site(1, 1), ""},
		{"four of five", site(5, 1), site(1, 1), ""},
		{"half of many", site(20, 1), site(10, 1), ""},
		{"from nothing", site(0, 0), site(0, 0), ""},
		{"the only one", site(1, 1), site(0, 0), "1 of 1 router (r0) and 1 of 1 server (s0 127.0.0.1:1000)"},
		{"all", site(7, 2), site(0, 0), "7 of 7 routers (r0, r1, r2, r3, r4 and 2 more) and 14 of 14 servers"},
		{"most routers", site(20, 1), site(9, 1), "11 of 20 routers"},
		{"most servers", site(2, 10), site(2, 4), "12 of 20 servers"},
		{"only udp", onlyUDP, site(0, 0), "1 of 1 router (dns)"},
		{"no servers in one service", site(3, 1), strings.Replace(site(3, 1), `{ url: "http://127.0.0.1:1001" },`, "", 1), "all servers of s1;"},
		{"a repair without servers", withRouters(replies, "    b: { rule: Path(`/b`), service: s, middlewares: login }\n"), replies, ""},
		{"a repair of many blockers", withRouters(shared, "    b: "+unreadable+"    c: "+unreadable), shared, ""},
		{"other names, as many", site(9, 1), strings.ReplaceAll(site(9, 1), "    r", "    other"), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := CheckRemoval(planOf(t, test.from), planOf(t, test.to))
			switch {
			case test.want == "" && err != nil:
				t.Errorf("refused: %v", err)
			case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "weir reload --yes")):
				t.Errorf("error %v, want %q and how to confirm", err, test.want)
			}
		})
	}
}

func planOf(t *testing.T, text string) *Plan {
	t.Helper()
	cfg, err := config.Parse("weir.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	p, err := compile(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
