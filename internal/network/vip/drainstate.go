package vip

import (
	"bytes"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/network/sweep"
)

// drainState is this host's part in serving the sessions that predate the last move of an IP address. The calls that
// change it do not overlap for one address.
type drainState struct {
	table     *nft.Table // nil if the address has no rules
	draining  bool       // this host serves the sessions, and another host answers for the address
	unchecked bool       // this host forwards packets, and sawForwarded has not been called yet
}

// drainOf returns the state of an address, and its interface or nil.
func (n *interfaces) drainOf(a Address) (drainState, *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.drains[a.IP], n.linkOf(a)
}

func (n *interfaces) setDrain(a Address, state drainState) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drains[a.IP] = state
	if state.table == nil {
		delete(n.drains, a.IP)
	}
}

// tableFor returns the table of an address, whether or not the kernel has it.
func (n *interfaces) tableFor(a Address) *nft.Table {
	if state, _ := n.drainOf(a); state.table != nil {
		return state.table
	}
	return n.rules.Table(nft.Options{
		Name: tableOf(a.IP), Backup: tableOf(a.IP), Bulk: true,
		Families: []nftables.TableFamily{nftables.TableFamilyNetdev, nftables.TableFamilyARP},
	})
}

func (n *interfaces) listRules() {
	n.tables = make(map[string]bool)
	_ = n.rules.Read(func(c *nftables.Conn) error { // a process that may not list tables has none
		all, err := c.ListTables()
		for _, t := range all {
			n.tables[t.Name] = true
		}
		return err
	})
	if n.tables[n.resets.Name()] {
		n.filtering.Store(true)
	}
}

func (n *interfaces) testRules(a Address) (err error) {
	for _, ip := range a.ips() {
		n.mu.Lock()
		_, tested := n.supported[ip.BitLen()]
		n.mu.Unlock()
		if tested || !a.canDrain() {
			continue
		}
		failure := n.dryRun(netip.PrefixFrom(ip, 0).Masked().Addr())
		n.mu.Lock()
		n.supported[ip.BitLen()] = failure == nil
		n.mu.Unlock()
		err = errors.Join(err, failure)
	}
	return explainEPERM(err)
}

// dryRun shows whether the kernel has all features of the rules.
func (n *interfaces) dryRun(ip netip.Addr) error {
	at := net.Interface{Index: loopbackIndex, Name: "lo", HardwareAddr: make(net.HardwareAddr, len(macAddr{}))}
	table := n.tableFor(Address{IP: ip})
	err := table.Load(func(c *nft.Contents) {
		r := rules{c, nft.FamilyOf(ip), ip, at}
		if c.Table.Family == nftables.TableFamilyNetdev {
			r.forward(forwarding{previous: macAddr{1}}, nil)
		} else {
			r.drain(forwarding{}, nil, netip.Addr{})
		}
	})
	return errors.Join(err, table.Remove())
}

func (n *interfaces) prepare(a Address) (err error) {
	n.warnIfUnrouted(a)
	for _, b := range a.group() {
		if n.tables[tableOf(b.IP)] {
			err = errors.Join(err, n.tableFor(b).Remove())
		}
	}
	return explainEPERM(err)
}

func (n *interfaces) resume(a Address) kernelState {
	if a.Unassigned && n.tables[tableOf(a.IP)] {
		n.setDrain(a, drainState{table: n.tableFor(a)})
		return stateForwarding
	}
	present, leased := n.has(a.IP)
	_, l := n.drainOf(a)
	if !present || !leased || l == nil {
		return stateNone
	}
	n.mu.Lock()
	answers := slices.ContainsFunc(n.present[a.IP], func(b netlink.Addr) bool {
		return b.LinkIndex == l.Index || b.LinkIndex != loopbackIndex
	})
	n.mu.Unlock()
	hasRules := false
	for _, b := range a.group() {
		if n.tables[tableOf(b.IP)] && a.canDrain() {
			n.setDrain(b, drainState{table: n.tableFor(b), draining: !answers})
			n.resumeAlias(b.IP)
			hasRules = true
		}
	}
	switch {
	case hasRules && answers:
		return stateForwarding
	case hasRules:
		return stateDraining
	case answers:
		return stateOwned
	}
	return stateNone
}

func (n *interfaces) mac(a Address) macAddr {
	n.mu.Lock()
	defer n.mu.Unlock()
	unsupported := func(ip netip.Addr) bool { return !n.supported[ip.BitLen()] }
	if l := n.linkOf(a); l != nil && a.canDrain() && !slices.ContainsFunc(a.ips(), unsupported) {
		return macOf(l.HardwareAddr)
	}
	return macAddr{}
}

func (n *interfaces) hasRules(a Address) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(a.ips(), func(ip netip.Addr) bool { return n.drains[ip].table != nil })
}

func (n *interfaces) forward(a Address, f forwarding) (err error) {
	_, first := n.drainOf(a)
	for _, b := range a.group() {
		_, l := n.drainOf(b)
		part := f.part(b.IP, l != nil && first != nil && l.Index == first.Index)
		if l == nil || part.empty() {
			err = errors.Join(err, n.removeRules(b))
			continue
		}
		part.remoteOnly = a.Unassigned
		own, failure := n.ownConnections(b.IP, n.translates(a), part)
		table := n.tableFor(b)
		n.setDrain(b, drainState{table: table, unchecked: true})
		err = errors.Join(err, failure, n.acceptLocal(), table.Load(func(c *nft.Contents) {
			rules{c, nft.FamilyOf(b.IP), b.IP, l.Interface}.forward(part, own)
		}))
	}
	return err
}

