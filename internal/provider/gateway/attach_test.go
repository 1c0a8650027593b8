package gateway

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestHostIndex compares the index with the search through all hosts.
func TestHostIndex(t *testing.T) {
	const seed = 7
	random := rand.New(rand.NewPCG(seed, seed))
	labels := []string{"a", "b", "ab"}
	host := func() string {
		text := "example"
		for range random.IntN(4) {
			text = labels[random.IntN(len(labels))] + "." + text
		}
		return []string{text, text, "*." + text, ""}[random.IntN(4)]
	}
	overlap := func(a, b string) bool { return a == "" || b == "" || covers(a, b) || covers(b, a) }
	for range 2000 {
		var index hostIndex
		var all []string
		for range random.IntN(4) {
			all = append(all, host())
			index.add(all[len(all)-1], new(Route))
		}
		h := host()
		found := index.find(h)
		if want := slices.ContainsFunc(all, func(other string) bool { return overlap(h, other) }); (found.route != nil) != want || (want && !overlap(h, found.host)) {
			t.Fatalf("%q among %q: found %q, want %t", h, all, found.host, want)
		}
	}
}
