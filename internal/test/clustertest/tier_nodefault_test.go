//go:build system && !race

package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func several(c *tier) bool { return c.size > 1 }

var nodeFaults = []*event{
	{"kill", nodeFault, 3, nil, func(a *action) {
		a.failNode("is killed", deadProcessTime, a.outlivesNode(), func() { a.victim.end(syscall.SIGKILL) }, a.victim.process.Start)
	}},
	{"crash with a quick restart", nodeFault, 4, nil, crashAndRestart},
	{"link flap", nodeFault, 4, nil, flapLinks},
	{"freeze", nodeFault, 2, nil, func(a *action) {
		a.failNode("freezes", deadProcessTime, a.outlivesNode(), func() { a.victim.signal(syscall.SIGSTOP) }, func() { a.victim.signal(syscall.SIGCONT) })
		a.awaitHandBack()
	}},
	{"restart with an empty disk", nodeFault, 3, several, func(a *action) {
		a.failNode("loses its disk", deadProcessTime, a.outlivesNode(), func() { a.victim.end(syscall.SIGKILL); a.victim.wipe() }, a.victim.process.Start)
	}},
	{"restart without discovery", nodeFault, 2, func(c *tier) bool { return c.size > 1 && c.source != "static" }, restartWithoutDiscovery},
	{"power failure", nodeFault, 3, nil, func(a *action) {
		a.waiters.hostDies(a.size > 1)
		a.failNode("loses power", deadHostTime, a.outlivesNode(),
			func() { a.setPorts(false); a.victim.end(syscall.SIGKILL) }, a.powerOn)
	}},
	{"link down", nodeFault, 2, nil, func(a *action) {
		port := a.victim.frontPort
		a.failNode("loses its link to the clients", deadHostTime, a.outlivesNode(), func() { a.site.front.SetPort(port, false) }, func() {
			if a.size == 1 && a.clustered && !a.bgp { // no other node takes over, so clients keep failing
				a.expect(reactionTimeout, a.lists("vip-no-owner", "virtual IP "+a.site.address.String()))
			}
			if a.size == 1 && a.bgp {
				a.expect(reactionTimeout, a.lists("bgp-down", "BGP"))
			}
			a.site.front.SetPort(port, true)
		})
		a.awaitHandBack()
	}},
	{"cut off from the clients", nodeFault, 2, several, func(a *action) {
		a.failNode("is cut off from the clients", cutOffTime, false, func() { a.site.front.Filter(drop(a.victim.frontPort, "")) }, func() { a.site.front.Filter("") })
		if a.readme { // with a second network, the move was planned
			a.awaitHandBack()
		}
	}},
	{"cut off from the servers", nodeFault, 2, several, func(a *action) {
		a.failNode("is cut off from the servers", unfitTime, false, func() { a.site.back.Filter(dropBetween(a.victim.host, a.site.machines...)) }, func() { a.site.back.Filter("") })
	}},
	{"isolation", nodeFault, 2, several, isolate},
	{"partition of the cluster", nodeFault, 2, several, partition},
	{"restart", nodeFault, 2, several, restart},
}

// drop returns filter rules for the frames of a port that match an expression.
func drop(port, match string) string {
	return fmt.Sprintf("iifname %[1]s %[2]s drop\noifname %[1]s %[2]s drop\n", port, match)
}

func dropBetween(one *weirtest.Host, others ...*weirtest.Host) string {
	var rules strings.Builder
	for _, other := range others {
		fmt.Fprintf(&rules, "iifname %[1]s oifname %[2]s drop\niifname %[2]s oifname %[1]s drop\n", one.Port, other.Port)
	}
	return rules.String()
}

func (a *action) setPorts(up bool) {
	a.site.front.SetPort(a.victim.frontPort, up)
	a.site.back.SetPort(a.victim.host.Port, up)
}

