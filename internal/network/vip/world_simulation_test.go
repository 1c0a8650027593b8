//go:build !race

package vip

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// docs/development/simulations.md describes these tests.

func runSeed(t *testing.T, seed, variant uint64, until string) (w *world) {
	weirtest.Bubble(t, func(*testing.T) { w = simulate(seed, variant, until) })
	return w
}

func TestSimulation(t *testing.T) { judgeSeeds(t, random.SimulationSeeds(t, 80), 0) }

func TestSimulationWithUpgrades(t *testing.T) {
	judgeSeeds(t, random.SimulationSeeds(t, 20), upgradeVariant)
}

// These seeds reach situations that occur in about one seed of a thousand.
func TestRareSeeds(t *testing.T) {
	seeds := []uint64{
		413,    // the owner regroups an address before the node that has its sessions
		2004,   // the owner gives up one of two former owners
		900618, // a hung owner gets its address back in a move, as soon as it resumes
		902227, // an owner returns just after its successor has released the address
		900861, // the owner misses a whole term of a former owner
		703075, // a node stops just after a move to it
		704765, // the owner stops just after an upgrade

		701529,  // with a driver, the successor moves the address back before its driver has succeeded
		3001076, // with a driver, an owner with sessions yields while its driver fails
		3001461, // the owner splits a group before the node that has its sessions
		3001991, // with a driver, the next move begins before the network has applied the last one
		6004057, // a condition fails on the owner before the peer's new process has heard any host
	}
	judgeSeeds(t, slices.Values(seeds), 0)
	withUpgrades := []uint64{
		3002606, // a deaf owner yields to an owner whose announcements were lost
		3001957, // a hung peer's host responds to queries, but is no neighbor
		3002830, // the former owner of an unassigned address seems deaf after a long hang
		5001815, // a condition fails on an owner whose new process has not heard its peer yet
		5001065, // an announcement becomes due during a hang that is shorter than the node timeout
		7000231, // an upgrade interrupts a query, whose packets still count toward the ARP rate limit
		7001002, // a mute standby hears an owner whose new process has not heard any host yet
	}
	judgeSeeds(t, slices.Values(withUpgrades), upgradeVariant)
}

func judgeSeeds(t *testing.T, seeds iter.Seq[uint64], variant uint64) {
	var total int
	var failed, excused []uint64
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := runSeed(t, seed, variant, "")
			t.Log("timeline:\n" + strings.Join(w.timeline, "\n"))
			total++
			if w.failure != "" {
				failed = append(failed, seed)
				t.Errorf("%s; repeat this with WEIR_SEEDS=%d", w.failure, seed)
			} else if len(w.known) > 0 {
				excused = append(excused, seed)
			}
		})
	}
	t.Logf("of %d seeds, %d show only their known fault %v, and %d others fail %v",
		total, len(excused), excused, len(failed), failed)
}

func TestTimelinesRepeat(t *testing.T) {
	for seed := range random.SimulationSeeds(t, 5) {
		first, second := runSeed(t, seed, 0, "").timeline, runSeed(t, seed, 0, "").timeline
		if !slices.Equal(first, second) {
			t.Errorf("seed %d has two timelines:\n%s\n\n%s", seed,
				strings.Join(first, "\n"), strings.Join(second, "\n"))
		}
	}
}

func TestKnownFaultsStillOccur(t *testing.T) {
	for _, k := range knownFaults[:random.Scaled(len(knownFaults))] {
		occursIn := func(variant uint64) bool {
			return slices.ContainsFunc(k.seeds, func(seed uint64) bool { return runSeed(t, seed, variant, k.name).known[k.name] })
		}
		found := false
		for variant := uint64(0); variant < 30 && !found; variant++ { // most faults are races, which any change shifts
			found = occursIn(variant)
		}
		if !found && !occursIn(upgradeVariant) {
			t.Errorf("the seeds %v no longer show that %s; delete the entry if that is fixed", k.seeds, k.name)
		}
	}
}
