package nat

import (
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// sourceCheckInterval is how often the forwarder looks whether routes name other addresses.
const sourceCheckInterval = time.Minute

// sources has the address of this machine that each server of IPv4 is to see, an invalid one if that is the one that masquerading chooses.
type sources map[netip.Addr]netip.Addr

// updateSources looks up what is not known, and everything after a while. It reports whether that has changed something.
func (f *Forwarder) updateSources(all []Service, now time.Time) (changed bool) {
	before := f.sources
	if now.Sub(f.sourcesChecked) >= sourceCheckInterval {
		f.sources, f.sourcesChecked = make(sources), now
	}
	var unknown []netip.Addr
	for addr := range serverAddrs(families[0], all, usesSNAT) {
		if _, known := f.sources[addr]; !known {
			unknown = append(unknown, addr)
		}
	}
	if len(unknown) == 0 {
		return false
	}
	for addr, source := range routedSources(unknown) {
		f.sources[addr] = source
		if was, known := before[addr]; known && was != source {
			changed = true
		}
	}
	return changed
}

func usesSNAT(s Service) bool { return !s.KeepClient && !s.Direct }

// routedSources asks the kernel for the address that connections of this machine itself have: a route may name it. Masquerading ignores that.
func routedSources(servers []netip.Addr) sources {
	found := make(sources, len(servers))
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return found
	}
	defer h.Close()
	addrs, err := h.AddrList(nil, netlink.FAMILY_V4)
	if err != nil {
		return found
	}
	for _, server := range servers {
		found[server] = netip.Addr{}
		routes, err := h.RouteGet(server.AsSlice())
		if err != nil || len(routes) == 0 {
			continue
		}
		next := server
		if gateway, ok := netip.AddrFromSlice(routes[0].Gw); ok {
			next = gateway.Unmap()
		}
		source, ok := netip.AddrFromSlice(routes[0].Src)
		if source = source.Unmap(); ok && source != server && source != masqueradeAddr(addrs, routes[0].LinkIndex, next) {
			found[server] = source
		}
	}
	return found
}

// masqueradeAddr returns the address that masquerading chooses for packets to a host on a link: the first one in the same network, or else the first.
func masqueradeAddr(addrs []netlink.Addr, link int, next netip.Addr) (first netip.Addr) {
	for _, a := range addrs {
		addr, ok := netip.AddrFromSlice(a.IP)
		if !ok || a.LinkIndex != link || a.Flags&unix.IFA_F_SECONDARY != 0 || a.Scope != unix.RT_SCOPE_UNIVERSE {
			continue
		}
		if a.Contains(next.AsSlice()) {
			return addr.Unmap()
		}
		if !first.IsValid() {
			first = addr.Unmap()
		}
	}
	return first
}

// masquerade gives flows an address of this machine as their source, so that answers come back here.
func (b *batch) masquerade(postrouting *nftables.Chain, services []Service) error {
	f := families[0]
	var elements []nftables.SetElement
	for addr := range serverAddrs(f, services, usesSNAT) {
		if source := b.sources[addr]; source.IsValid() {
			elements = append(elements, nftables.SetElement{Key: addr.AsSlice(), Val: source.AsSlice()})
		}
	}
	if len(elements) > 0 {
		set := &nftables.Set{Table: b.table, Name: "sources_" + f.name, IsMap: true, KeyType: f.addr, DataType: f.addr}
		if err := b.addSet(set, elements); err != nil {
			return err
		}
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: postrouting, Exprs: slices.Concat(f.match(), hasMark(markOwner), []expr.Any{
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.dest, Len: f.addrBytes},
			&expr.Lookup{SourceRegister: reg0, DestRegister: reg0, IsDestRegSet: true, SetName: set.Name, SetID: set.ID},
			&expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(f.protocol), RegAddrMin: reg0, FullyRandom: true},
		})})
	}
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: postrouting, Exprs: append(hasMark(markOwner), &expr.Masq{FullyRandom: true})})
	return nil
}
