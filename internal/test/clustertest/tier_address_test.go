//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	addressDriver = "address-driver"

	driverTimeout = time.Second
	lingerTime    = 2 * time.Second // how long the previous owner keeps an address that has a driver
)

func init() {
	dimensions[addressDriver] = drawDriver
	dimensions["conditions"] = drawConditions
}

func virtualIPIn(cfg object) object { return section(cfg, "cluster")["addresses"].([]object)[0] }

// drawDriver gives the clients a host route to the virtual IP, so that they ignore ARP for it.
func drawDriver(c *tier, _ *rand.Rand) *feature {
	if c.bgp || c.keepClient {
		return nil
	}
	c.linger = lingerTime
	var api *cloud
	route := func(name string) error {
		defer c.routeChanged()
		to := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })]
		return c.site.client.Command("ip", "route", "replace", c.site.address.String(), "via", to.front.String()).Run()
	}
	killWith := func(failures, late int) func(*action) {
		return func(a *action) {
			a.victim = a.owner
			api.disturb(failures, late)
			kill := func() { a.victim.end(syscall.SIGKILL) }
			a.failNode("is killed", deadHostTime+driverTimeout, false, kill, a.victim.process.Start)
		}
	}
	return &feature{
		start: func() { api = startCloud(c.T, c.site.back.Host(), route) },
		configureNode: func(_ *node, cfg object) {
			virtualIPIn(cfg)["driver"] = object{"webhook": object{"url": api.url}, "timeout": driverTimeout.String()}
		},
		events: []*event{
			{"kill while the cloud fails twice", exclusive, 6, several, killWith(2, 0)},
			{"kill while the cloud responds late", exclusive, 6, several, killWith(0, 1)},
		},
		unsettled: func() (guarantee, problem string) {
			if target, _ := api.state(); !slices.Equal(c.owners(), []string{target}) {
				return oneOwner, fmt.Sprintf("the cloud delivers to %q, and the owners are %v", target, c.owners())
			}
			return "", ""
		},
	}
}

// drawConditions makes each node track a command that fails while a file exists.
func drawConditions(c *tier, _ *rand.Rand) *feature {
	if c.bgp {
		return nil
	}
	return &feature{
		configureNode: func(n *node, cfg object) {
			virtualIPIn(cfg)["track"] = []object{{"interface": "lo"}, {"host": "127.0.0.1"}, {
				"command": []string{"test", "!", "-e", n.path("fault")}, "interval": checkInterval.String(),
				"fall": 1, "rise": 1, "timeout": "10s",
			}}
		},
		events: []*event{{"failed condition", exclusive, 12, several, failCondition}},
	}
}

// failCondition must move the address as a planned move does.
func failCondition(a *action) {
	a.note("a condition fails at %s", a.owner.name)
	a.allowMoveWithin(checkInterval)
	file := a.owner.write("fault", nil)
	a.victim = a.owner
	end := time.Now().Add(a.limit(checkInterval+healTime+a.linger) + observationTime)
	a.await(a.replacesVictim, a.serves(a.app))
	time.Sleep(time.Until(end))
	a.expect(timeLimit(0, reactionTimeout), func() (guarantee, problem string) {
		if slices.Contains(a.owners(), a.owner.name) {
			return oneOwner, a.owner.name + " keeps the address although its condition has failed"
		}
		return "", ""
	})
	a.must(os.Remove(file))
}
