package topology

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// drawConfig returns a valid configuration from a small set of names, so that two of them overlap.
func drawConfig(t *rapid.T, label string) string {
	pick := func(what string, from ...string) string { return rapid.SampledFrom(from).Draw(t, label+" "+what) }
	some := func(what string) bool { return rapid.Bool().Draw(t, label+" "+what) }
	var b strings.Builder
	network := pick("e2", "", "/udp")
	fmt.Fprintf(&b, "entryPoints:\n  e2: { address: \"127.0.0.3:0%s\" }\n", network)
	if network == "/udp" {
		fmt.Fprintf(&b, "  e3: { address: \"127.0.0.1:0/udp\", udp: { timeout: %s } }\n", pick("e3 timeout", "1m", "2m"))
	}
	b.WriteString("  e0: { address: \"" + pick("e0", "127.0.0.1:0", "127.0.0.2:0") + "\" }\n")
	if some("e1") {
		fmt.Fprintf(&b, "  e1: { address: \"127.0.0.1:0\", maxConnections: %s }\n", pick("e1 max", "0", "7"))
	}
	b.WriteString("tcp:\n  middlewares:\n")
	fmt.Fprintf(&b, "    m0: { inFlightConn: { amount: %s } }\n", pick("m0", "3", "4"))
	if some("m1") {
		b.WriteString("    m1: { rateLimit: { average: 10 } }\n")
	}
	b.WriteString("  services:\n")
	for _, name := range []string{"p0", "p1"} {
		b.WriteString("    " + name + ": { loadBalancer: { slowStart: 0s, strategy: " + pick(name+" strategy", "wrr", "maglev") + ", servers: [ { address: \"127.0.0.1:1\" }")
		for port := 2; port < 5; port++ {
			if what := fmt.Sprint(name, " server ", port); some(what) {
				fmt.Fprintf(&b, ", { address: \"127.0.0.1:%d\", weight: %s }", port, pick(what+" weight", "1", "2"))
			}
		}
		b.WriteString(" ]")
		if some(name + " discovery") {
			b.WriteString(", discovery: [ { file: { path: " + pick(name+" file", "/nowhere/one", "/nowhere/two") + " } }, { dnsSRV: { name: a.example, resolver: " +
				pick(name+" resolver", "x", "y") + " } } ]")
		}
		if some(name + " check") {
			b.WriteString(", healthCheck: { interval: 1h, fall: " + pick(name+" fall", "2", "5") + " }")
		}
		b.WriteString(" } }\n")
	}
	services := []string{"p0", "p1"}
	switch pick("s0", "none", "weighted", "failover", "pool") {
	case "weighted":
		fmt.Fprintf(&b, "    s0: { weighted: { services: [ { name: p0, weight: %s }, { name: p1 } ] } }\n", pick("s0 weight", "1", "3"))
		services = append(services, "s0")
	case "failover":
		b.WriteString("    s0: { failover: { service: p1, fallback: p0 } }\n")
		services = append(services, "s0")
	case "pool":
		b.WriteString("    s0: { loadBalancer: { servers: [ { address: \"127.0.0.1:9\" } ] } }\n")
		services = append(services, "s0")
	}
	if slices.Contains(services, "s0") && some("s1") {
		fmt.Fprintf(&b, "    s1: { weighted: { services: [ { name: s0, weight: 2 }, { name: %s } ] } }\n", pick("s1 child", "p0", "p1"))
		services = append(services, "s1")
	}
	b.WriteString("  routers:\n")
	fmt.Fprintf(&b, "    r0: { rule: \"HostSNI(`*`)\", service: %s, middlewares: [%s] }\n", pick("r0 service", services...), pick("r0 middleware", "", "m0"))
	if some("r1") {
		fmt.Fprintf(&b, "    r1: { entryPoints: [e0], rule: \"HostSNI(`a.example`)%s\", tls: { %s }, service: %s }\n",
			pick("r1 rule", "", " && ALPN(`x`)"), pick("r1 tls", "", "passthrough: true"), pick("r1 service", services...))
	}
	if some("http") {
		b.WriteString(drawHTTP(pick, some))
	}
	if network == "/udp" && some("udp") {
		b.WriteString(drawUDP(pick, some))
	}
	fmt.Fprintf(&b, "resolvers: { x: { nameservers: [\"127.0.0.1:%s\"] }, y: { nameservers: [\"127.0.0.1:9\"] } }\n", pick("x", "8", "7"))
	if some("tls") {
		b.WriteString("tls: { options: { default: { minVersion: VersionTLS13 } } }\n")
	}
	return b.String()
}

