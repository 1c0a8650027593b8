// Package random gives tests reproducible randomness. The seed is fixed unless the environment variable WEIR_SEED sets
// another one, as `make soak` does.
//
// Importing the package also seeds the property tests of pgregory.net/rapid, which print their seed when they fail.
package random

import (
	"cmp"
	"flag"
	"iter"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	_ "pgregory.net/rapid" // defines the flag that init sets
)

var seed uint64

func init() {
	var err error
	if seed, err = strconv.ParseUint(cmp.Or(os.Getenv("WEIR_SEED"), "0"), 10, 32); err != nil {
		log.Fatalf("WEIR_SEED must be a number from 0 to 4294967295: %v", err)
	}
	// rapid draws a new seed for 0. Its own variable and its flag take precedence, to repeat one failure.
	if err := flag.Set("rapid.seed", cmp.Or(os.Getenv("RAPID_SEED"), strconv.FormatUint(seed+1, 10))); err != nil {
		log.Fatalf("seed the property tests: %v", err)
	}
}

// Seed returns the seed of this run, and logs it if the test fails.
func Seed(t testing.TB) uint64 {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("repeat this test with WEIR_SEED=%d", seed)
		}
	})
	return seed
}

// Scaled returns the number of rounds or objects for a test: n, or a fifth of n with -short, as in `make test`.
// pgregory.net/rapid scales its checks in the same way.
func Scaled(n int) int {
	if testing.Short() {
		return (n + 4) / 5
	}
	return n
}

// Seeds returns Scaled(n) consecutive seeds, starting with Seed.
func Seeds(t testing.TB, n int) iter.Seq[uint64] {
	return consecutive(Seed(t), uint64(Scaled(n)))
}

// SimulationSeeds is like Seeds, unless the environment variable WEIR_SEEDS has one seed, or an inclusive range such
// as 100-199.
func SimulationSeeds(t testing.TB, n int) iter.Seq[uint64] {
	text := os.Getenv("WEIR_SEEDS")
	if text == "" {
		return Seeds(t, n)
	}
	first, last, ok := parseRange(text)
	if !ok {
		t.Fatalf("WEIR_SEEDS must be a seed or a range such as 100-199, not %q", text)
	}
	return consecutive(first, last-first+1)
}

func parseRange(text string) (first, last uint64, ok bool) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(to, 10, 63)
	return first, last, firstErr == nil && lastErr == nil && first <= last
}

func consecutive(first, n uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i := range n {
			if !yield(first + i) {
				return
			}
		}
	}
}

// New returns a generator that starts from Seed. It is safe for concurrent use.
func New(t testing.TB) *rand.Rand {
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(t), 0)})
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