// powerOn starts the victim with an empty neighbor table, as after a boot. A resolution that began while its ports were
// down could otherwise fail after the start, and discard the first packets.
func (a *action) powerOn() {
	a.setPorts(true)
	if out, err := a.victim.host.Command("ip", "neighbor", "flush", "all").CombinedOutput(); err != nil {
		a.Errorf("flush the neighbors of %s: %v: %s", a.victim.name, err, out)
	}
	a.victim.process.Start()
}

// victimServes reports whether clients may be using the victim.
func (a *action) victimServes() bool { return a.bgp || a.victim == a.owner || a.has(addressChange) }

// failNode takes the victim away for longer than a failover takes. If it has no traffic, clients must notice nothing.
func (a *action) failNode(what string, failover time.Duration, connectionsSurvive bool, fail, heal func()) {
	a.note("%s %s", a.victim.name, what)
	var untilHealed []*window
	switch {
	case a.size == 1:
		a.open(window{kind: outageWindow})
		a.open(window{kind: lossWindow})
		a.open(window{kind: moveWindow})
	case a.bgp:
		a.allow(window{kind: outageWindow}, failover)
		if a.echo != nil && (failover == deadHostTime || failover == cutOffTime) {
			a.allow(window{kind: outageWindow, service: a.echo}, silentNodeTime)
		}
		a.allowVictimsLosses()
		a.open(window{kind: moveWindow})
	case a.victimServes():
		a.allow(window{kind: outageWindow}, failover)
		a.allow(window{kind: moveWindow}, failover)
		a.open(window{kind: lossWindow, onlyRelayed: connectionsSurvive, doomed: !connectionsSurvive})
		untilHealed = append(untilHealed, a.open(window{kind: splitWindow}))
	default:
		a.failStandby(connectionsSurvive)
	}
	fail()
	if a.victimServes() && a.size > 1 {
		a.outlast(failover, a.replacesVictim, a.serves(a.app))
	} else {
		time.Sleep(3 * time.Second)
	}
	a.note("%s is back", a.victim.name)
	heal()
	a.expire(healTime, untilHealed...)
}

// awaitHandBack lets the address return to an owner whose process has outlasted a fault.
func (a *action) awaitHandBack() {
	const handBackTime = 5 * time.Second
	if a.bgp || a.size == 1 || a.uses(addressDriver) || !a.victimServes() {
		return
	}
	moving := a.open(window{kind: moveWindow})
	weirtest.Poll(handBackTime, func() bool {
		back := slices.Equal(a.owners(), []string{a.victim.name})
		if !back {
			a.allowMove()
			time.Sleep(healTime / 4)
		}
		return back
	})
	a.expire(healTime, moving)
}

// failStandby begins the fault of a node that does not own the address. Only the sessions that it has from its time as
// the owner may end.
func (a *action) failStandby(connectionsSurvive bool) {
	a.keepSessions()
	a.open(window{kind: lossWindow, node: a.victim.name, onlyRelayed: connectionsSurvive})
}

// crashAndRestart starts the next process while the addresses are still on the interface.
func crashAndRestart(a *action) {
	a.note("%s crashes and restarts", a.victim.name)
	if a.victimServes() {
		a.allow(window{kind: outageWindow}, deadProcessTime)
		a.open(window{kind: moveWindow})
		a.closeAfter(leaseTime+slack, a.open(window{kind: splitWindow}))
		a.open(window{kind: lossWindow, onlyRelayed: a.outlivesNode(), doomed: !a.outlivesNode()})
	} else {
		a.failStandby(a.outlivesNode())
	}
	if a.size == 1 {
		a.open(window{kind: outageWindow})
	}
	a.victim.end(syscall.SIGKILL)
	time.Sleep(100 * time.Millisecond) // systemd's RestartSec
	a.victim.process.Start()
}