// drawHTTP returns a section http with the names of the section tcp.
func drawHTTP(pick func(string, ...string) string, some func(string) bool) string {
	var b strings.Builder
	b.WriteString("http:\n  middlewares:\n")
	fmt.Fprintf(&b, "    m0: { stripPrefix: { prefixes: [%s] } }\n", pick("http m0", "/a", "/b"))
	if some("http m1") {
		b.WriteString("    m1: { rateLimit: { average: 10 } }\n")
	}
	usable := []string{"", "m0", "m3"}
	if some("http m2") {
		fmt.Fprintf(&b, "    m2: { errors: { status: [ \"500\" ], service: %s } }\n", pick("http m2 service", "p0", "p1"))
		usable = append(usable, "m2")
	}
	fmt.Fprintf(&b, "    m3: { chain: { middlewares: [m0, m4%s] } }\n", pick("http m3", "", ", m4"))
	b.WriteString("    m4: { " + pick("http m4", "circuitBreaker: { expression: NetworkErrorRatio() > 1 }", "compress: {}", "buffering: {}", "retry: { attempts: 2 }") + " }\n")
	b.WriteString("  services:\n")
	for _, name := range []string{"p0", "p1"} {
		fmt.Fprintf(&b, "    %s: { loadBalancer: { slowStart: 0s, servers: [ { url: \"http://127.0.0.1:1\" }", name)
		for port := 2; port < 4; port++ {
			if some(fmt.Sprint("http ", name, " server ", port)) {
				fmt.Fprintf(&b, ", { url: \"http://127.0.0.1:%d\" }", port)
			}
		}
		b.WriteString(" ], " + pick("http "+name+" more", "", "passHostHeader: false", "sticky: { cookie: { name: c } }",
			"serversTransport: { maxIdleConnsPerHost: 5 }", "healthCheck: { path: /, interval: 1h }") + " } }\n")
	}
	services := []string{"p0", "p1"}
	if what := pick("http s0", "none", "weighted", "highestRandomWeight", "failover", "mirroring", "loadBalancer"); what != "none" {
		b.WriteString("    s0: { " + what + ": " + map[string]string{
			"weighted": "{ services: [ { name: p0, weight: 3 }, { name: p1 } ] }", "highestRandomWeight": "{ services: [ { name: p0 }, { name: p1 } ] }",
			"failover": "{ service: p1, fallback: p0 }", "mirroring": "{ service: p0, mirrors: [ { name: p1, percent: 50 } ] }",
			"loadBalancer": "{ servers: [ { url: \"http://127.0.0.1:9\" } ] }",
		}[what] + " }\n")
		services = append(services, "s0")
	}
	b.WriteString("  routers:\n")
	fmt.Fprintf(&b, "    r0: { entryPoints: [e0], rule: \"PathPrefix(`/`)\", service: %s, middlewares: [%s] }\n",
		pick("http r0 service", services...), pick("http r0 middleware", usable...))
	if some("http r1") {
		fmt.Fprintf(&b, "    r1: { entryPoints: [e0], rule: \"Host(`%s`)\", tls: {}, service: %s }\n",
			pick("http r1 host", "a.example", "b.example"), pick("http r1 service", services...))
	}
	return b.String()
}