// translates reports whether an address may have connections without a socket on this host.
func (n *interfaces) translates(a Address) bool {
	return a.Translated || (n.sweeper != nil && n.sweeper.HasFormerFlows())
}

// ownConnections returns the TCP connections of this host that f would otherwise forward. An incomplete handshake
// does not count against a list: its client has repeated the SYN during a fault, and has reached the other node.
func (n *interfaces) ownConnections(ip netip.Addr, translated bool, f forwarding) (own []Flow, err error) {
	lister := &n.sockets
	if translated {
		lister = &n.translated
	}
	sockets, err := lister.At(ip)
	for _, s := range sockets {
		flow := Flow{s.Peer, s.Local}
		isListed := func(l *sessionList) bool { return containsFlow(l.tcp, flow) }
		listed := slices.ContainsFunc(f.lists, isListed)
		if (listed && !s.Opening) || (!listed && f.previous != macAddr{}) {
			own = append(own, flow)
		}
	}
	return own[:min(len(own), maxNewConns)], err
}

func (n *interfaces) removeRules(a Address) error {
	state, _ := n.drainOf(a)
	if state.table == nil {
		return nil
	}
	n.setDrain(a, drainState{})
	return state.table.Remove()
}

// drain moves the addresses to the loopback interface. That stops NDP replies for them, but not ARP replies.
func (n *interfaces) drain(a Address, owner forwarding, lease time.Duration) error {
	if a.Unassigned {
		return n.release(a)
	}
	_, first := n.drainOf(a)
	for _, b := range a.group() {
		before, l := n.drainOf(b)
		if l == nil || first == nil {
			return errNoInterface
		}
		part := owner.part(b.IP, l.Index == first.Index)
		var own []Flow
		if !part.empty() { // only clients on this host depend on these calls, so their errors do not end the drain
			own, _ = n.ownConnections(b.IP, n.translates(a), part)
			_ = n.acceptLocal()
		}
		table := n.tableFor(b)
		n.setDrain(b, drainState{table: table, draining: true})
		source := part.divertedSource(b.IP, l)
		fill := func(c *nft.Contents) { rules{c, nft.FamilyOf(b.IP), b.IP, l.Interface}.drain(part, own, source) }
		if err := table.Load(fill); err != nil {
			return err
		}
		if err := n.moveToLoopback(b, source, lease); err != nil {
			return err
		}
		if source.Is6() && !before.draining {
			activateAliasRoute(b.IP)
		}
	}
	return nil
}

func (n *interfaces) moveToLoopback(a Address, alias netip.Addr, lease time.Duration) error {
	n.changing.Lock()
	defer n.changing.Unlock()
	if err := n.assignWithAlias(a, alias, lease); err != nil {
		return err
	}
	return n.remove(a, func(index int) bool { return index != loopbackIndex })
}

func (n *interfaces) sessions(addrs []Address) (map[netip.Addr]*sessionList, error) {
	lists := make(map[netip.Addr]*sessionList)
	translated := make(map[netip.Addr]bool)
	for _, a := range addrs {
		for _, b := range a.group() {
			lists[b.IP] = &sessionList{ip: b.IP, mac: n.mac(b), opening: make(map[Flow]bool)}
			translated[b.IP] = n.translates(a)
		}
	}
	open, err := sweep.Sockets(sweep.Unfinished, func(ip netip.Addr) bool { return lists[ip] != nil })
	if err == nil && slices.Contains(slices.Collect(maps.Values(translated)), true) {
		var more []sweep.Socket
		more, err = sweep.Translated(func(ip netip.Addr) bool { return translated[ip] })
		open = append(open, more...)
	}
	for _, s := range open {
		l, flow := lists[s.Via], Flow{s.Peer, s.Local}
		l.tcp = append(l.tcp, flow)
		if s.Opening {
			l.opening[flow] = true
		}
	}
	return lists, err
}

func (n *interfaces) sawForwarded(a Address, other macAddr) (found bool, err error) {
	state, _ := n.drainOf(a)
	switch {
	case state.table == nil:
		return false, nil
	case state.unchecked: // the first packets can arrive before the former owner records any
		n.setDrain(a, drainState{table: state.table})
		return false, state.table.Edit(func(c *nftables.Conn, t *nftables.Table) error {
			c.FlushSet(&nftables.Set{Table: t, Name: targetsSet})
			return nil
		})
	}
	set := macSet(targetsSet)
	if state.draining {
		set = macSet(sendersSet)
	}
	set.Table = &nftables.Table{Name: state.table.Name(), Family: nftables.TableFamilyNetdev}
	err = n.rules.Read(func(c *nftables.Conn) error {
		all, err := c.GetSetElements(set)
		found = slices.ContainsFunc(all, func(e nftables.SetElement) bool { return bytes.HasPrefix(e.Key, other[:]) })
		return err
	})
	return found, err
}

func (n *interfaces) release(a Address) error {
	n.responder.stop(a.IP)
	n.changing.Lock()
	err := errors.Join(n.setAlias(a.IP, netip.Addr{}), n.remove(a, func(int) bool { return true }))
	n.changing.Unlock()
	return errors.Join(err, n.removeRules(a))
}
