//go:build !race

package vip

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// controlRuns is how many timings are tried without the upgrade. Some losses need a race of a few milliseconds.
const controlRuns = 300

// noUpgrade replaces the added upgrade in a control run.
var noUpgrade = &incidentKind{name: "no upgrade", planned: true}

// An episode that loses a session with an added upgrade must also lose one without it. All losses count, even if
// the guarantees permit them or a known fault explains them.
func TestUpgradesLoseNoSession(t *testing.T) {
	rare := []uint64{
		8000132, 8000172, 8000522, // these lose sessions without the snapshot
		8009580, // with a driver, the former owner recovers while the node that claims its address is being upgraded
	}
	for _, seed := range slices.AppendSeq(rare, random.SimulationSeeds(t, 20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := runWithAdded(t, seed, upgrade, 0)
			if w.losses == 0 {
				return
			}
			sameMoves := false
			for timing := range uint64(controlRuns) {
				control := runWithAdded(t, seed, noUpgrade, timing)
				if control.losses > 0 {
					return
				}
				sameMoves = sameMoves || control.count(hasMoved) >= w.count(hasMoved)
			}
			if !sameMoves {
				t.Log("a requested move has succeeded only because its command has waited for the upgrade")
				return
			}
			t.Errorf("only the added upgrade loses sessions; repeat this with WEIR_SEEDS=%d; timeline:\n%s",
				seed, strings.Join(w.timeline, "\n"))
		})
	}
}

func hasMoved(i *incident) bool { return i.succeeded }

// runWithAdded adds an incident to one episode of a seed, and counts the losses from that episode on. Runs with one
// timing are equal until the incident, and all runs are equal until the episode.
func runWithAdded(t *testing.T, seed uint64, added *incidentKind, timing uint64) (w *world) {
	weirtest.Bubble(t, func(*testing.T) {
		d := dice{rand.New(rand.NewPCG(seed, 0))}
		w = newWorld(seed, drawSetup(d))
		w.runNodes(d, func() {
			for range seed % 3 {
				w.runEpisode(w.drawEpisode(d))
			}
			episode := w.withUpgrade(w.drawEpisode(d), true)
			episode[len(episode)-1].incidentKind = added
			w.dice = dice{rand.New(rand.NewPCG(seed, 3+2*timing))}
			w.traffic = dice{rand.New(rand.NewPCG(seed, 4+2*timing))}
			w.sleep(w.between(0, time.Second)) // shifts the episode against the nodes' periodic work
			w.losses = 0
			w.runEpisode(episode)
			w.sleep(settleTime) // sessions that get no packets end later
		})
	})
	return w
}
