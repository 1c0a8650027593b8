package nat

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
)

// connected reports whether a flow is a TCP connection on which a peer may be waiting.
func (f *flow) connected() bool {
	return f.protocol == unix.IPPROTO_TCP && f.state >= established && f.state < timeWait
}

// masqueraded reports whether the server sees an address of this host, so that the flow cannot continue on another.
func (f *flow) masqueraded() bool { return f.source.Addr() != f.client.Addr() }

// ends returns the client's and the server's end of a TCP flow.
func (f *flow) ends() (client, server sweep.End) {
	server = sweep.End{Local: f.source, Peer: f.server, Server: true}
	if !f.masqueraded() {
		server.Via = f.local.Addr()
	}
	client = sweep.ClientEnd(f.local, f.client)
	client.Movable = !f.masqueraded()
	return client, server
}

// Ends returns the clients and movable servers of the open TCP connections to some addresses.
func (f *Forwarder) Ends(to func(netip.Addr) bool) (ends []sweep.End) {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	for _, e := range f.flows.entries {
		if !e.tcp || e.end != 0 || !to(e.local.Addr()) {
			continue
		}
		client := sweep.ClientEnd(e.local, e.client)
		client.Movable = e.server.IsValid()
		ends = append(ends, client)
		if client.Movable {
			ends = append(ends, sweep.End{Local: e.client, Peer: e.server, Server: true, Via: client.Via, Movable: true})
		}
	}
	return ends
}

// Abandon returns the ends of the TCP connections to addresses that this host has lost. It deletes the masqueraded
// connections; purgeMovedFlows deletes the others.
func (f *Forwarder) Abandon(to func(netip.Addr) bool) (ends []sweep.End, err error) {
	var stranded []tuple
	err = f.kernel.eachFlow(func(fl *flow) {
		if (!fl.connected() && fl.state != synReceived) || !to(fl.local.Addr()) {
			return
		}
		client, server := fl.ends()
		server.Movable = !fl.masqueraded()
		ends = append(ends, client, server)
		if fl.masqueraded() {
			f.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stranded = append(stranded, fl.tuple())
		} else {
			f.pins.offer(fl, time.Now())
		}
	})
	if err != nil {
		return nil, err
	}
	return ends, f.kernel.deleteFlows(stranded)
}

// Masqueraded returns the servers of the masqueraded TCP connections to some addresses.
func (f *Forwarder) Masqueraded(to func(netip.Addr) bool) (ends []sweep.End, err error) {
	err = f.kernel.eachFlow(func(fl *flow) {
		if fl.connected() && fl.masqueraded() && to(fl.local.Addr()) {
			_, server := fl.ends()
			ends = append(ends, server)
		}
	})
	return ends, err
}

// ProbeServers makes the clients of some servers send an ACK. A server that has lost the connection resets its client.
func (f *Forwarder) ProbeServers(servers map[netip.Addr]bool) error {
	var clients []sweep.End
	err := f.kernel.eachFlow(func(fl *flow) {
		if fl.connected() && servers[fl.server.Addr()] {
			clients = append(clients, sweep.ClientEnd(fl.local, fl.client))
		}
	})
	return errors.Join(err, sweep.ProbeClients(clients))
}

// ReleasePorts deletes the entries of this host's own connections to servers from the ports of clients. While such an
// entry exists, the kernel changes the port of a forwarded connection, which then cannot move to another node.
func (f *Forwarder) ReleasePorts(servers []sweep.End) error {
	var own []tuple
	for _, e := range servers {
		own = append(own, tuple{unix.IPPROTO_TCP, e.Local, e.Peer}) // no direction of a forwarded connection has this tuple
	}
	return f.kernel.deleteFlows(own)
}

// interceptTimeout is how long a client may take to respond to a probe.
const interceptTimeout = 2 * time.Second

// Intercept makes this host receive the next packets of clients whose connections were on another node.
func (f *Forwarder) Intercept(clients []sweep.End) error {
	if err := deleteStaleEntries(&f.kernel, clients); err != nil {
		return err
	}
	// The rules for KeepClient would send relayed clients to a server, which cannot reset them if the firewall blocks
	// forwarding.
	services := f.inbox.services()
	if !slices.ContainsFunc(services, func(s Service) bool { return s.KeepClient && f.FirewallProblem(s.Name) != "" }) {
		return nil
	}
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, e := range clients {
		if e.Movable || !e.Via.IsValid() {
			continue
		}
		err := conn.Create(localFlow(e.Peer, e.Local, interceptTimeout))
		if err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
	}
	return nil
}

// deleteStaleEntries deletes the entries by which conntrack would consider the packets of clients invalid for up to two
// minutes, so that dropInvalid would drop them. Such a client began its handshake here during a fault and completed it
// on another node, or it has reused the port of a connection that ended here.
//
// The entry of a relayed connection that a fault has ended looks like the entry of an open connection. It stays, but
// accepts any sequence number.
func deleteStaleEntries(k *kernel, clients []sweep.End) error {
	lost := make(map[tuple]bool, len(clients))
	for _, e := range clients {
		if e.Via.IsValid() { // other connections were on this host
			lost[tuple{unix.IPPROTO_TCP, e.Peer, e.Local}] = true
		}
	}
	if len(lost) == 0 {
		return nil
	}
	var stale, relayed []tuple
	collect := func(fl *flow) {
		opening := fl.mark&ownerMask == markOwner && (fl.state == synSent || fl.state == synReceived)
		switch {
		case !lost[fl.tuple()]:
		case opening || fl.state == timeWait:
			stale = append(stale, fl.tuple())
		case fl.mark&ownerMask == 0:
			relayed = append(relayed, fl.tuple())
		}
	}
	if err := errors.Join(k.eachFlow(collect), k.eachMarked(0, collect)); err != nil { // relayed connections have no mark
		return err
	}
	return errors.Join(k.deleteFlows(stale), k.ignoreWindows(relayed))
}

// failureMemory is how long a server that is up again still counts as failed.
const failureMemory = 30 * time.Second

// failures remembers the servers that no service could use. A connection that moves here from another node meanwhile
// is sent to another server, which resets only the client. It is safe for concurrent use.
type failures struct {
	mu        sync.Mutex
	down      map[netip.AddrPort]bool
	withheld  []netip.AddrPort // their connections are intact if they recover
	recovered map[netip.AddrPort]time.Time
}

func (s *failures) update(all []Service, now time.Time) {
	down, usable := make(map[netip.AddrPort]bool), make(map[netip.AddrPort]bool)
	var withheld []netip.AddrPort
	for _, service := range all {
		if !service.canFailOver() {
			continue
		}
		if service.Withheld {
			withheld = append(withheld, service.Suspect...)
		}
		for _, addr := range service.Inactive {
			usable[addr] = usable[addr] || !service.hasFailed(addr)
			down[addr] = !usable[addr]
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recovered == nil {
		s.recovered = make(map[netip.AddrPort]time.Time)
	}
	maps.DeleteFunc(s.recovered, func(_ netip.AddrPort, at time.Time) bool { return now.Sub(at) > failureMemory })
	for addr, was := range s.down {
		if was && !down[addr] {
			s.recovered[addr] = now
		}
	}
	s.down = down
	s.withheld = withheld
}

// Failed reports whether connections that have recently moved here may have been kept from a server.
func (f *Forwarder) Failed(server netip.AddrPort) bool {
	s := &f.failures
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.down[server] || slices.Contains(s.withheld, server) || time.Since(s.recovered[server]) <= failureMemory
}
