package vip

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// docs/development/simulations.md describes these tests.

func runSeed(t *testing.T, seed, variant uint64) (w *world) {
	weirtest.Bubble(t, func(*testing.T) { w = simulate(seed, variant) })
	return w
}

func TestSimulation(t *testing.T) {
	for seed := range random.SimulationSeeds(t, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := runSeed(t, seed, 0)
			t.Log("timeline:\n" + strings.Join(w.timeline, "\n"))
			if w.failure != "" {
				t.Errorf("%s; repeat this with WEIR_SEEDS=%d", w.failure, seed)
			}
		})
	}
}

func TestTimelinesRepeat(t *testing.T) {
	for seed := range random.SimulationSeeds(t, 20) {
		first, second := runSeed(t, seed, 0).timeline, runSeed(t, seed, 0).timeline
		if !slices.Equal(first, second) {
			t.Errorf("seed %d has two timelines:\n%s\n\n%s", seed,
				strings.Join(first, "\n"), strings.Join(second, "\n"))
		}
	}
}

func TestKnownFaultsStillOccur(t *testing.T) {
	for _, k := range knownFaults {
		found := false
		for variant := uint64(0); variant < 30 && !found; variant++ { // most faults are races, which any change shifts
			shows := func(seed uint64) bool { return runSeed(t, seed, variant).known[k.name] }
			found = slices.ContainsFunc(k.seeds, shows)
		}
		if !found {
			t.Errorf("the seeds %v no longer show that %s; delete the entry if that is fixed", k.seeds, k.name)
		}
	}
}