// flapLinks takes all links of a node down, so that the resets of its connections are lost.
func flapLinks(a *action) {
	down := time.Duration(300+a.rand.IntN(3700)) * time.Millisecond
	if down <= briefTime {
		a.interruptNode(lostCarrier, down)
		return
	}
	a.note("%s loses its links for %v", a.victim.name, down)
	if a.victimServes() || a.uses(addressDriver) {
		for _, kind := range []windowKind{outageWindow, moveWindow, splitWindow} {
			a.open(window{kind: kind})
		}
		a.open(window{kind: lossWindow, doomed: true})
	} else {
		a.failStandby(false)
	}
	a.setPorts(false)
	time.Sleep(down)
	a.setPorts(true)
	time.Sleep(healTime) // checks and heartbeats can still time out
	a.awaitHandBack()
}

// restartWithoutDiscovery starts a node that finds no servers. It must not take the address.
func restartWithoutDiscovery(a *action) {
	a.failNode("loses its disk", deadProcessTime, a.outlivesNode(), func() { a.victim.end(syscall.SIGKILL); a.victim.wipe() }, func() {
		a.site.back.Filter(dropBetween(a.victim.host, a.site.discovery))
		a.victim.process.Start()
		time.Sleep(8 * time.Second) // longer than a start waits for discovery
		a.note("%s can reach discovery again", a.victim.name)
		a.site.back.Filter("")
	})
}

// isolate splits both networks. A standby must take nothing, unless it has a driver. If the victim has traffic,
// each side may have the address.
func isolate(a *action) {
	fail := func() { droppedFrames.set(a.victim.links(), true) }
	heal := func() { droppedFrames.set(a.victim.links(), false) }
	if !a.victimServes() && !a.uses(addressDriver) {
		a.failNode("is isolated", deadHostTime, false, fail, heal)
		return
	}
	split := a.open(window{kind: splitWindow})
	move := a.open(window{kind: moveWindow})
	a.failNode("is isolated", deadHostTime, false, fail, func() {
		a.allow(window{kind: outageWindow}, healTime)
		a.allow(window{kind: lossWindow}, healTime)
		heal()
	})
	a.expire(healTime, split, move)
	a.awaitHandBack()
}

// partition blocks only the cluster's own traffic. The address must stay, and clients must notice nothing.
func partition(a *action) {
	a.note("%s cannot reach the other nodes", a.victim.name)
	if a.has(addressChange) && !a.bgp { // a move may be interrupted
		a.open(window{kind: outageWindow})
		a.open(window{kind: lossWindow})
		a.open(window{kind: moveWindow})
	} else {
		a.keepSessions()
	}
	if a.uses(addressDriver) { // without ARP, each side elects an owner
		a.open(window{kind: splitWindow})
		a.open(window{kind: moveWindow})
		a.open(window{kind: lossWindow})
	}
	const match = "meta l4proto { tcp, udp } th %s %d"
	a.site.back.Filter(drop(a.victim.host.Port, fmt.Sprintf(match, "dport", gossipPort)) + drop(a.victim.host.Port, fmt.Sprintf(match, "sport", gossipPort)))
	time.Sleep(5 * time.Second)
	a.note("%s can reach the other nodes again", a.victim.name)
	a.site.back.Filter("")
}

// restart stops a node as planned. No new connection may fail.
func restart(a *action) {
	a.note("%s stops", a.victim.name)
	if !a.victimServes() {
		a.keepSessions()
	}
	a.open(window{kind: lossWindow, node: a.victim.name, onlyRelayed: a.outlivesNode()})
	if a.bgp {
		a.allowVictimsLosses()
		a.open(window{kind: moveWindow})
		if a.udp { // the victim's flows end when it exits
			a.open(window{kind: outageWindow, service: a.echo})
		}
	} else if a.victimServes() {
		a.allowMove()
	}
	a.victim.end(syscall.SIGTERM)
	a.await(a.serves(a.app))
	a.note("%s starts", a.victim.name)
	a.victim.process.Start()
}
