//go:build system && !race

package clustertest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func init() {
	dimensions["rename"] = drawRename
	dimensions["limit"] = drawLimit
	dimensions["switch-path"] = drawPathChange
}

// stepWith returns a step with an event, which one of some other events overlaps.
func (c *tier) stepWith(r *rand.Rand, e *event, others ...*event) func() *step {
	return func() *step {
		s := c.drawStep(r)
		s.events = []*event{e}
		if len(others) > 0 {
			s.events = append(s.events, c.drawEvent(r, others))
		}
		return s
	}
}

// reconfigure changes the files, and keeps the clients' sessions beyond the grace period of removed objects.
func reconfigure(a *action) {
	a.keepConnections.Store(true)
	defer a.keepConnections.Store(false)
	reload(a)
	time.Sleep(3 * time.Second)
}

const renameSuffix = "-renamed"

// drawRename renames the entrypoints and services during a fault of a server.
func drawRename(c *tier, r *rand.Rand) *feature {
	rename := &event{name: "rename", class: configurationChange, run: func(a *action) {
		a.renamed.Store(true)
		reconfigure(a)
	}}
	return &feature{addSteps: func(steps []func() *step) []func() *step {
		return slices.Insert(steps, r.IntN(len(steps)), c.stepWith(r, rename, serverFaults...))
	}}
}

// applyRenames edits a complete configuration. A provider's services keep their names.
func (c *tier) applyRenames(cfg object) {
	if !c.renamed.Load() {
		return
	}
	for _, s := range c.services() {
		for _, objects := range []object{section(cfg, "entryPoints"), section(cfg, s.network, "services")} {
			if o, ok := objects[s.name]; ok {
				delete(objects, s.name)
				objects[s.name+renameSuffix] = o
			}
		}
		for _, router := range section(cfg, s.network, "routers") {
			if names := router.(object)["entryPoints"].([]string); names[0] == s.name {
				names[0] += renameSuffix
			}
		}
	}
}

// drawPathChange moves the TCP services to another data path, upgrades all nodes, and ends with a fault of a server.
// These are the last steps, because what a node's fault may cost depends on the data path.
func drawPathChange(c *tier, r *rand.Rand) *feature {
	next := "relay"
	if c.relays() && !c.uses("offload") && !c.uses("plain-offload") {
		next = "offload"
	}
	var changed atomic.Bool
	change := &event{name: "change of the data path to " + next, class: exclusive, run: func(a *action) {
		changed.Store(true)
		reconfigure(a)
		if c.inKernel() && c.handsOn() && c.size > 1 && !c.bgp { // the kernel still has the older connections
			move(a)
		}
	}}
	return &feature{
		configureNode: func(_ *node, cfg object) {
			for _, s := range c.services() {
				if changed.Load() && s.network == "tcp" {
					section(cfg, "entryPoints", s.name)["forwarding"] = next
				}
			}
		},
		addSteps: func(steps []func() *step) []func() *step {
			upgrade := &event{name: "upgrade of all nodes", class: processChange, run: upgradeAll}
			return append(steps, c.stepWith(r, change), c.stepWith(r, upgrade, serverFaults...))
		},
	}
}

const (
	limitedPort  = 8500
	sessionLimit = 4
)

// drawLimit adds a service with a connection limit, and an upgrade while further clients wait at that limit.
func drawLimit(c *tier, r *rand.Rand) *feature {
	var accepted atomic.Int64
	var server netip.AddrPort
	atServer := r.IntN(2) == 0
	upgrade := &event{name: "upgrade at a connection limit", class: exclusive, run: func(a *action) {
		upgradeAtLimit(a, &accepted)
		c.waiters.upgraded = time.Now()
	}}
	return &feature{
		start: func() {
			server = netip.AddrPortFrom(c.backAddr(c.site.machines[0]), limitedPort)
			ln := c.listenTCP(c.site.machines[0], server)
			c.Cleanup(func() { _ = ln.Close() })
			go func() {
				for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
					go echoCounted(conn, &accepted)
				}
			}()
		},
		configureNode: func(n *node, cfg object) {
			listed := object{"address": server}
			addService(cfg, "limited", limitedPort, "relay", []object{listed})
			lb := section(cfg, "tcp", "services", "limited", "loadBalancer")
			section(lb, "healthCheck")["type"] = "tcp"
			section(lb, "queue")["timeout"] = "10m"
			if atServer {
				listed["maxConnections"] = sessionLimit
				return
			}
			section(cfg, "entryPoints", "limited")["maxConnections"] = sessionLimit
			section(cfg, "entryPoints", "limited")["whenFull"] = "wait"
		},
		addSteps: func(steps []func() *step) []func() *step {
			return slices.Insert(steps, r.IntN(len(steps)), c.stepWith(r, upgrade))
		},
	}
}

// echoCounted counts a connection once it has sent a byte, which a health check does not.
func echoCounted(conn net.Conn, count *atomic.Int64) {
	defer conn.Close()
	if _, err := io.CopyN(conn, conn, 1); err == nil {
		count.Add(1)
		_, _ = io.Copy(conn, conn)
	}
}

func upgradeAtLimit(a *action, accepted *atomic.Int64) {
	dialer := &clients{tier: a.tier, ctx: a.Context()}
	var conns []net.Conn
	defer func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}()
	connect := func() {
		for range sessionLimit {
			conn, err := dialer.dial(&service{network: "tcp", port: limitedPort}, a.site.sources[0], a.admin.front)
			if a.must(err) {
				conns = append(conns, conn)
				fmt.Fprint(conn, "x")
			}
		}
	}
	expectEchoes := func(sessions []net.Conn) {
		for _, conn := range sessions {
			_ = conn.SetDeadline(time.Now().Add(soon))
			if _, err := conn.Read(make([]byte, 1)); err != nil {
				a.violate(invisible, "a session of the limited service has failed: %v", err)
			}
		}
	}
	connect()
	sessions := conns
	expectEchoes(sessions)
	connect()
	a.upgrade(a.admin)
	connect()
	time.Sleep(oldProcessTime) // in which no further client may reach the server
	for _, conn := range sessions {
		fmt.Fprint(conn, "x")
	}
	expectEchoes(sessions)
	if n := accepted.Load(); n != sessionLimit {
		a.violate(invisible, "the server has %d sessions after an upgrade, want the limit of %d", n, sessionLimit)
	}
	for _, conn := range sessions {
		_ = conn.Close()
	}
	if !weirtest.Poll(soon, func() bool { return accepted.Load() >= 2*sessionLimit }) {
		a.violate(liveness, "waiting clients do not get the places of closed sessions")
	}
}
