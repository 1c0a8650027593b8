//go:build system && !race

package clustertest

import (
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
)

// feature is an optional part of a setup. Every field may be nil.
type feature struct {
	start            func()                      // runs after the servers have started, and before the nodes start
	configureNode    func(n *node, cfg object)   // edits the complete configuration
	configureService func(s *service, lb object) // edits a loadBalancer, also one that the provider serves
	events           []*event
	addSteps         func(steps []func() *step) []func() *step // for events that every run with the feature has
	unsettled        func() (guarantee, problem string)        // see tier.settle
	check            func()                                    // reads the history after the clients have stopped
}

// dimension draws a feature. It runs before the site is built and may change the setup. It returns nil if the feature
// does not fit the setup.
type dimension func(c *tier, r *rand.Rand) *feature

// dimensions is filled by the init function of each feature's file.
var dimensions = map[string]dimension{}

// drawFeatures tries each dimension in a third of the seeds, or else the dimensions that WEIR_TIER_FEATURES lists. Each
// dimension has its own random numbers, so that a new dimension does not change the features of existing seeds.
func (c *tier) drawFeatures(seed uint64) {
	listed, forced := os.LookupEnv("WEIR_TIER_FEATURES")
	for _, name := range slices.Sorted(maps.Keys(dimensions)) {
		r := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name)))))
		wanted := r.IntN(3) == 0
		if forced {
			wanted = slices.Contains(strings.Split(listed, ","), name)
		}
		if !wanted {
			continue
		}
		if f := dimensions[name](c, r); f != nil {
			c.features, c.featureNames = append(c.features, f), append(c.featureNames, name)
		}
	}
}

// uses reports whether the setup has a feature. Dimensions are drawn in alphabetical order.
func (s setup) uses(name string) bool { return slices.Contains(s.featureNames, name) }

type features []*feature

func (all features) start() {
	for _, f := range all {
		if f.start != nil {
			f.start()
		}
	}
}

func (all features) configureNode(n *node, cfg object) {
	for _, f := range all {
		if f.configureNode != nil {
			f.configureNode(n, cfg)
		}
	}
}

func (all features) configureService(s *service, lb object) {
	for _, f := range all {
		if f.configureService != nil {
			f.configureService(s, lb)
		}
	}
}

func (all features) events() (events []*event) {
	for _, f := range all {
		events = append(events, f.events...)
	}
	return events
}

func (all features) unsettled() (guarantee, problem string) {
	for _, f := range all {
		if f.unsettled != nil && problem == "" {
			guarantee, problem = f.unsettled()
		}
	}
	return guarantee, problem
}

func (all features) check() {
	for _, f := range all {
		if f.check != nil {
			f.check()
		}
	}
}
