package loadbalancer

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

const (
	noAddressReason = "NoAddress"
	// maxNames limits the nodes in one list of a message.
	maxNames = 8
)

// Announcement says which nodes attract the clients of an address.
type Announcement struct {
	Nodes  []string          // sorted
	Faults map[string]string // by node: why it does not; needed only if Nodes is empty
}

// announced returns the condition that names a Service's announcing nodes. If the condition is true, first is one of them.
func (v *View) announced(x *assignment, all map[netip.Addr]Announcement) (c condition, first string) {
	c = condition{Type: announcedType, Status: "False", Reason: "NotAnnounced"}
	if len(x.active) == 0 {
		c.Reason, c.Message = noAddressReason, "the Service has no address to announce; see the condition "+assignedType
		return c, ""
	}
	var parts []string
	complete := true
	for _, ip := range x.active {
		text, ok := v.describe(x.service, ip, all[ip])
		parts = append(parts, text)
		complete = complete && ok
	}
	c.Message = shortened(strings.Join(parts, "; "))
	if !complete {
		return c, ""
	}
	c.Status, c.Reason = "True", "Announced"
	return c, all[x.active[0]].Nodes[0]
}

// describe says which nodes announce an address. ok is false if none of them can serve the Service.
func (v *View) describe(s *service, ip netip.Addr, a Announcement) (text string, ok bool) {
	follows, hosts := v.options.followsPods(s), []string(nil)
	if follows {
		hosts = v.cluster.hosts(s, familyOf(ip))
	}
	switch {
	case follows && len(hosts) == 0:
		return fmt.Sprintf("no Node announces %s for this Service, because it has externalTrafficPolicy: Local and no "+
			"ready endpoint", ip), false
	case follows && len(a.Nodes) == 0:
		faults := make(map[string]string)
		for _, name := range hosts {
			faults[name] = cmp.Or(a.Faults[name], "weir does not run there; check the chart's nodeSelector and tolerations")
		}
		return fmt.Sprintf("no Node with an endpoint announces %s: %s", ip, listFaults(faults)), false
	case len(a.Nodes) == 0:
		return fmt.Sprintf("no Node announces %s: %s", ip, listFaults(a.Faults)), false
	case follows && len(intersection(hosts, a.Nodes)) == 0:
		return fmt.Sprintf("%s is announced by %s, where this Service has no endpoint; use an address that is not shared, "+
			"or externalTrafficPolicy: Cluster", ip, listNodes(a.Nodes)), false
	}
	return fmt.Sprintf("%s is announced by %s", ip, listNodes(a.Nodes)), true
}

// listFaults names each fault once, with its nodes.
func listFaults(byNode map[string]string) string {
	nodes := make(map[string][]string)
	for _, name := range slices.Sorted(maps.Keys(byNode)) {
		nodes[byNode[name]] = append(nodes[byNode[name]], name)
	}
	var parts []string
	for fault, names := range nodes {
		parts = append(parts, "on "+listNodes(names)+", "+fault)
	}
	slices.Sort(parts)
	return cmp.Or(strings.Join(parts, "; "), `weir has not activated the address; see "weir status"`)
}

func listNodes(names []string) string {
	switch {
	case len(names) == 1:
		return "Node " + names[0]
	case len(names) > maxNames:
		return fmt.Sprintf("%s and %d more", listNodes(names[:maxNames]), len(names)-maxNames)
	}
	return "Nodes " + strings.Join(names, ", ")
}
