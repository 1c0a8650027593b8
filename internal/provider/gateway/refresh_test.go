package gateway

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestRefresh checks that changes of endpoints lead to what a new translation of everything has, and that other changes need one.
func TestRefresh(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	c := parse(t, base+rules("a", "", "{ }")+rules("b", "hostnames: [ b.example ]", "{ }", "{ path: { value: /x } }"))
	last := Translate(c, options())
	for range 200 {
		next := *c
		next.Slices = slices.Clone(c.Slices)
		slice := EndpointSlice{Service: []string{"web", "api", "none"}[random.IntN(3)], AddressType: "IPv4"}
		slice.Metadata.Namespace, slice.Metadata.Name = "shop", fmt.Sprint("slice", random.IntN(4))
		slice.Ports = c.Slices[0].Ports
		for i := range random.IntN(4) {
			e := Endpoint{Addresses: []string{fmt.Sprint("10.1.0.", i)}}
			e.Conditions.Terminating = random.IntN(3) == 0
			ready := !e.Conditions.Terminating
			e.Conditions.Ready = &ready
			slice.Endpoints = append(slice.Endpoints, e)
		}
		next.Slices = slices.DeleteFunc(next.Slices, func(s *EndpointSlice) bool { return s.Metadata.Name == slice.Metadata.Name })
		if random.IntN(4) > 0 {
			next.Slices = append(next.Slices, &slice)
		}
		r := last.Refresh(&next)
		if r == nil {
			t.Fatal("a change of endpoints needs a new translation")
		}
		if diff := cmp.Diff(flat(Translate(&next, options()).Items), flat(r.Items)); diff != "" {
			t.Fatalf("(-new translation +refreshed):\n%s", diff)
		}
		c, last = &next, r
	}
	other := *c
	other.Routes = other.Routes[1:]
	if last.Refresh(&other) != nil {
		t.Error("a change of routes needs no new translation")
	}
}

func BenchmarkRefresh(b *testing.B) {
	c := manyRoutes(b)
	r := Translate(c, options())
	b.ReportAllocs()
	for b.Loop() {
		next, one := *c, *c.Slices[0]
		next.Slices = slices.Clone(c.Slices)
		next.Slices[0] = &one
		if r = r.Refresh(&next); r == nil {
			b.Fatal("no result")
		}
		c = &next
	}
}
