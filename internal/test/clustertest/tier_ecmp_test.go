//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func init() { dimensions["ecmp"] = drawPathChanges }

// drawPathChanges makes the router change its paths while the nodes work.
func drawPathChanges(c *tier, _ *rand.Rand) *feature {
	if !c.bgp || c.size == 1 {
		return nil
	}
	return &feature{events: []*event{{"change of paths", addressChange, 60, nil, changePaths}}}
}

// changePaths disables the router's sessions with some nodes for a while. Clients must notice nothing.
func changePaths(a *action) {
	unused := a.rand.Perm(a.size)[:1+a.rand.IntN(a.size-1)]
	if a.has(nodeFault) { // a working node must remain
		unused = []int{slices.Index(a.nodes, a.victim)}
	}
	a.open(window{kind: moveWindow})
	for _, command := range []string{"disable", "enable"} {
		for _, i := range unused {
			a.note("the router %ss its session with %s", command, a.nodes[i].name)
			a.on(a.site.client, "", "birdc", "-s", filepath.Join(a.dir, "bird.sock"), command, fmt.Sprint("lb", i+1))
			time.Sleep(time.Second) // clients use each set of paths
		}
	}
}

// breaksRing reports whether a step can keep a node from passing packets to the others, while it still receives some.
func (s *step) breaksRing() bool {
	linkFaults := []string{"link down", "link flap", "cut off from the clients", "isolation"}
	isLinkFault := func(e *event) bool { return slices.Contains(linkFaults, e.name) }
	return slices.ContainsFunc(s.events, isLinkFault) || (s.has(nodeFault) && s.has(processChange))
}

// pathsChanged records a change of the BGP paths. That excuses no failure unless the ring is broken.
func (c *tier) pathsChanged() {
	if c.ringBroken.Load() {
		c.routeChanged()
		return
	}
	c.note("the router's paths have changed")
	c.record(func() { c.reroutes = append(c.reroutes, time.Now()) })
}

// allowVictimsLosses lets the victim's connections end, but not those that other nodes have now.
func (a *action) allowVictimsLosses() {
	if a.breaksRing() {
		a.open(window{kind: lossWindow})
		return
	}
	listed := time.Now()
	// Offloaded connections have only a socket. Conntrack is listed twice, because a listing can skip entries.
	const list = "ss -Htn; cat /proc/net/nf_conntrack /proc/net/nf_conntrack"
	own := a.on(a.victim.host, "", "sh", "-c", list)
	a.open(window{kind: lossWindow, spares: func(opened attempt) bool {
		_, port, _ := net.SplitHostPort(opened.client)
		return opened.end.Before(listed) && !strings.Contains(own, "sport="+port) && !strings.Contains(own, ":"+port)
	}})
}
