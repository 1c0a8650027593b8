package config

import (
	"fmt"
	"strings"
	"testing"
)

const postgresRouter = `
entryPoints: { db: { address: ":5432" }, mail: { address: ":25", protocol: smtp }, udp: { address: ":1/udp" } }
%s:
  routers: { r: { rule: 'PostgresUser("reports")', %s } }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ] } } }
`

func TestPostgresRuleErrors(t *testing.T) {
	for _, tt := range [][3]string{
		{"tcp", "entryPoints: [db], tls: { passthrough: true }", "hides the user"},
		{"tcp", "entryPoints: [mail], tls: {}", "has protocol: smtp"},
		{"udp", "entryPoints: [udp]", "does not use UDP"},
	} {
		_, err := Parse("a.yaml", fmt.Appendf(nil, postgresRouter, tt[0], "service: s, "+tt[1]))
		if !strings.Contains(fmt.Sprint(err), tt[2]) {
			t.Errorf("%s: %v, want %s", tt[1], err, tt[2])
		}
	}
}

func TestBrokenPostgresRouterBlocks(t *testing.T) {
	for _, tls := range []bool{false, true} {
		keys := fmt.Sprint("entryPoints: [db], service: missing, tls: ", tls)
		r := mustParse(t, "a.yaml", "onError: skip"+fmt.Sprintf(postgresRouter, "tcp", keys)).TCP.Routers["r"]
		if r == nil || r.Service != unavailable || (r.TLS != nil) != tls || (tls && r.TLS.Passthrough) {
			t.Errorf("%s: the router is %+v", keys, r)
		}
	}
}
