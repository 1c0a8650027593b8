package vip

import (
	"slices"
	"time"
)

// Any owner serves a datagram that it does not forward, so several nodes can have a UDP flow for one client. Only the
// node with the client's session may list its flow, because the owner forwards every listed flow.

// flowFilter selects the UDP flows that a drain lists. Each of its lists is sorted.
type flowFilter struct {
	Foreign [][]Flow `json:"foreign,omitempty"` // other nodes have these sessions
	OnlyOwn bool     `json:"onlyOwn,omitempty"` // another node may have any session that is not in Own
	Own     [][]Flow `json:"own,omitempty"`
}

// recentFilter is what an owner knew before a conflict. A former owner that also takes the address withdraws its list,
// and a node can take an address back just after it has yielded it. Neither event moves a session.
type recentFilter struct {
	filter flowFilter
	at     time.Time
}

// newFlowFilter returns the filter for an owner that loses its address now.
func newFlowFilter(a *address, now time.Time) flowFilter {
	var f flowFilter
	if now.Sub(a.former.recent.at) < sessionGrace {
		f = a.former.recent.filter
	}
	f.Foreign = slices.Concat(udpFlowsOf(a.former.loaded.lists), f.Foreign[:min(len(f.Foreign), maxPeers)])
	switch replaced := a.standIn.owner; {
	case now.Sub(a.superseded) < stableAfter:
		f = flowFilter{OnlyOwn: true}
	case replaced != nil && a.former.lists.completed(replaced.name, &a.Address).IsZero():
		f.OnlyOwn = true // that owner may never have lost the address
		f.Own = a.standIn.earlierFlows
	}
	return f
}

func (f flowFilter) excludes(flow Flow) bool {
	has := func(sorted []Flow) bool { return containsFlow(sorted, flow) }
	return slices.ContainsFunc(f.Foreign, has) || (f.OnlyOwn && !slices.ContainsFunc(f.Own, has))
}

// exclude leaves some flows to the owner for good. Otherwise their clients would lose the sessions that they begin there.
func (f *flowFilter) exclude(flows []Flow) {
	all := append(slices.Concat(f.Foreign...), flows...)
	slices.SortFunc(all, compareFlows)
	f.Foreign = [][]Flow{all}
}

func udpFlowsOf(lists []*sessionList) (all [][]Flow) {
	for _, l := range lists {
		if len(l.udp) > 0 {
			all = append(all, slices.SortedFunc(slices.Values(l.udp), compareFlows))
		}
	}
	return all
}
