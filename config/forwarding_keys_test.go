package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestKeysDeclareDataPaths(t *testing.T) {
	var check func(reflect.Type)
	check = func(typ reflect.Type) {
		if typ.Kind() != reflect.Struct {
			typ = typ.Elem()
		}
		for _, f := range keysOf(typ) {
			switch f.kernel {
			case kernelYes, kernelCounts, kernelIgnored, kernelOffload, kernelNo, kernelStrategy, kernelChecked:
			case kernelKeys:
				check(f.typ)
			default:
				for value := range strings.SplitSeq(f.kernel, "|") {
					if !slices.Contains(f.enum, value) {
						t.Errorf("%s.%s has the tag kernel:%q; see forwarding_keys.go for its values", typ, f.key, f.kernel)
					}
				}
			}
		}
	}
	for _, object := range []any{
		EntryPoint{}, TCPRouter{}, UDPRouter{}, LoadBalancer{}, UDPLoadBalancer{}, TCPServersTransport{}, UDPServersTransport{},
	} {
		check(reflect.TypeOf(object))
	}
}

func TestKeysThatTheKernelIgnores(t *testing.T) {
	for _, tt := range []struct {
		network, key string
		ignored      bool
	}{
		{"udp", "responseTimeout: 1s", true},
		{"udp", "retries: 2", true},
		{"udp", "responses: 1", true},
		{"udp", `quicLB: { nonceLength: 4, serverIDs: { "01": "10.0.0.1:7000" } }`, true},
		{"tcp", "connect: { retries: 1 }", true},
		{"udp", "retries: 0", false},
		{"tcp", "holdFor: 1s", false},
	} {
		for _, forwarding := range []string{"auto", "kernel", "auto, directServerReturn: true"} {
			cfg := mustParse(t, "weir.yaml", fmt.Sprintf(`listen: { a: { address: "192.0.2.1:7000/%s", servers: [10.0.0.1],
  healthCheck: { type: tcp }, forwarding: %s, %s } }`, tt.network, forwarding, tt.key))
			relays := !cfg.UsesNftables("a")
			warns := strings.Count(fmt.Sprint(cfg.Warnings()), "has no effect on the traffic") == 1
			if relays != (tt.ignored && forwarding == "auto") || warns != (tt.ignored && forwarding != "auto") {
				t.Errorf("%s with %s: relays = %t, warnings: %v", tt.key, forwarding, relays, cfg.Warnings())
			}
		}
	}
}
