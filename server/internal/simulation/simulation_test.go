//go:build !race

package simulation

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/random"
)

func TestSimulation(t *testing.T) {
	judgeSeeds(t, random.SimulationSeeds(t, 160))
}

func TestSeedsOfFixedFaults(t *testing.T) {
	judgeSeeds(t, slices.Values([]uint64{
		45, 337, 485, 566, 624, 796, 1632, 100914, 101285, 102119, 102554, 201216, 201331, 206593, 500154,
		501671, 502825, 102501, 208970, 502505, 502919, 504368, 504986, 9101859, 31002624,
	}))
}

func judgeSeeds(t *testing.T, seeds iter.Seq[uint64]) {
	total, failed := 0, make(map[rule][]uint64)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			total++
			w := runSeed(t, seed)
			t.Log("timeline:\n" + strings.Join(w.timeline, "\n"))
			if v := w.failure; v != nil {
				failed[v.rule] = append(failed[v.rule], seed)
				t.Errorf("%v; repeat this with WEIR_SEEDS=%d", v, seed)
			}
		})
	}
	for _, r := range slices.Sorted(maps.Keys(failed)) {
		t.Logf("in %d of %d seeds, %s: %v", len(failed[r]), total, r, failed[r])
	}
}

// mayDiffer reports whether a line of a timeline depends on the order of simultaneous timers.
func mayDiffer(line string) bool {
	return strings.Contains(line, " logs ") || strings.Contains(line, " permitted so far")
}

func TestTimelinesRepeat(t *testing.T) {
	for seed := range random.SimulationSeeds(t, 10) {
		var timelines [2][]string
		for i := range timelines {
			timelines[i] = slices.DeleteFunc(runSeed(t, seed).timeline, mayDiffer)
		}
		if diff := gocmp.Diff(timelines[0], timelines[1]); diff != "" {
			t.Errorf("seed %d has two timelines:\n%s", seed, diff)
		}
	}
}

func TestKnownFaultsStillOccur(t *testing.T) {
	for _, k := range knownFaults {
		shows := func(seed uint64) bool {
			w := runSeed(t, seed)
			if w.failure != nil {
				t.Errorf("seed %d has another symptom than its known fault: %v", seed, w.failure)
			}
			return w.known[k.name] || t.Failed()
		}
		// Some faults are races between simultaneous timers, whose order no seed selects.
		if !slices.ContainsFunc(slices.Repeat(k.seeds, 20), shows) {
			t.Errorf("the seeds %v no longer show that %s; delete the entry if that is fixed", k.seeds, k.name)
		}
	}
}
