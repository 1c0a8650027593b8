package provider

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/random"
)

// Containers with few distinct names and rules come, change and go, so that they often conflict.
func TestJoinerMatchesJoin(t *testing.T) {
	for seed := range random.Seeds(t, 5) {
		r := rand.New(rand.NewPCG(seed, 0))
		j, running := Joiner{Options: options()}, map[int]Object{-1: container(99, "")}
		for step := range 100 {
			n := r.IntN(8)
			o := container(n, fmt.Sprintf("http.routers.r%d.rule=Host(`h%d`); http.routers.r%[1]d.middlewares=m;"+
				"http.middlewares.m.addprefix.prefix=/%[3]d; http.services.s%d.loadbalancer.server.port=80",
				r.IntN(4), r.IntN(3), r.IntN(2), r.IntN(4)))
			o.Ready, o.Name = r.IntN(4) > 0, fmt.Sprint("container c", n%7) // two of them share a name
			running[n] = o
			if r.IntN(3) == 0 {
				delete(running, n)
			}
			objects := slices.Collect(maps.Values(running))
			if step%4 > 0 {
				slices.SortFunc(objects, ByName)
			}
			items, refused := j.Join(objects)
			if n := len(j.Changed()); step > 0 && n > 1 {
				t.Fatalf("seed %d, step %d: %d objects were converted", seed, step, n)
			}
			wantItems, wantRefused := Join(objects, options())
			if diff := cmp.Diff(wantItems, items) + cmp.Diff(wantRefused, refused); diff != "" {
				t.Fatalf("seed %d, step %d (-want +got):\n%s", seed, step, diff)
			}
		}
		j.Join([]Object{})
		if n := len(j.objects) + len(j.paths) + len(j.irregular) + len(j.variants) + len(j.claims.routers); n > 0 {
			t.Errorf("seed %d: %d entries are left without any object", seed, n)
		}
	}
}

func TestEqualComparesAllFields(t *testing.T) {
	full := Object{"n", "b", map[string]string{"k": "v"}, true, "w", true, true, time.Unix(1, 0), "f", []Network{{}}, []Port{{}}}
	for field := range reflect.TypeFor[Object]().Fields() {
		other := full
		reflect.ValueOf(&other).Elem().FieldByIndex(field.Index).SetZero()
		if full.equal(&other) {
			t.Errorf("%s is ignored", field.Name)
		}
	}
}
