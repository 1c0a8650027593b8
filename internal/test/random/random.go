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
	first := Seed(t)
	return func(yield func(uint64) bool) {
		for i := range uint64(Scaled(n)) {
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