// drawUDP returns a section udp with the names of the section tcp.
func drawUDP(pick func(string, ...string) string, some func(string) bool) string {
	var b strings.Builder
	b.WriteString("udp:\n  middlewares:\n")
	way := pick("udp way", "", "affinity: none, ", "affinity: none, protocol: dns, ", "responses: 1, ")
	if strings.HasPrefix(way, "affinity") {
		fmt.Fprintf(&b, "    m0: { rateLimit: { average: %s } }\n", pick("udp m0", "3", "4"))
	} else {
		fmt.Fprintf(&b, "    m0: { maxSessionsPerSource: { amount: %s } }\n", pick("udp m0", "3", "4"))
	}
	if some("udp m1") {
		b.WriteString("    m1: { rateLimit: { average: 10 } }\n")
	}
	b.WriteString("  services:\n")
	for _, name := range []string{"p0", "p1"} {
		fmt.Fprintf(&b, "    %s: { loadBalancer: { slowStart: 0s, %sservers: [ { address: \"127.0.0.1:1\" }", name, way)
		for port := 2; port < 4; port++ {
			if some(fmt.Sprint("udp ", name, " server ", port)) {
				fmt.Fprintf(&b, ", { address: \"127.0.0.1:%d\" }", port)
			}
		}
		b.WriteString(" ] } }\n")
	}
	services := []string{"p0", "p1"}
	if some("udp s0") {
		b.WriteString("    s0: { weighted: { services: [ { name: p0, weight: 3 }, { name: p1 } ] } }\n")
		services = append(services, "s0")
	}
	if some("udp router") {
		fmt.Fprintf(&b, "  routers:\n    r0: { service: %s, middlewares: [%s] }\n", pick("udp r0 service", services...), pick("udp r0 middleware", "", "m0"))
	}
	return b.String()
}

