package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/random"
)

func TestDecoderMatchesKeys(t *testing.T) {
	// From has the spelling of the first key that was converted with the object.
	same := func(a, b provider.Item) bool {
		return a.Path == b.Path && strings.EqualFold(a.From, b.From) && cmp.Equal(a.Value, b.Value)
	}
	for seed := range random.Seeds(t, 5) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func(all ...string) string { return all[r.IntN(len(all))] }
		d, c := decoder{provider: "p", root: "traefik"}, new(Content)
		for step := range 300 {
			for range 1 + r.IntN(2) {
				key := pick("http/routers/", "http/routers/", "/HTTP//Routers/", "http/middlewares/") + pick("a", "A", "b", "auth") +
					pick("", "/", "/rule", "/middlewares/0", "/Middlewares/0", "/middlewares/1")
				if r.IntN(20) == 0 {
					key = pick("htp/routers/a/middlewares", "routers/a/middlewares", "http/routers/a@p/middlewares", "http/x", "http")
				}
				changes := map[string]*string{key: new(pick("x", "y", ""))}
				if len(c.Keys) > r.IntN(12) {
					changes[pick(slices.Sorted(maps.Keys(c.Keys))...)] = nil
				}
				c, _ = c.With(changes)
			}
			if r.IntN(3) == 0 {
				c = &Content{Keys: c.Keys} // as after a full read
			}
			items, refused := d.decode(c)
			wantItems, wantRefused := provider.Keys("p", "traefik", c.Keys)
			if !slices.EqualFunc(items, wantItems, same) || !slices.Equal(refused, wantRefused) {
				t.Fatalf("seed %d, step %d (-want +got):\n%s%s", seed, step, cmp.Diff(wantItems, items), cmp.Diff(wantRefused, refused))
			}
		}
	}
}

func TestWithLimitsSize(t *testing.T) {
	c, half := new(Content), strings.Repeat("x", maxSize/2)
	for i, key := range []string{"a", "a", "b"} {
		var err error
		if c, err = c.With(map[string]*string{key: &half}); (err != nil) != (key == "b") {
			t.Fatalf("change %d: got the error %v", i, err)
		}
	}
}
