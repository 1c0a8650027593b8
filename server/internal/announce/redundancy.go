package announce

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/problem"
)

// maxReasons limits the nodes that one problem describes.
const maxReasons = 4

// redundancy finds the addresses that depend on one node. It does no I/O.
type redundancy struct {
	nodes    []string          // the members first
	absences map[string]string // see node.Member.Others
	offers   map[string]offers // by node
	virtual  map[netip.Addr]vip.Candidates
}

func newRedundancy(self string, others map[string]string, o map[string]offers, virtual map[netip.Addr]vip.Candidates) *redundancy {
	nodes := append(slices.Collect(maps.Keys(others)), self)
	slices.SortFunc(nodes, func(a, b string) int { return cmp.Or(cmp.Compare(others[a], others[b]), cmp.Compare(a, b)) })
	return &redundancy{nodes: nodes, absences: others, offers: o, virtual: virtual}
}

// diagnose adds one problem for all addresses that lack a standby for the same reasons.
func (r *redundancy) diagnose(l *problem.List, announced []netip.Addr) {
	type cause struct{ kind, reasons string }
	affected := make(map[cause][]netip.Addr)
	var covered []netip.Addr // those with a standby
	check := func(kind string, ip netip.Addr, owner string) {
		if c := (cause{kind, r.reasons(ip, owner)}); c.reasons != "" {
			affected[c] = append(affected[c], ip)
		} else {
			r.compareNodes(l, ip, owner)
			covered = append(covered, ip)
		}
	}
	var stranded []netip.Addr
	for ip, c := range r.virtual {
		if c.Stranded {
			stranded = append(stranded, ip)
		}
		if owner := r.owner(ip); owner != "" { // otherwise the problem is vip-no-owner
			check("virtual IP", ip, owner)
		}
	}
	r.compareAddresses(l, covered)
	for _, ip := range announced {
		if _, elected := r.virtual[ip]; !elected {
			check("BGP address", ip, r.bestAnnouncer(ip))
		}
	}
	for c, addrs := range affected {
		f := l.Add(problem.NoStandby, nameAddresses(c.kind, addrs), "no other node could take over: "+c.reasons)
		if strings.Contains(c.reasons, node.StillInJoin) {
			f.Hint = `remove the forgotten node from cluster.join, then run "weir upgrade"; or ` + f.Hint
		}
	}
	if len(stranded) > 0 {
		l.Add(problem.StandbyInUse, nameAddresses("virtual IP", stranded),
			"this node still serves sessions that began during a fault of the owner")
	}
}

func nameAddresses(kind string, addrs []netip.Addr) string {
	name := kind + " " + slices.MinFunc(addrs, netip.Addr.Compare).String()
	if len(addrs) > 1 {
		name += fmt.Sprintf(" and %d more", len(addrs)-1)
	}
	return name
}

// compareNodes reports the nodes that lack a port of the owner, or another node's default route. Such a node may get the
// clients, because neither the election nor routers consider that.
func (r *redundancy) compareNodes(l *problem.List, ip netip.Addr, owner string) {
	for _, name := range r.nodes {
		o, owners := r.offers[name][ip], r.offers[owner][ip]
		if o == nil || owners == nil || o.Fault != "" {
			continue
		}
		if fault := o.portFault(owners); fault != "" {
			l.Add(problem.NodesDiffer, "node "+name, "unlike "+owner+", it "+fault)
		}
		if fault := o.routeFault(owners); fault != "" {
			l.Add(problem.NodesDiffer, "node "+name, "unlike "+owner+", it "+fault)
		}
		if fault := cmp.Or(owners.firewallFault(o), owners.routeFault(o)); fault != "" {
			l.Add(problem.NodesDiffer, "node "+owner, "unlike "+name+", it "+fault)
		}
	}
}

// compareAddresses reports the nodes that have some addresses, but lack virtual IPs. The checksum of the configuration
// cannot show that: it omits the section cluster, and earlier releases compare it.
func (r *redundancy) compareAddresses(l *problem.List, virtual []netip.Addr) {
	for _, name := range r.nodes {
		if len(r.offers[name]) == 0 || r.absences[name] != "" {
			continue
		}
		missing := slices.DeleteFunc(slices.Clone(virtual), func(ip netip.Addr) bool { return r.offers[name][ip] != nil })
		if len(missing) > 0 {
			l.Add(problem.NodesDiffer, "node "+name, "its configuration lacks "+nameAddresses("virtual IP", missing))
		}
	}
}

