//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const anyNodeMayStop = "without a problem, any node may stop"

// handicap is a fault that keeps standbys from taking over, while the owner serves.
type handicap struct {
	name string
	// set gives the fault to exactly some nodes. healed are the nodes that had it before, and must work again.
	set func(c *tier, faulty, healed []*node)
}

const blockedUDP = "blocked UDP"

var handicaps = []handicap{
	{"a stop", func(_ *tier, faulty, healed []*node) {
		for _, n := range faulty {
			n.end(syscall.SIGTERM)
		}
		for _, n := range healed {
			n.process.Start()
		}
	}},
	{"no link", func(c *tier, faulty, healed []*node) {
		for _, n := range slices.Concat(faulty, healed) {
			c.site.front.SetPort(n.frontPort, slices.Contains(healed, n))
		}
	}},
	{"no path to the clients", func(c *tier, faulty, _ []*node) {
		filterEach(c.site.front, faulty, func(n *node) string { return drop(n.frontPort, "") })
	}},
	{"no path to the servers", func(c *tier, faulty, _ []*node) {
		filterEach(c.site.back, faulty, func(n *node) string { return dropBetween(n.host, c.site.machines...) })
	}},
	{blockedUDP, func(c *tier, faulty, _ []*node) {
		filterEach(c.site.back, faulty, func(n *node) string { return drop(n.host.Port, "udp dport "+strconv.Itoa(gossipPort)) })
	}},
}

func filterEach(network *weirtest.Network, nodes []*node, rules func(*node) string) {
	var all strings.Builder
	for _, n := range nodes {
		all.WriteString(rules(n))
	}
	network.Filter(all.String())
}

// killWhenVouched is the last step of a tier with several nodes. It handicaps all standbys, and heals one of them only
// if the owner lists that. As soon as the owner lists nothing, a node is killed, and all services must continue.
// The rule is stricter than an empty list: problems that name only the other standbys do not prevent the kill.
func (c *tier) killWhenVouched(r *rand.Rand) {
	h := handicaps[r.IntN(len(handicaps))]
	if h.name == blockedUDP && (c.bgp || c.size > 2) { // such nodes keep their routes and their other addresses
		h = handicaps[0]
	}
	owner := c.nodes[c.ownerIndex()]
	faulty := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == owner })
	c.note("STEP kill after %s at the standbys", h.name)
	c.ringBroken.Store(true)
	for _, kind := range []windowKind{outageWindow, lossWindow, moveWindow, splitWindow} {
		c.open(window{kind: kind, doomed: kind == lossWindow})
	}
	h.set(c, faulty, nil)
	victim := owner
	if weirtest.Poll(settleTimeout, func() bool { return owner.missesAll(faulty) }) {
		c.note("%s is back", faulty[0].name)
		h.set(c, faulty[1:], faulty[:1])
		if r.IntN(4) == 0 {
			victim = faulty[0]
		}
		faulty = faulty[1:]
	}
	c.expect(reactionTimeout, owner.vouches)
	c.note("%s is killed", victim.name)
	victim.end(syscall.SIGKILL)
	a := &action{tier: c, step: &step{victim: victim}}
	a.expectServiceWithoutVictim()
	h.set(c, nil, faulty)
	a.powerOn()
	c.settle()
}

// missesAll reports whether a node lists that none of the standbys could take over.
func (n *node) missesAll(standbys []*node) bool {
	got, _ := n.problems() // an unreachable node lists nothing
	return slices.ContainsFunc(got, func(p listedProblem) bool {
		omitted := func(standby *node) bool { return !strings.Contains(p.Reason, standby.name) }
		return p.Code == "no-standby" && !slices.ContainsFunc(standbys, omitted)
	})
}

// vouches expects a node to list no address that lacks an owner or a standby.
func (n *node) vouches() (guarantee, problem string) {
	got, err := n.problems()
	if err != nil {
		return truthfulStatus, err.Error()
	}
	for _, p := range got {
		if p.Code == "no-standby" || p.Code == "vip-no-owner" {
			return truthfulStatus, n.name + " lists " + p.Object + ": " + p.Reason
		}
	}
	return "", ""
}

// expectServiceWithoutVictim expects the clients to leave a killed node, and all services to work without its host.
func (a *action) expectServiceWithoutVictim() {
	name, path := a.victim.name, "via "+a.victim.front.String()+" "
	left := func() bool {
		return !slices.Contains(a.owners(), name) && !(a.bgp && strings.Contains(a.route(), path))
	}
	if !weirtest.Poll(settleTimeout, left) {
		a.violate(anyNodeMayStop, "clients still reach %s", name)
	}
	a.setPorts(false) // its kernel would keep forwarding for the clients that know its MAC address
	for _, s := range a.services() {
		serves := a.serves(s)
		a.expect(settleTimeout, func() (guarantee, problem string) {
			_, problem = serves()
			return anyNodeMayStop, problem
		})
	}
}
