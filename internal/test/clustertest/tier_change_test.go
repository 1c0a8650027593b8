//go:build system && !race

package clustertest

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/go-cmp/cmp"
)

var plannedChanges = []*event{
	{"upgrade", processChange, 10, nil, func(a *action) { a.upgrade(a.admin); a.awaitOneProcess(a.admin) }},
	{"upgrade of all nodes", processChange, 4, several, upgradeAll},
	{"firewall reload", processChange, 3, nil, reloadFirewalls},
	{"move", addressChange, 5, func(c *tier) bool { return c.size > 1 && !c.bgp }, move},
	{"reload", configurationChange, 4, nil, reload},
	{"apply", configurationChange, 5, nil, func(a *action) { a.apply() }},
	{"apply and roll back", configurationChange, 2, nil, applyAndRollBack},
	{"apply of a broken configuration", exclusive, 2, nil, applyBroken},
	{"drain", overrideChange, 3, nil, drain},
	{"hold", overrideChange, 3, nil, hold},
	{"weight", overrideChange, 2, several, setWeight},
}

// upgrade replaces a node's process. The admin API must report the same state before and after.
func (a *action) upgrade(n *node) {
	before, err := n.state()
	if !a.must(err) || !a.must(n.run("upgrade", "--probation", "1s")) || a.overlaps() {
		return
	}
	after, err := n.state()
	if diff := cmp.Diff(before, after); a.must(err) && diff != "" && !a.disturbed() {
		a.violate(invisible, "the upgrade has changed the state of %s:\n%s", n.name, diff)
	}
}

func upgradeAll(a *action) {
	for _, n := range a.nodes {
		if n != a.victim || !a.has(nodeFault) {
			a.upgrade(n)
		}
	}
	a.awaitOneProcess(a.nodes...)
}

// reloadFirewalls flushes the rule sets.
func reloadFirewalls(a *action) {
	for range 3 {
		a.note("the firewalls are reloaded")
		for _, n := range a.nodes {
			n.loadFirewall()
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// allowMove opens the windows of a planned move. Connections continue if the former owner can hand them on, or if they outlive their node.
func (a *action) allowMove() { a.allowMoveWithin(0) }

// allowMoveWithin is allowMove for a move that begins after a delay of up to d.
func (a *action) allowMoveWithin(d time.Duration) {
	a.allow(window{kind: moveWindow}, d+healTime)
	if a.handsOn() {
		if a.udp && !a.handsOnFlows() {
			a.open(window{kind: lossWindow, service: a.echo})
			a.allow(window{kind: outageWindow, service: a.echo}, d)
		}
		return
	}
	a.open(window{kind: lossWindow, onlyRelayed: a.outlivesNode()})
	if !a.outlivesNode() || a.udp { // a request or a reply may be in flight
		a.allow(window{kind: outageWindow}, d)
	}
}

func move(a *action) {
	to := pick(a, slices.DeleteFunc(slices.Clone(a.nodes), func(n *node) bool { return n == a.owner }))
	a.allowMove()
	moving := a.open(window{kind: moveWindow})
	a.must(a.admin.run("cluster", "move", a.site.address.String(), to.name))
	a.expire(healTime, moving)
	end := time.Now().Add(time.Second)
	if a.has(nodeFault) { // the fault may move the address on
		a.open(window{kind: moveWindow})
		if !a.isBrief() {
			a.open(window{kind: lossWindow})
		}
		a.allow(window{kind: outageWindow}, unfitTime)
	} else {
		a.await(a.serves(a.app))
	}
	time.Sleep(time.Until(end))
}

func (a *action) nextVersion() int {
	a.lastVersion++
	return a.lastVersion
}

// reload changes the files of all nodes, as configuration management does.
func reload(a *action) {
	version := a.nextVersion()
	a.note("the files change to version %d", version)
	for _, n := range a.nodes {
		n.write("json", a.config(n, version))
		time.Sleep(time.Duration(a.rand.IntN(200)) * time.Millisecond)
	}
	a.versions = []int{version}
}

// apply applies a new version. If another event makes the command fail, the nodes may agree on either version.
func (a *action) apply() bool {
	version := a.nextVersion()
	a.versions = append(a.versions, version)
	ok := a.must(a.admin.run("config", "apply", "--trial", "2s", a.admin.write("apply.json", a.config(a.admin, version))))
	if ok {
		a.versions = []int{version}
	}
	a.changeFailed = a.changeFailed || !ok
	return ok
}

func applyAndRollBack(a *action) {
	before := slices.Clone(a.versions)
	if !a.apply() {
		return
	}
	a.versions = append(a.versions, before...)
	if a.must(a.admin.run("config", "rollback")) {
		a.versions = before
	}
}

// applyBroken sends the app's clients to a closed port. The trial must notice, whichever node receives the command.
func applyBroken(a *action) {
	config := a.config(a.admin, a.nextVersion())
	section(config, "tcp", "routers", "app")["service"] = "closed"
	section(config, "tcp", "services", "closed", "loadBalancer")["servers"] = []object{{"address": netip.AddrPortFrom(a.app.servers[0].addr.Addr(), 1)}}
	a.changeFailed = true
	outage := a.open(window{kind: outageWindow, service: a.app})
	if a.admin.run("config", "apply", "--yes", "--trial", "4s", a.admin.write("apply.json", config)) == nil {
		if !a.disturbed() { // a stall can leave the trial without requests
			a.violate(liveness, "a broken configuration has passed its trial")
		}
		a.insist(func() error { return a.admin.run("config", "rollback") })
	}
	a.expire(0, outage)
}

func drain(a *action) {
	one := pick(a, a.app.servers)
	a.insist(func() error { return a.admin.run("drain", a.nameOf(a.app), one.addr.String()) })
	forbidden := a.forbid(invisible, one, a.limit(0))
	if a.has(nodeFault) { // the victim may not have the override
		a.closeAfter(0, forbidden)
	}
	time.Sleep(3 * time.Second)
	if !a.has(nodeFault) {
		a.closeAfter(0, forbidden)
	}
	a.insist(func() error { return a.admin.run("undrain", a.nameOf(a.app), one.addr.String()) })
}

// hold makes new clients wait. It uses the API, because the command waits for the long-lived connections to end.
func hold(a *action) {
	s := pick(a, slices.DeleteFunc(a.services(), func(s *service) bool { return s == a.echo }))
	wait := a.open(window{kind: waitWindow, service: s})
	a.note("%s is held", s.name)
	a.must(a.admin.call("hold", fmt.Sprintf(`{"service": %q, "for": "8s"}`, a.nameOf(s)), nil))
	time.Sleep(2 * time.Second)
	a.insist(func() error { return a.admin.run("release", a.nameOf(s)) })
	if !a.has(nodeFault) { // otherwise the victim may learn of the release only when it is back
		a.expire(0, wait)
	}
}

// setWeight leaves an override in place for the following events.
func setWeight(a *action) {
	a.weight = 2 + a.rand.IntN(5)
	a.insist(func() error {
		return a.admin.run("weight", a.nameOf(a.app), a.app.servers[0].addr.String(), fmt.Sprint(a.weight))
	})
	time.Sleep(2 * time.Second)
}
