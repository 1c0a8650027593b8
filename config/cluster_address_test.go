package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDriversAndConditions(t *testing.T) {
	const document = `entryPoints: { web: { address: ":80" } }
tcp: { services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ] } } } }
cluster: { name: c, bind: "127.0.0.1:7946", addresses: [ { address: 192.0.2.1, %s } ] }`
	for keys, want := range map[string]string{
		`track: [ { service: db }, { service: a@docker }, { host: "::1" }, { host: "a:1" } ]`: "<nil>",

		`with: ["10.0.0.1/8", "2001:db8::1/64"], track: [ { interface: a, penalty: 5 } ]`: "<nil>",

		`with: 192.0.2.1/24`:                                          "duplicates",
		`with: 192.0.2.2/33`:                                          "not an IP address",
		`with: 192.0.2.2/0`:                                           "not an IP address",
		`notify: [ { when: [owner] } ]`:                               "command: missing",
		`notify: [ { command: [a], when: [master] } ]`:                "unknown state",
		`driver: {}`:                                                  "exactly one",
		`driver: { command: [" "] }`:                                  "has no program",
		`driver: { webhook: { url: "ftp://a" } }`:                     "not an http",
		`driver: { aws: { type: route } }`:                            "routeTables: missing",
		`with: 192.0.2.2, driver: { aws: { type: elasticIP } }`:       "replace each other",
		`with: "2001:db8::1", driver: { aws: { type: secondaryIP } }`: "only IPv4",
		`track: [ { interface: eth0, host: 10.0.0.1 } ]`:              "exactly one",
		`track: [ { host: gateway } ]`:                                "not host:port",
		`track: [ { service: bd } ]`:                                  `no "bd"`,
	} {
		if _, err := Parse("a.yaml", fmt.Appendf(nil, document, keys)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
}
