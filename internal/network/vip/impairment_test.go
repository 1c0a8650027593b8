package vip

import (
	"testing"
	"time"
)

func TestLostRouteIsAPenalty(t *testing.T) {
	now := time.Now()
	e := NewElector("lb-1", 1, now)
	e.Set([]Address{{IP: ip1}}, now)
	a := e.find(ip1)
	for _, step := range []struct {
		name     string
		after    time.Duration
		unrouted int
		standby  bool
		want     uint16
	}{
		{name: "never routed", unrouted: 1},
		{name: "route added"},
		{name: "removed on a standby", unrouted: 1, standby: true},
		{name: "owner before its command adds the route", unrouted: 1},
		{name: "route added again"},
		{name: "both versions lost", unrouted: 2, want: 1},
		{name: "one is back after the move", unrouted: 1, standby: true, want: 1},
		{name: "both are back", standby: true},
		{name: "lost again", unrouted: 1, want: 1},
		{name: "gone for good", after: impairmentTime, unrouted: 1},
		{name: "still gone", unrouted: 1},
	} {
		now = now.Add(step.after)
		a.impairment.update(hostSetup{unrouted: step.unrouted}, step.standby, now)
		e.SetConditions(ip1, Conditions{})
		if got := a.report().TrackPenalty; got != step.want {
			t.Errorf("%s: penalty %d, want %d", step.name, got, step.want)
		}
	}
}
