package nat

import (
	"net/netip"
	"reflect"
	"slices"
	"time"
)

// Service is what arrives at some addresses and goes to some servers.
type Service struct {
	Name    string           // unique; flows belong to it across restarts
	Network string           // tcp or udp
	Addrs   []netip.AddrPort // where clients connect; 0.0.0.0 and :: = all addresses of this machine of that version, an invalid one = all; none = only open flows go on
	Targets []Target         // get new flows; none = the process itself gets them, if it listens at the addresses
	Kept    []netip.AddrPort // get no new flows, and keep what they have
	Down    []netip.AddrPort // those of Kept that may not respond: clients without an answer leave them
	Usual   []Target         // the targets once all servers are back at their full weight, as another node may see them already; none = unknown
	Grace   time.Duration    // how long connections to servers that are neither in Targets nor in Kept may go on; flows of UDP end at once
	Hash    Hash

	// KeepPort sends flows to the port that the client used, whatever that of the server's address is.
	KeepPort bool

	// KeepClient leaves the addresses of clients as they are. Answers must come back through this machine. Otherwise servers see an address of
	// this machine.
	KeepClient bool

	// Continued says that Addrs may come from another machine, whose flows go on here. That takes KeepClient.
	Continued bool

	// NoEvents saves the kernel's events of new flows. Accounts hear only of those that a comparison finds open, and get no records.
	NoEvents bool

	addedAt time.Time // when the address last came, with UDP and Continued

	blocked [2]bool // by family: the firewall drops new flows, so the process gets them

	// Direct sends datagrams to servers as they are, for the service's address, which servers have, too. They answer clients themselves, and the
	// kernel keeps no flows. Clients go by their address and port if Hash is Random.
	Direct bool
}

// grace is Grace for TCP. Clients of UDP get another server with their next datagram.
func (s Service) grace() time.Duration {
	if s.Network == "udp" {
		return 0
	}
	return s.Grace
}

// takesNewFlows reports whether the kernel forwards some new flows.
func (s Service) takesNewFlows() bool {
	return slices.ContainsFunc(s.Targets, func(t Target) bool { return !s.blocked[familyOf(t.Addr.Addr()).index()] })
}

// destination returns the address of a server that gets the flows to one of the service's addresses.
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

// Hash says what decides which server a client gets.
type Hash int

// The values of Hash. With Source and SourcePort all machines with the same targets and weights choose the same server.
const (
	Random     Hash = iota
	Source          // the client's address
	SourcePort      // the client's address and port
)

// equalServices reports whether the same rules are wanted. No list at all differs from an empty one.
func equalServices(a, b []Service) bool {
	return (a == nil) == (b == nil) && slices.EqualFunc(a, b, Service.equal)
}

func (s Service) equal(o Service) bool {
	lists := slices.Equal(s.Addrs, o.Addrs) && slices.Equal(s.Targets, o.Targets) && slices.Equal(s.Kept, o.Kept) && slices.Equal(s.Down, o.Down)
	lists = lists && slices.Equal(s.Usual, o.Usual)
	// They may have thousands of ports, which reflection takes long for.
	s.Addrs, s.Targets, s.Kept, s.Down, s.Usual = o.Addrs, o.Targets, o.Kept, o.Down, o.Usual
	return lists && reflect.DeepEqual(s, o)
}
