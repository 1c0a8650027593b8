package config

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const poolsConfig = `
cluster: { bind: "127.0.0.1:7946", addresses: [ { address: 192.0.2.200 } ] }
bgp: { as: 1, peers: [ { address: 127.0.0.1, as: 2 } ] }
providers: { docker: {}, kubernetesService: { pools: { a: { addresses: [ 192.0.2.16/28 ] }, %s } } }
`

func TestAddressPools(t *testing.T) {
	for pool, want := range map[string]string{
		`addresses: [ 192.0.2.15, 192.0.2.32 - 192.0.2.40, "2001:db8::/64" ]`: "<nil>",

		`addresses: [ 192.0.2.31-192.0.2.40 ]`:        "overlaps with providers.kubernetesService.pools.a",
		`addresses: [ 192.0.2.128/25 ]`:               "overlaps with cluster.addresses",
		`addresses: [ 192.0.2.9-192.0.2.1 ]`:          "not a range",
		`addresses: [ "192.0.2.99-2001:db8::1" ]`:     "not a range",
		`addresses: [ 0.0.0.0/0 ]`:                    "not a range",
		`addresses: [ 192.0.2.1 ], namespaces: []`:    "must not be empty",
		`addresses: [ "2001:db8::1" ], protocol: bgp`: "no BGP peer",
	} {
		_, err := Parse("weir.yaml", fmt.Appendf(nil, poolsConfig, "b: { "+pool+" }"))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", pool, err, want)
		}
	}
}

func TestKeysOnlyForKubernetesServices(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", fmt.Sprintf(poolsConfig, ""))
	for key, value := range map[string]any{
		"holdFor": "5s", "stickTable": "id/60s",
		"healthCheck": map[string]any{"type": "redis", "role": "primary", "passwordFile": "/passwords/shop.db"},
	} {
		for name, allowed := range map[string]bool{"db@kubernetesservice": true, "db@docker": false, "db@kubernetesservice.x@docker": false} {
			service := map[string]any{"loadBalancer": map[string]any{"servers": []any{}, key: value}}
			merged, problems := cfg.With([]Provided{{Path: "tcp.services." + name, Value: service}})
			if (len(problems) == 0) != allowed {
				t.Fatalf("%s with %s: %v", name, key, problems)
			}
			if allowed && key == "stickTable" && merged.StickTables["id/60s"].Expire != Duration(time.Minute) {
				t.Errorf("stick tables: %v", merged.StickTables)
			}
		}
	}
}

func TestKubernetesServicesNeedNoEntryPoint(t *testing.T) {
	cfg, problems := mustParse(t, "weir.yaml", fmt.Sprintf(poolsConfig, "")).With([]Provided{
		{Path: "entryPoints.web@kubernetesservice", Value: map[string]any{"address": "192.0.2.17:80"}},
	})
	if len(cfg.EntryPoints) != 1 || len(problems) > 0 {
		t.Errorf("entrypoints %v, problems %v", cfg.EntryPoints, problems)
	}
}
