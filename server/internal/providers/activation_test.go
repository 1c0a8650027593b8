package providers

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/random"
)

// visit returns what a TLS client gets for a host: the certificate, the TLS version and the response.
func (r *rig) visit(host string) string {
	conn, err := tls.Dial("tcp", r.addrs["http"], &tls.Config{ServerName: host, InsecureSkipVerify: true})
	if err != nil {
		return "no handshake"
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	state := conn.ConnectionState()
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", host)
	var body []byte
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
		body, _ = io.ReadAll(resp.Body)
		resp.Body.Close()
	}
	return fmt.Sprintf("%v %x %s", state.PeerCertificates[0].DNSNames, state.Version, body)
}

// TestPatchedTopology checks that clients and the admin API cannot tell a patched topology from a fully reloaded one.
func TestPatchedTopology(t *testing.T) {
	t.Parallel()
	m := objectMaker{Rand: random.New(t), certificates: certificateTexts(t, "h0.test", "h1.test", "*.test")}
	for _, defaults := range []string{"defaults: weir", "defaults: traefik"} {
		items, patches := make(map[string]provider.Item), 0
		for _, protocol := range []string{"http", "tcp"} {
			for _, name := range []string{"s0", "s1"} {
				item := serviceItem(protocol, name, startServers(t, protocol+" "+name)["http"])[0]
				items[item.Path] = item
			}
		}
		const options = "tls: { options: { old: { maxVersion: VersionTLS12 } } }"
		patched, full := newRig(t, nil, defaults, options), newRig(t, nil, defaults, options)
		for step := range random.Scaled(60) {
			item := m.tlsItem()
			if m.IntN(4) == 0 {
				delete(items, item.Path)
			} else {
				items[item.Path] = item
			}
			before := patched.topology.View().Plan
			full.loop.Call(func() { full.compiled = nil })
			var seen [2][]any
			for i, r := range []*rig{full, patched} {
				r.record(providerPlan{name: "docker", exact: true}, slices.Collect(maps.Values(items)), nil, nil)
				r.loop.Call(func() { r.activate(r.active, r.Latest()) })
				v := r.topology.View()
				seen[i] = []any{v.RouterEntrypoints, v.Expiries(), slices.Sorted(maps.Keys(v.HTTP.Routers))}
				for host := range 5 {
					seen[i] = append(seen[i], r.visit(fmt.Sprintf("h%d.test", host)))
				}
			}
			if diff := cmp.Diff(seen[0], seen[1]); diff != "" {
				t.Fatalf("%s, step %d: (-reloaded +patched):\n%s", defaults, step, diff)
			}
			if _, ok := patched.topology.View().Plan.PatchScope(before); ok {
				patches++
			}
		}
		if patches < random.Scaled(10) {
			t.Errorf("%s: only %d changes were patches", defaults, patches)
		}
	}
}

// tlsItem returns a certificate, or an HTTP or TCP router that terminates TLS at the rig's entrypoint http.
func (m objectMaker) tlsItem() provider.Item {
	host := m.pick("h0", "h1", "h2", "h3", "h4", "h0", "h1", "h2", "*").(string)
	router := fields{"entryPoints": "http", "service": m.name("s", 2, "docker"), "tls": "true", "priority": m.pick("1", "2")}
	if host == "h2" {
		router["tls"] = fields{"options": "old@file"}
	}
	switch m.IntN(5) {
	case 0:
		pem := m.pick(m.certificates...)
		return provider.Item{Path: "tls.certificates." + m.name("c", 3, "docker"), Value: fields{"certFile": pem, "keyFile": pem}}
	case 1, 2:
		router["rule"] = "HostSNI(`" + host + ".test`)"
		return provider.Item{Path: "tcp.routers." + m.name("r", 3, "docker"), Value: router}
	}
	router["rule"] = "Host(`" + host + ".test`)"
	return provider.Item{Path: "http.routers." + m.name("r", 5, "docker"), Value: router}
}
