package nat

import (
	"net/netip"
	"reflect"
	"slices"
	"time"
)

// Service forwards the flows that arrive at its addresses to its servers.
type Service struct {
	Name    string // unique; identifies the service's flows across restarts
	Network string // tcp or udp
	// Addrs is where clients connect. 0.0.0.0 and :: match all local addresses of their family, and an invalid address
	// matches both families. Without addresses, only open flows continue.
	Addrs    []netip.AddrPort
	Targets  []Target         // get new flows; if empty, new flows reach the process's own listener
	Inactive []netip.AddrPort // servers that keep their flows but get no new ones
	Down     []netip.AddrPort // the Inactive servers that may not respond; half-open connections are deleted
	Suspect  []netip.AddrPort // the Down servers that are not proven down; they keep the flows that move here
	Draining []netip.AddrPort // the Inactive UDP servers that keep only the flows that have had a response
	Adopting []netip.AddrPort // the Inactive servers that take over flows from other services; see flowMover
	// Nominal is the targets with all servers at full weight, as another node may already see them; empty if unknown.
	Nominal []Target
	// Settled is the targets with their weights after a slow start, or empty. It applies only to TCP with Direct.
	Settled []Target
	Grace   time.Duration // how long TCP connections to removed servers may continue; UDP flows end at once
	Hash    Hash
	// HashAddrs has the address that hashing uses in place of a server's address. It may be nil.
	HashAddrs map[netip.AddrPort]netip.AddrPort

	// RenamedTo is the service that takes over the flows to the Inactive servers. It may be empty.
	RenamedTo string

	// RelayedAddrs is where the process listens for a service without Addrs. The open flows there belong to the service.
	RelayedAddrs []netip.AddrPort

	// TargetsVary means that other hosts have other targets, so no hash can replace a flow's pin.
	TargetsVary bool
	// PeersDiffer means that another host may have other targets for now. Flows get pins up to maxPrecautionaryPins.
	PeersDiffer bool

	// Withheld makes the TCP connections of other nodes wait, because another server may have replaced the Suspect.
	Withheld bool

	// Allowed restricts the clients. The others reach the process's own listener, which must refuse them.
	Allowed AllowLists

	// ObeysInput leaves new flows to the process while the host's input rules restrict Addrs. It excludes Direct.
	ObeysInput bool

	// KeepPort sends flows to the port that the client used, and ignores the server's port.
	KeepPort bool

	// KeepClient disables SNAT, so servers see client addresses. Replies must be routed back through this host.
	KeepClient bool

	// Floating means that Addrs may move here from another host, together with their flows. It requires KeepClient
	// or Direct.
	Floating bool

	// NoEvents avoids the cost of conntrack events. Counters then see only the flows in a dump, and get no records.
	NoEvents bool

	addedAt time.Time // when the address was last added to this host; only for UDP with Floating

	moved dsrConnections // from other services; set only during the load that moves them

	continuing []netip.AddrPort // the servers other than Targets on which the flows of other nodes may continue

	bypassers map[netip.Addr]bool // see bypass.go

	blocked       [2]bool // by family: the firewall may drop new flows, so the process relays them
	provenBlocked [2]bool // like blocked, but false while the result is pending

	// Direct selects direct server return: packets are sent unchanged to servers that also have the service's address
	// and reply directly to clients. Conntrack has no flows. A Hash of Random means SourcePort.
	Direct bool
}

// grace is zero for UDP, whose clients get another server with their next datagram.
func (s Service) grace() time.Duration {
	if s.Network == "udp" {
		return 0
	}
	return s.Grace
}

func (s Service) takesNewFlows() bool {
	return slices.ContainsFunc(s.Targets, func(t Target) bool { return !s.blocked[familyOf(t.Addr.Addr()).index()] })
}

// destination returns the address to which flows from one of the service's addresses to a target are translated.
func (s Service) destination(t Target, at netip.AddrPort) netip.AddrPort {
	if s.KeepPort {
		return netip.AddrPortFrom(t.Addr.Addr(), at.Port())
	}
	return t.Addr
}

// Target is a server with its share of new flows.
type Target struct {
	Addr   netip.AddrPort
	Weight int // at least 1
}

// Hash selects what determines a client's server.
type Hash int

// The values of Hash. With Source and SourcePort, all hosts with the same targets and weights choose the same server.
const (
	Random     Hash = iota
	Source          // the client's address
	SourcePort      // the client's address and port
)

// byName indexes services by their names.
func byName(all []Service) map[string]Service {
	index := make(map[string]Service, len(all))
	for _, s := range all {
		index[s.Name] = s
	}
	return index
}

// byEncodedName indexes services by the names that type server uses.
func byEncodedName(all []Service) map[string]Service {
	index := make(map[string]Service, len(all))
	for _, s := range all {
		index[encode(s.Name)] = s
	}
	return index
}

// equalServices reports whether two lists need the same rules. A nil list differs from an empty one.
func equalServices(a, b []Service) bool {
	return (a == nil) == (b == nil) && slices.EqualFunc(a, b, Service.equal)
}

func (s Service) equal(o Service) bool {
	lists := slices.Equal(s.Addrs, o.Addrs) && slices.Equal(s.Targets, o.Targets) &&
		slices.Equal(s.Inactive, o.Inactive) && slices.Equal(s.Down, o.Down) && slices.Equal(s.Nominal, o.Nominal)
	// Reflection would be slow for lists with thousands of ports.
	s.Addrs, s.Targets, s.Inactive, s.Down, s.Nominal = o.Addrs, o.Targets, o.Inactive, o.Down, o.Nominal
	return lists && reflect.DeepEqual(s, o)
}
