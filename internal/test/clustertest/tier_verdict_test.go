//go:build system && !race

package clustertest

import (
	"io"
	"testing"
	"time"
)

// TestCheckerJudgesLostSessions gives the checker histories in which a session ends during an event.
func TestCheckerJudgesLostSessions(t *testing.T) {
	relay := setup{size: 2, forwarding: "relay"}
	gateway := setup{size: 2, forwarding: "relay", keepClient: true}
	brief := func(a *action) {
		a.allowBriefOutage()
		a.keepSessions()
	}
	standby := func(a *action) { a.failStandby(false) }
	move := func(a *action) { a.setOwner("lb-2", true) }
	earlierCrash := func(a *action) {
		a.closeAfter(-time.Millisecond, a.open(window{kind: lossWindow, doomed: true}))
	}
	earlierTenure := func(a *action) {
		a.tenures = append(a.tenures, &tenure{"lb-2", a.created.Add(-time.Hour), a.created.Add(-time.Second)})
	}
	stall := func(d time.Duration) func(*action) {
		return func(a *action) { a.stalled(time.Now().Add(-d), d) }
	}
	type events = []func(*action)
	for _, test := range []struct {
		name   string
		setup  setup
		events events
		want   string // the violated guarantee
	}{
		{"no event", relay, nil, invisible},
		{"crash", relay, events{earlierCrash}, ""},
		{"brief fault", relay, events{brief}, sessionsKept},
		{"brief fault with a move", readmeSetup, events{brief, move}, sessionsKept},
		{"brief fault with kernel forwarding", setup{size: 2, forwarding: "kernel"}, events{brief, move}, sessionsKept},
		{"brief fault with BGP", setup{size: 2, bgp: true}, events{brief, func(a *action) { a.pathsChanged() }}, sessionsKept},
		{"brief fault after a crash", relay, events{earlierCrash, brief}, sessionsKept},
		{"brief fault with a short stall", relay, events{brief, stall(briefTime / 4)}, sessionsKept},
		{"brief fault with a long stall", relay, events{brief, stall(2 * briefTime)}, ""},
		{"brief fault of a gateway", gateway, events{brief}, sessionsKept},
		{"brief fault that moves a gateway", gateway, events{brief, move}, ""},
		{"fault of a standby", relay, events{standby}, sessionsKept},
		{"fault of a standby that takes the address", relay, events{standby, move}, sessionsKept},
		{"fault of a former owner", relay, events{earlierTenure, standby}, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &tier{T: t, setup: test.setup, history: newHistory()}
			c.harmlessStall = c.toleratedStall()
			opened := attempt{service: &service{}, server: &server{}, start: c.created.Add(-time.Minute)}
			opened.end = opened.start
			c.attempted(opened)
			a := &action{tier: c, step: &step{victim: &node{name: "lb-2"}}}
			for _, run := range test.events {
				run(a)
			}
			c.lost(loss{opened, attempt{start: time.Now(), end: time.Now(), err: io.EOF}})
			got := ""
			for _, v := range c.check(t) {
				got += v.guarantee
			}
			if got != test.want {
				t.Errorf("the checker reports a violation of %q, want %q", got, test.want)
			}
		})
	}
}
