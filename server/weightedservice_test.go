package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// Services that many others use are looked at once, not once for each way that leads to them.
func TestUsersOfSharedServices(t *testing.T) {
	const levels = 40
	p := &plan{services: map[string]servicePlan{"other": {}}}
	for i := range levels {
		next := []childPlan{{service: fmt.Sprint("a", i+1), weight: 1}, {service: fmt.Sprint("b", i+1), weight: 1}}
		p.services[fmt.Sprint("a", i)], p.services[fmt.Sprint("b", i)] = servicePlan{weighted: next}, servicePlan{weighted: next}
	}
	last := fmt.Sprint("a", levels)
	p.services[last] = servicePlan{}
	if users := p.usersOf([]string{last}); len(users) != 2*levels+1 {
		t.Errorf("%d services lead to the last one, not %d", len(users), 2*levels+1)
	}
	if below := p.below("a0"); len(below) != 2*levels+1 || below["b0"] || below["other"] {
		t.Errorf("%d services are below the first one, not %d", len(below)-1, 2*levels)
	}
}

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
		if done, err := r.order(t.Context(), o); err != nil || done.Backends != 1 {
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
