//go:build system && !race

package clustertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	seedsInSoak = 300
	tiersInSoak = 3 // at once; more can saturate two cores, and then their health checks time out
	stepsOfSeed = 4 // besides one brief fault
)

// seedsInCI together draw nearly every option, feature and event. If you add one, check in the output of -v that a seed
// has it. Seed 73 is the README's pair. They run one at a time by default, because tiers can starve each other on a
// slow machine; .ci/run runs two at once.
var seedsInCI = []uint64{13, 22, 30, 43, 48, 59, 64, 68, 72, 73, 80, 91, 228}

// TestTier checks the guarantees of a highly available tier while features and events are combined. Each seed draws a setup and a
// sequence of events. Clients run throughout, and the checker reads their history.
//
// Environment variables help to investigate: WEIR_TIER_SEEDS and WEIR_TIER_PARALLEL set how many seeds run in total and
// at once, WEIR_TIER_LIST names the seeds, as in 3,17, WEIR_TIER_BINARY names another build of weir, and
// WEIR_TIER_FEATURES lists the optional features to use.
//
// Only `make soak` checks the documented times; see tier_timing_test.go.
func TestTier(t *testing.T) {
	count, tiersAtOnce := len(seedsInCI), 1
	if weirtest.Soak() {
		count, tiersAtOnce = seedsInSoak, tiersInSoak
	}
	seeds := seedsInCI
	if weirtest.Soak() || os.Getenv("WEIR_SEED") != "" || os.Getenv("WEIR_TIER_SEEDS") != "" {
		seeds = slices.Collect(random.Seeds(t, numberIn(t, "WEIR_TIER_SEEDS", count)))
	}
	if list := os.Getenv("WEIR_TIER_LIST"); list != "" {
		seeds = nil
		if err := json.Unmarshal([]byte("["+list+"]"), &seeds); err != nil {
			t.Fatalf("WEIR_TIER_LIST must be numbers separated by commas: %v", err)
		}
	}
	var small, large []uint64
	for _, seed := range seeds {
		if c, _ := drawTier(t, "", seed); c.large() {
			large = append(large, seed)
		} else {
			small = append(small, seed)
		}
	}
	runTiers(t, small, numberIn(t, "WEIR_TIER_PARALLEL", tiersAtOnce))
	runTiers(t, large, 1)
}

// large reports whether the nodes can need most of two cores, so that the tier would starve others. Their work grows
// with the number of nodes and of addresses.
func (s setup) large() bool { return s.uses("hundreds") || (s.uses("many") && s.size > 3) }

// runTiers runs a subtest for each seed, with at most atOnce of them at a time.
func runTiers(t *testing.T, seeds []uint64, atOnce int) {
	binary := tierBinary(t)
	slots := make(chan struct{}, atOnce)
	var all sync.WaitGroup
	for _, seed := range seeds {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) { runTier(t, binary, seed) })
		})
	}
	all.Wait()
}

func tierBinary(t *testing.T) string {
	if binary := os.Getenv("WEIR_TIER_BINARY"); binary != "" {
		return binary
	}
	return weirtest.Binary(t)
}

func numberIn(t *testing.T, variable string, byDefault int) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(byDefault)))
	if err != nil || n < 1 {
		t.Fatalf("%s must be a positive number", variable)
	}
	return n
}

// tier is one run: the machines, what should be true of them, and the history.
type tier struct {
	*testing.T
	setup
	*history
	binary, dir string

	features features
	site     *site
	nodes    []*node
	app      *service
	db, echo *service // nil = not in this setup

	waiters         waiters
	awaitingReply   sync.Map    // by *session, when its current request began
	keepConnections atomic.Bool // clients do not replace their long-lived connections
	pauseDatagrams  atomic.Bool // UDP clients send nothing
	renamed         atomic.Bool // see applyRenames
	ringBroken      atomic.Bool // see step.breaksRing

	// Events of one class write these fields, and such events do not overlap.
	lastVersion  int   // of the configuration
	versions     []int // one of which all nodes must have when they have settled
	changeFailed bool  // a configuration was rejected or rolled back
	weight       int   // the override of the first app server; 0 = none
}

