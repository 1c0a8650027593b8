package announce

import (
	"cmp"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (a *Announcer) Diagnose(l *problem.List) {
	if a.loop.Phase().Ending() || !a.loop.Phase().Serving() {
		return
	}
	diagnoseBGP(l, a.bgpSessions())
	a.local.diagnose(l)
	a.rings.diagnose(l)
	a.provided.diagnose(l)
	m, self := a.manager.Load(), a.node.Current()
	if m == nil || self == nil {
		return
	}
	tier := newRedundancy(self.Name, self.Others(), readOffers(self), m.Candidates())
	tier.diagnose(l, plan.AnnouncedAddrs(a.topology.View().Plan.BGP))
	for _, w := range m.FailedWitnesses() {
		l.Add(problem.WitnessDown, "witness "+w.IP.String(), w.Reason)
	}
	for _, d := range m.Diagnose() {
		d.Owned = d.Owned || tier.unheardOwner(d.IP) != ""
		d = a.provided.explain(d)
		switch object := "virtual IP " + d.IP.String(); {
		case !d.Owned:
			l.Add(problem.VIPUnowned, object, "no node has it: "+cmp.Or(d.Fault, d.Delay))
		case d.Rival != "":
			l.Add(problem.VIPDuplicate, object, "both this node and "+d.Rival+" use it")
		case d.Fault != "":
			l.Add(problem.VIPIneligible, object, "this node cannot take it over: "+d.Fault)
		}
	}
}

func diagnoseBGP(l *problem.List, sessions []admin.BGPSession) {
	kind := problem.BGPDown
	if !slices.ContainsFunc(sessions, func(s admin.BGPSession) bool { return s.Up }) {
		kind.Severity = problem.Critical
	}
	for _, s := range sessions {
		if !s.Up {
			l.Add(kind, "BGP session with "+s.Peer, cmp.Or(s.Error, "not established yet")).Since = s.Since
		} else if s.BFD != nil && !s.BFD.Up {
			l.Add(kind, "BFD session with "+s.Peer, s.BFD.Error).Since = s.BFD.Since
		}
	}
}