// visible describes a topology as its clients see it, and checks that its parts refer to each other.
func visible(t *rapid.T, topo *Topology) string {
	topo.Publish()
	if stale := staleParts(topo); stale != nil {
		t.Fatalf("the view has stale %v", stale)
	}
	var b strings.Builder
	for _, name := range control.SortedKeys(topo.entrypoints) {
		e := topo.entrypoints[name]
		fmt.Fprintf(&b, "entrypoint %s", name)
		for _, a := range e.addrs {
			fmt.Fprintf(&b, " %s", a.Addr())
		}
		b.WriteString("\n")
		for _, r := range e.routes {
			fmt.Fprintf(&b, "  %s %s %d %d", r.Name, r.Rule, r.Priority, r.TLS)
			if r.Service != topo.services[plan.TCP.Key(r.Service.Name())] {
				t.Fatalf("route %s leads to a service that is not in force", r.Name)
			}
			fmt.Fprintf(&b, " to %s by %v", r.Service.Name(), shares(topo.choosers[plan.TCP.Key(r.Service.Name())]))
			for _, m := range r.Middlewares {
				fmt.Fprintf(&b, " via %s", nameOfMiddleware(t, topo, m))
			}
			if r.Config != nil {
				fmt.Fprintf(&b, " tls %x %v", r.Config.MinVersion, r.Config.NextProtos)
			}
			b.WriteString("\n")
		}
		b.WriteString(visibleHTTP(t, topo, name))
		b.WriteString(visibleUDP(t, topo, e))
	}
	fmt.Fprintf(&b, "http middlewares %v services %v routers %v transports %v\n", control.SortedKeys(topo.http.middlewares), control.SortedKeys(topo.http.services),
		control.SortedKeys(topo.http.routers), control.SortedKeys(topo.http.transports))
	fmt.Fprintf(&b, "resolvers %v\n", control.SortedKeys(topo.discovery.resolvers))
	fmt.Fprintf(&b, "udp services %v\n", plan.SortedKeys(topo.udpServices))
	fmt.Fprintf(&b, "middlewares %v services %v tls %v certificates %d\n", plan.SortedKeys(topo.middlewares), plan.SortedKeys(topo.services),
		control.SortedKeys(topo.tls.Configs()), len(topo.tls.Certificates().Fallback))
	for _, name := range plan.SortedKeys(topo.pools) {
		p := topo.pools[name]
		fmt.Fprintf(&b, "pool %s %+v\n", name, p.live.Options())
		for _, s := range p.sources {
			if s.cancel == nil || s.resolver != topo.discovery.resolvers[s.plan.Resolver] {
				t.Fatalf("a source of pool %s does not run, or asks by a resolver that is not in force", name)
			}
			fmt.Fprintf(&b, "  source %s resolver=%q\n", s.plan.Name(), s.plan.Resolver)
		}
		for i, m := range p.backends {
			if p.live.Backends()[i] != m.live {
				t.Fatalf("pool %s balances other backends than its members", name)
			}
			fmt.Fprintf(&b, "  %+v draining=%v", m.live.Endpoint(), m.live.Draining())
			if m.checker != nil {
				fmt.Fprintf(&b, " check fall %d", m.check.Options.Fall)
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}

// visibleUDP describes a UDP entrypoint.
func visibleUDP(t *rapid.T, topo *Topology, e *Entrypoint) string {
	if e.udp == nil {
		return ""
	}
	r := e.route
	if r == nil {
		return "  udp to nobody\n"
	}
	key := plan.UDP.Key(r.Service.Name())
	if r.Service != topo.udpServices[key] {
		t.Fatalf("udp router %s leads to a service that is not in force", r.Name)
	}
	text := fmt.Sprintf("  udp by %s to %s by %v shared %+v", r.Name, key, shares(topo.choosers[key]), r.Shared)
	for _, m := range r.Middlewares {
		text += " via " + nameOfMiddleware(t, topo, m)
	}
	return text + "\n"
}

// visibleHTTP describes the HTTP side of an entrypoint.
func visibleHTTP(t *rapid.T, topo *Topology, name string) string {
	f, planned := topo.http.entrypoints[name], topo.plan.Entrypoints[name].HTTP
	if f == nil {
		if planned != nil {
			t.Fatalf("entrypoint %s has no HTTP side", name)
		}
		return ""
	}
	set := f.Settings()
	var b strings.Builder
	for _, path := range []string{"/a", "/b"} {
		for _, host := range []string{"a.example", "b.example"} {
			for _, secure := range []bool{false, true} {
				r, ok := set.Table.Match(&route.Request{Host: []byte(host), Path: []byte(path), Method: []byte("GET"), Headers: noHeaders{}, TLS: secure})
				if !ok {
					continue
				}
				if r.Value.Service != topo.http.services[r.Value.Service.Name()] || r.Value.Counters != topo.http.routers[r.Name] {
					t.Fatalf("router %s leads to a service, or has counters, not in force", r.Name)
				}
				fmt.Fprintf(&b, "  http %s%s tls=%v: %s to %s", host, path, secure, r.Name, r.Value.Service.Name())
				for _, m := range r.Value.Middlewares {
					if m != topo.http.middlewares[m.Name] {
						t.Fatalf("router %s asks a middleware that is not in force", r.Name)
					}
					fmt.Fprintf(&b, " via %s", m.Name)
				}
				b.WriteString("\n")
			}
		}
	}
	for _, host := range []string{"a.example", "b.example"} {
		if _, ok := f.HandlerFor([]byte(host)); ok {
			fmt.Fprintf(&b, "  https for %s\n", host)
		}
	}
	return b.String()
}

// shares counts the pools that a service selects.
func shares(c upstream.Chooser) map[string]int {
	counts := make(map[string]int)
	for range 24 {
		p, _ := c.Choose(0)
		counts[p.Service()]++
	}
	return counts
}

func nameOfMiddleware(t *rapid.T, topo *Topology, m l4.Middleware) string {
	for name, known := range topo.middlewares {
		if known == m {
			return name.String()
		}
	}
	t.Fatal("a route asks a middleware that is not in force")
	return ""
}

// ownAddresses replaces the fixed addresses of drawn configurations with ones that the test holds: health checks and DNS queries must
// not reach other programs.
func ownAddresses(t *testing.T) *strings.Replacer {
	var pairs []string
	for _, port := range []string{"7", "8", "9"} {
		pairs = append(pairs, `nameservers: ["127.0.0.1:`+port+`"`, `nameservers: ["`+refusingDNS(t)+`"`)
	}
	for _, port := range []string{"1", "2", "3", "4", "9"} {
		pairs = append(pairs, "127.0.0.1:"+port+`"`, weirtest.Refused(t)+`"`)
	}
	return strings.NewReplacer(pairs...)
}

// refusingDNS starts a name server that refuses all queries. It holds the TCP port, too, to which resolvers may fall back.
func refusingDNS(t *testing.T) string {
	t.Helper()
	for range 100 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		conn, err := net.ListenPacket("udp", l.Addr().String())
		if err != nil {
			l.Close() // another program has the UDP port
			continue
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			refuseQueries(conn)
		}()
		t.Cleanup(func() {
			l.Close()
			conn.Close()
			<-done
		})
		return l.Addr().String()
	}
	t.Fatal("no port is free for both TCP and UDP")
	return ""
}

func refuseQueries(conn net.PacketConn) {
	buf := make([]byte, 4096)
	for {
		n, from, err := conn.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || n < 12 {
			continue
		}
		buf[2], buf[3] = buf[2]|0x80, 5 // QR, REFUSED
		_, _ = conn.WriteTo(buf[:n], from)
	}
}

// A reload gives the same topology as a restart, and a failed one changes nothing.
func TestReloadEqualsRestart(t *testing.T) {
	t.Parallel()
	const foreign = "192.0.2.1:80" // for an address that is taken, weir looks for the process that has it, which takes longer than all the rest
	own := ownAddresses(t)
	rapid.Check(t, func(rt *rapid.T) {
		now := time.Now()
		first, second := own.Replace(drawConfig(rt, "first")), own.Replace(drawConfig(rt, "second"))
		old, closeOld := openTopology(rt)
		defer closeOld()
		fresh, closeFresh := openTopology(rt)
		defer closeFresh()
		mustApply(rt, old, mustCompile(t, first), now)
		before := visible(rt, old)

		blocked := strings.Replace(second, "entryPoints:\n", "entryPoints:\n  zz: { address: \""+foreign+"\" }\n", 1)
		if _, err := old.Apply(mustCompile(t, blocked), now); err == nil {
			rt.Fatal("an address of another machine was bound")
		}
		if diff := cmp.Diff(before, visible(rt, old)); diff != "" {
			rt.Fatalf("a failed change left traces (-before +after):\n%s", diff)
		}

		mustApply(rt, old, mustCompile(t, second), now)
		mustApply(rt, fresh, mustCompile(t, second), now)
		if diff := cmp.Diff(visible(rt, fresh), visible(rt, old)); diff != "" {
			rt.Fatalf("changed is not like started (-started +changed):\n%s", diff)
		}
		// Back again, while removed objects are still draining.
		mustApply(rt, old, mustCompile(t, first), now)
		if diff := cmp.Diff(before, visible(rt, old)); diff != "" {
			rt.Fatalf("there and back is not the same (-first +back):\n%s", diff)
		}
	})
}

func mustApply(t *rapid.T, topo *Topology, p *plan.Plan, now time.Time) {
	t.Helper()
	if _, err := topo.Apply(p, now); err != nil {
		t.Fatalf("apply: %v", err)
	}
}

type noHeaders struct{}

func (noHeaders) Any(string, func([]byte) bool) bool { return false }

// staleParts returns the parts of the current view that differ from a view that is built from all pools.
func staleParts(topo *Topology) (stale []string) {
	v, all := topo.View(), plan.SortedKeys(topo.pools)
	samePool := func(a, b *PoolView) bool { return *a == *b }
	for part, same := range map[string]bool{
		"backends":      slices.Equal(v.Backends, topo.backendViews(nil, all)),
		"sources":       slices.Equal(v.Sources, topo.sourceViews(nil, all)),
		"pools":         maps.EqualFunc(v.Pools, topo.poolViews(nil, all), samePool),
		"services":      maps.Equal(v.Services, topo.services) && maps.Equal(v.UDPServices, topo.udpServices),
		"HTTP services": maps.Equal(v.HTTP.Services, topo.http.services),
		"HTTP routers":  maps.Equal(v.HTTP.Routers, topo.http.routers),
		"expiries":      slices.Equal(v.Expiries(), plan.CertificateExpiries(topo.plan)()),
	} {
		if !same {
			stale = append(stale, part)
		}
	}
	return stale
}