// owner returns the owner of a virtual IP, even if its heartbeats do not arrive, or "".
func (r *redundancy) owner(ip netip.Addr) string {
	return cmp.Or(r.virtual[ip].Owner, r.unheardOwner(ip))
}

// unheardOwner returns a member that probably owns a virtual IP although its heartbeats do not arrive, or "".
func (r *redundancy) unheardOwner(ip netip.Addr) string {
	for _, name := range r.nodes {
		_, heard := r.virtual[ip].Obstacles[name]
		configured := r.offers[name] == nil || r.offers[name][ip] != nil
		if r.virtual[ip].InUse && !heard && configured && r.absences[name] == "" {
			return name
		}
	}
	return ""
}

// bestAnnouncer returns the node that serves most at a BGP address, or "".
func (r *redundancy) bestAnnouncer(ip netip.Addr) (best string) {
	for _, name := range r.nodes {
		o := r.offers[name][ip]
		if o != nil && o.Fault == "" && (best == "" || r.offers[best][ip].shortfall(o) != "") {
			best = name
		}
	}
	return best
}

// reasons returns why no node could replace an owner. It returns "" if one could, or if the tier has only one node.
func (r *redundancy) reasons(ip netip.Addr, owner string) string {
	var all []string
	for _, name := range r.nodes {
		if name == owner || len(r.nodes) == 1 {
			continue
		}
		obstacle := r.obstacle(name, ip, owner)
		if obstacle == "" {
			return ""
		}
		all = append(all, name+" "+obstacle)
	}
	if len(all) > maxReasons {
		all = append(all[:maxReasons], fmt.Sprintf("and %d more", len(all)-maxReasons))
	}
	return strings.Join(all, "; ")
}

// obstacle returns why a node could not replace an owner, or "". Offers have the details, but heartbeats are more
// recent, and earlier releases send them too.
func (r *redundancy) obstacle(name string, ip netip.Addr, owner string) string {
	o := r.offers[name][ip]
	candidates, elected := r.virtual[ip]
	byHeartbeat, heard := candidates.Obstacles[name]
	switch {
	case r.absences[name] != "":
		return r.absences[name]
	case o == nil && r.offers[name] != nil:
		return vip.Unconfigured
	case o == nil && !elected:
		return "has not reported its routes; it is starting, or runs an earlier release"
	case o != nil && o.Fault != "":
		return "reports: " + o.Fault
	case elected && !heard:
		return vip.Unheard
	case elected && candidates.Owner == "":
		return "cannot replace " + owner + ", which " + vip.Unheard
	}
	return cmp.Or(o.shortfall(r.offers[owner][ip]), byHeartbeat)
}

// shortfall returns what an offer lacks in comparison with another, or "". Both may be nil.
func (o *offer) shortfall(other *offer) string {
	if o == nil || other == nil {
		return ""
	}
	if fault := cmp.Or(o.portFault(other), o.routeFault(other)); fault != "" {
		return fault
	}
	for _, service := range o.Missing {
		if len(other.Missing) < maxMissing && !slices.Contains(other.Missing, service) {
			return "has no usable server of service " + service
		}
	}
	if o.Served < other.Served {
		return fmt.Sprintf("serves only %d of %d services", o.Served, other.Served)
	}
	return ""
}

// portFault describes a port that only the other offer serves, or returns "".
func (o *offer) portFault(other *offer) string {
	if port := firstMissing(other.Ports, o.Ports); port != "" {
		return "does not listen on port " + port
	}
	return o.firewallFault(other)
}

// firewallFault describes what only the other node's firewall admits, or returns "".
func (o *offer) firewallFault(other *offer) string {
	switch port := firstMissing(o.Blocked, other.Blocked); port {
	case "":
		return ""
	case nat.ICMPv6:
		return "has a firewall that blocks ICMPv6, which neighbor discovery needs"
	default:
		return "has a firewall that blocks port " + port
	}
}

// routeFault describes a default route that only the other node has, or returns "".
func (o *offer) routeFault(other *offer) string {
	if version := firstMissing(o.Unrouted, other.Unrouted); version != "" {
		return "has no " + version + " default route"
	}
	return ""
}

// firstMissing returns the first item that a sorted list lacks, or "".
func firstMissing(items, sorted []string) string {
	if slices.Equal(items, sorted) {
		return ""
	}
	for _, item := range items {
		if _, found := slices.BinarySearch(sorted, item); !found {
			return item
		}
	}
	return ""
}
