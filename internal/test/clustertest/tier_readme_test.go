//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"time"

	"go.yaml.in/yaml/v3"
)

const (
	briefStepsOfReadme   = 8
	defaultDetectionTime = 9 * time.Second
)

// readmeSetup is the README's pair: two nodes on one network, without a witness, with default timers, and with
// PostgreSQL as `weir proxy` configures it.
var readmeSetup = setup{
	readme: true, size: 2, clustered: true, forwarding: "relay", source: "static", strategy: "wrr",
	database: "postgres", wildcard: true, firewall: "none",
}

// configureAsReadme replaces the database's service by the one that `weir proxy` prints.
func (c *tier) configureAsReadme(n *node, cfg object) {
	args := []string{"PGUSER=postgres", c.binary, "proxy", "--print", "--from", fmt.Sprint("postgres://:", c.db.port)}
	for _, s := range c.db.servers {
		args = append(args, "--to", s.addr.String())
	}
	var printed object
	if err := yaml.Unmarshal([]byte(c.on(n.host, "", "env", args...)), &printed); err != nil {
		c.Fatal(err)
	}
	delete(section(cfg, "entryPoints"), c.db.name)
	delete(section(cfg, "tcp", "routers"), c.db.name)
	delete(section(cfg, "tcp", "services"), c.db.name)
	section(cfg, "listen")[c.db.name] = section(printed, "listen", "postgres")
}

// readmeSteps returns the functions that draw the steps of the README's pair: different brief faults, and then a
// longer fault of the standby.
func (c *tier) readmeSteps(r *rand.Rand) (steps []func() *step) {
	for _, i := range r.Perm(len(briefFaults))[:briefStepsOfReadme] {
		steps = append(steps, func() *step { return c.stepAt(r, briefFaults[i]) })
	}
	return append(steps, func() *step {
		e := *c.drawEvent(r, nodeFaults)
		e.name += atStandby
		return c.stepAt(r, &e)
	})
}
