package config

import (
	"strings"
	"testing"
)

func TestPublicDNSEntryPoints(t *testing.T) {
	for keys, want := range map[string]string{
		`address: "dns://:5353"`:                                              "a a-tcp",
		`address: "192.0.2.1:53/udp"`:                                         "a",
		`address: ":53", deny: [192.0.2.0/24]`:                                "a",
		`address: ":54"`:                                                      "",
		`address: "dns://10.0.0.2:53"`:                                        "",
		`address: "dns://:53", allow: [192.0.2.0/24]`:                         "",
		`address: ":53", keepClientAddress: true`:                             "",
		`address: ":53", serversTransport: { proxyProtocol: { version: 2 } }`: "",
	} {
		cfg := mustParse(t, "weir.yaml", `listen: { a: { servers: ["10.0.0.1:5300"], `+keys+` } }`)
		if got := strings.Join(cfg.PublicDNSEntryPoints(), " "); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}
