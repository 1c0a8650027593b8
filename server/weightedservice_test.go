package server

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// Orders set the part of a service within a weighted TCP service, wherever that is used, and outlast a reload.
func TestWeightOfAPart(t *testing.T) {
	one, two := weirtest.Serve(t, weirtest.WhoWhenAsked("one")), weirtest.Serve(t, weirtest.WhoWhenAsked("two"))
	text := `entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: app } }
  services:
    app: { failover: { service: releases, fallback: one } }
    releases: { weighted: { services: [ { name: one, weight: 1 }, { name: two, weight: 0 } ] } }
    one: { loadBalancer: { servers: [ { address: "` + one.Addr + `" } ] } }
    two: { loadBalancer: { servers: [ { address: "` + two.Addr + `" } ] } }
`
	r := start(t, text)
	served := func(want ...string) {
		t.Helper()
		seen := make(map[string]int)
		for range 20 {
			seen[dial(t, r.addr("web")).say("x")]++
		}
		for _, name := range want {
			if seen[name] != 20/len(want) {
				t.Errorf("%v of 20 clients, want %v", seen, want)
			}
		}
	}
	order := func(o admin.Order) {
		t.Helper()
		o.Service, o.Backend = "releases", "two"
		if done, err := r.operator.Override(t.Context(), o); err != nil || done.Backends != 1 {
			t.Fatalf("%+v: %+v, %v", o, done, err)
		}
	}
	served("one")
	order(admin.Order{Share: 50})
	served("one", "two")
	order(admin.Order{Share: 100})
	served("two")
	r.mustReload(strings.Replace(text, "weight: 1", "weight: 2", 1))
	served("two")
	order(admin.Order{ResetWeight: true})
	served("one")
}
