package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestOffloads(t *testing.T) {
	const base = `
entryPoints: { db: { address: "192.0.2.1:5432", forwarding: kernel, maxConnections: 9 } }
tcp:
  routers:
    a: { rule: "HostSNI(~a.test~) && ALPN(~h2~)", tls: { passthrough: true }, service: db, middlewares: few }
    b: { rule: "HostSNI(~*~)", service: db }
  middlewares: { few: { inFlightConn: { amount: 1 } } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5433" } ], serversTransport: { proxyProtocol: {} } } } }
`
	for _, tt := range []struct{ old, new, want string }{
		{"", "", "offloads true, nftables false"},
		{"kernel", "offload", "offloads true, nftables false"},
		{"kernel", "offload, directServerReturn: true", "entryPoints.db.directServerReturn"},
		{"9 } }", `9 }, dns: { address: ":53/udp", forwarding: offload } }`, "offload works only for TCP"},
		{"kernel", "auto", "offloads false, nftables false"},
		{"kernel", "relay", "offloads false, nftables false"},
		{"service: db }", "service: db, tls: {} }", "tcp.routers.b.tls: TLS termination needs the relay"},
		{"maxConnections: 9", "directServerReturn: true", "tcp.routers.a.tls"},
		{"maxConnections: 9", "directServerReturn: true", "cannot change ports"},
	} {
		cfg, err := Parse("weir.yaml", []byte(strings.ReplaceAll(strings.Replace(base, tt.old, tt.new, 1), "~", "`")))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("offloads %t, nftables %t", cfg.Offloads("db"), cfg.UsesNftables("db"))
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("with %q: %s, want %q", tt.new, got, tt.want)
		}
	}
}

func TestForwardingWithMiddlewares(t *testing.T) {
	const base = `
entryPoints: { db: { address: ":7000", forwarding: %s } }
tcp:
  routers: { db: { rule: "HostSNI(~*~)", service: db, middlewares: [ %s ] } }
  middlewares: { few: { inFlightConn: { amount: 1 } }, office: { ipAllowList: { sourceRange: 10.0.0.0/8 } } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:7000" } ], healthCheck: { type: tcp } } } }
`
	for _, tt := range []struct{ forwarding, middlewares, want string }{
		{"kernel", "office", "offloads false, nftables true"},
		{"kernel", "office, few", "a middleware other than ipAllowList or ipDenyList needs the relay"},
		{"auto", "", "offloads false, nftables true"},
		{"auto", "office", "offloads false, nftables false"},
		{"offload", "", "offloads true, nftables false"},
		{"offload", "office, few", "offloads true, nftables false"},
	} {
		cfg, err := Parse("weir.yaml", fmt.Appendf(nil, strings.ReplaceAll(base, "~", "`"), tt.forwarding, tt.middlewares))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("offloads %t, nftables %t", cfg.Offloads("db"), cfg.UsesNftables("db"))
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s with %q: got %s, want %q", tt.forwarding, tt.middlewares, got, tt.want)
		}
	}
}

func TestKeepConnections(t *testing.T) {
	const base = `
listen: { db: { address: ":7000", servers: [10.0.0.1], keepConnections: true } }
cluster: { keyFile: key, addresses: [ { address: 192.0.2.10 } ] }
`
	for _, tt := range []struct{ old, new, want string }{
		{"", "", "offloads true"},
		{"true", "false", "offloads false"},
		{"true", "true, forwarding: auto", "offloads true"},
		{"true", "true, forwarding: relay", "cannot be used with forwarding: relay"},
		{"true", "true, keepClientAddress: true", "cannot be used with keepClientAddress"},
		{"true", "true, tls: {}", "TLS termination needs the relay"},
		{"cluster:", "http: { routers: { a: { entryPoints: [db], rule: 'Path(`/`)', service: a } },\n" +
			" services: { a: { loadBalancer: { servers: [ { url: 'http://10.0.0.1' } ] } } } }\ncluster:", "http.routers.a"},
		{":7000", ":7000/udp", "keepConnections"},
		{":7000", "192.0.2.1:7000", "needs a virtual IP"},
		{".10 }", ".10, driver: { webhook: { url: 'http://192.0.2.9' } } }", "cloud drivers are not supported"},
	} {
		cfg, err := Parse("weir.yaml", []byte(strings.Replace(base, tt.old, tt.new, 1)))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint("offloads ", cfg.Offloads("db"))
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("with %q: %s, want %q", tt.new, got, tt.want)
		}
	}
}