func newTier(t *testing.T, binary string, s setup) *tier {
	dir, err := os.MkdirTemp("", "weir-tier-") // t.TempDir is too long for Unix sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return &tier{T: t, setup: s, history: newHistory(), binary: binary, dir: dir, lastVersion: 1, versions: []int{1}}
}

// drawTier returns the tier of a seed, and the random numbers for its steps. It starts nothing.
func drawTier(t *testing.T, binary string, seed uint64) (*tier, *rand.Rand) {
	r := rand.New(rand.NewPCG(seed, 0))
	c := newTier(t, binary, drawSetup(seed, r))
	if !c.readme {
		c.drawFeatures(seed)
	}
	return c, r
}

func runTier(t *testing.T, binary string, seed uint64) {
	c, r := drawTier(t, binary, seed)
	c.operate(fmt.Sprint("WEIR_TIER_LIST=", seed), func() {
		for _, draw := range c.steps(seed, r) {
			if !c.recoversFrom(draw()) {
				return
			}
		}
		if c.size > 1 {
			c.killWhenVouched(rand.New(rand.NewPCG(seed, 2)))
		}
	})
}

// operate starts the tier and its clients, calls runSteps, and checks the history. repeat is the variable that repeats
// the run.
func (c *tier) operate(repeat string, runSteps func()) {
	c.harmlessStall = c.toleratedStall()
	c.buildSite()
	c.startServers()
	c.features.start()
	c.startDiscovery()
	c.startNodes()
	defer c.report(repeat)
	defer c.watchStalls()()
	if !c.settle() {
		return
	}
	if c.ipv6 {
		time.Sleep(2 * time.Second) // new interfaces detect duplicate addresses before they take part in neighbour discovery
	}
	c.expect(reactionTimeout, c.listsNothing())
	c.begin()
	defer c.startClients()()
	defer c.waiters.close()
	c.openWaiters()
	time.Sleep(time.Second)
	runSteps()
}

// recoversFrom runs a step, and reports whether the tier is ready for the next step.
func (c *tier) recoversFrom(s *step) bool {
	c.ringBroken.Store(s.breaksRing())
	c.withWaiters(s, func() { c.runStep(s) })
	if !c.settle() {
		return false
	}
	end := time.Now().Add(slack + time.Second) // requests after the last window show that the tier has recovered
	for _, s := range c.services() {
		c.expect(reactionTimeout, c.serves(s))
	}
	c.expect(reactionTimeout, c.listsNothing(errorRates...))
	time.Sleep(time.Until(end))
	return c.checkWaiters()
}

// steps returns a function for each step. It draws the step when that is due, because the possible events change.
func (c *tier) steps(seed uint64, r *rand.Rand) []func() *step {
	if c.readme {
		return c.readmeSteps(r)
	}
	steps := slices.Repeat([]func() *step{func() *step { return c.drawStep(r) }}, stepsOfSeed)
	own := rand.New(rand.NewPCG(seed, 1)) // so that a new brief fault does not change the other steps
	steps = slices.Insert(steps, own.IntN(stepsOfSeed+1), func() *step { return c.drawBriefStep(own) })
	for _, f := range c.features {
		if f.addSteps != nil {
			steps = f.addSteps(steps)
		}
	}
	return steps
}

// services returns the services of this setup.
func (c *tier) services() []*service {
	return slices.DeleteFunc([]*service{c.app, c.db, c.echo}, func(s *service) bool { return s == nil })
}

// report fails the test if the history has a violation, and then prints the timeline.
func (c *tier) report(repeat string) {
	c.checkPanics()
	c.features.check()
	checkUDPSessions(c)
	violations := c.check(c.T)
	if len(violations) == 0 && !c.Failed() {
		c.Logf("%v: %s", c.setup, c.summary())
		return
	}
	c.Errorf("%v\nrepeat with %s\n%s", c.setup, repeat, c.timeline(violations, c.logs()))
}
