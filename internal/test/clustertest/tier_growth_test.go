//go:build system && scale && !race

package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTierDoesNotGrow runs one tier for an hour, or for WEIR_TIER_MINUTES, and measures its resources after each step.
func TestTierDoesNotGrow(t *testing.T) {
	duration := time.Duration(numberIn(t, "WEIR_TIER_MINUTES", 60)) * time.Minute
	seed := random.Seed(t)
	r := rand.New(rand.NewPCG(seed, 0))
	c := newTier(t, tierBinary(t), setup{
		size: 3, clustered: true, forwarding: "relay", source: "dns", strategy: "maglev", database: "standIn",
		udp: true, witness: true, firewall: "allows", featureNames: []string{"takeover"},
	})
	c.features = features{drawKeepConnections(c, r), {configureNode: limitIdleFlows}}
	c.operate(fmt.Sprint("WEIR_SEED=", seed), func() {
		oldest := c.nodes[0].pid()
		series := make(map[string][]int)
		flowsEnded := time.Now()
		for start := time.Now(); time.Since(start) < duration; {
			s := drawAgingStep(c, r)
			if !c.recoversFrom(s) {
				return
			}
			c.waiters.close() // their number depends on the step
			weirtest.Poll(closeTime, func() bool { return len(c.waiters.list()) == 0 })
			if time.Since(flowsEnded) > duration/10 {
				flowsEnded = time.Now()
				s = c.stepAt(r, &event{name: "end of the UDP flows", class: exclusive, run: endFlows})
				c.runStep(s)
				if !c.settle() {
					return
				}
			}
			for _, n := range c.nodes {
				used := resourcesOf(n)
				t.Logf("%v, %s after %s: %v", time.Since(start).Round(time.Second), n.name, s.events[0].name, used)
				for resource, amount := range used {
					key := resource + " of " + n.name
					series[key] = append(series[key], amount)
				}
			}
		}
		if c.nodes[0].pid() != oldest {
			t.Error("an event has replaced the first node's process: add the event to restartingEvents")
		}
		checkGrowth(t, series)
	})
}

const flowTimeout = 20 * time.Second

func limitIdleFlows(_ *node, cfg object) {
	section(cfg, "entryPoints", "echo", "udp")["timeout"] = flowTimeout.String()
}

// endFlows lets the UDP flows expire, and requires that all drains end. A former owner keeps its rules for as long as it
// has a flow, which would look like a leak.
func endFlows(a *action) {
	a.open(window{kind: outageWindow, service: a.echo})
	a.pauseDatagrams.Store(true)
	time.Sleep(flowTimeout)
	for _, n := range a.nodes {
		var rules string
		drained := func() bool {
			rules = weirtest.Run(n.host.T(a.T), "nft", "list", "ruleset")
			return !strings.Contains(rules, "weir_address_")
		}
		if !weirtest.Poll(reactionTimeout, drained) {
			a.Errorf("%s has the rules of a drain, although its sessions have ended:\n%s", n.name, rules)
		}
	}
	a.pauseDatagrams.Store(false)
	resumed := time.Now()
	for client := range a.latestFlows() { // the next step must find the new flows
		if !weirtest.Poll(reactionTimeout, func() bool { return a.latestFlows()[client].start.After(resumed) }) {
			a.violate(liveness, "the UDP client %s has no new flow", client)
		}
	}
}

var restartingEvents = []string{
	"kill", "crash with a quick restart", "restart", "restart with an empty disk", "restart without discovery", "power failure",
}

// drawAgingStep draws a step that hides no leak. The first node keeps its process, the second node may be upgraded, and
// only the third node may restart.
func drawAgingStep(c *tier, r *rand.Rand) *step {
	for {
		s := c.drawStep(r)
		if r.IntN(4) == 0 {
			s = c.drawBriefStep(r)
		}
		hidesLeak := func(e *event) bool {
			return e.name == "upgrade of all nodes" || (e.name == "upgrade" && s.admin == c.nodes[0]) ||
				(slices.Contains(restartingEvents, e.name) && s.victim != c.nodes[2])
		}
		if !slices.ContainsFunc(s.events, hidesLeak) {
			return s
		}
	}
}

// variation is how far the minimum of a resource can rise without a leak. The flows of the four UDP clients can stay on
// one node for a whole quarter, and the size of the configuration history depends on the recent steps. A process
// needs about 5 MiB more after its first minutes, and a quarter may have no new process.
var variation = map[string]int{"sockets": 4, "descriptors": 4, "state bytes": 1024, "anonymous KiB": 4096}

// checkGrowth compares the minimum of each resource in the second and in the last quarter of the steps. Traffic raises
// single samples, but only a leak raises the minimum. Caches fill during the first quarter.
func checkGrowth(t *testing.T, series map[string][]int) {
	for _, name := range slices.Sorted(maps.Keys(series)) {
		samples := series[name]
		quarter := len(samples) / 4
		if quarter == 0 {
			t.Fatalf("%d steps are too few: raise WEIR_TIER_MINUTES", len(samples))
		}
		early := slices.Min(samples[quarter : 2*quarter])
		late := slices.Min(samples[3*quarter:])
		t.Logf("%s: %d, then %d", name, early, late)
		resource, _, _ := strings.Cut(name, " of ")
		if limit := early + early/10 + 2 + variation[resource]; late > limit {
			t.Errorf("%s: grew from %d to %d, want at most %d", name, early, late, limit)
		}
	}
}
