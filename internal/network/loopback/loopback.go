// Package loopback makes addresses local by adding them to the loopback interface.
//
// A local route would not be enough: kernel forwarding and package sweep end the connections of an address that no
// interface has.
package loopback

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/weirlb/weir/internal/network/sweep"
)

const (
	index = 1
	// lifetime, in seconds, marks the addresses that weir has added, also for its next process. It is 60 years.
	lifetime = 60 * 365 * 24 * 3600
	// linger is how long an address stays after its last use, because routers may still send clients to it.
	linger = 5 * time.Second
)

// Addresses keeps addresses local. The zero value is ready. It is not safe for concurrent use.
type Addresses struct {
	wanted map[netip.Addr]time.Time // when each address was last passed to Set
}

// Set adds the addresses that are not local, and returns for each address nil or why it is still not local. It removes
// the addresses that it has added earlier once they have no connections. Call it regularly.
func (a *Addresses) Set(all []netip.Addr, now time.Time) map[netip.Addr]error {
	if a.wanted == nil {
		a.wanted = make(map[netip.Addr]time.Time)
	}
	faults := make(map[netip.Addr]error, len(all))
	for _, ip := range all {
		a.wanted[ip] = now
		faults[ip] = nil
		if !IsLocal(ip) {
			faults[ip] = add(ip)
		}
	}
	unused := maps.Clone(a.wanted)
	maps.DeleteFunc(unused, func(_ netip.Addr, last time.Time) bool { return now.Sub(last) < linger })
	if len(unused) == 0 {
		return faults
	}
	isUnused := func(ip netip.Addr) bool { return !unused[ip].IsZero() }
	sockets, _ := sweep.Sockets(sweep.Unfinished, isUnused) // an error must not keep the address forever
	translated, _ := sweep.Translated(isUnused)             // fails without conntrack
	for _, s := range slices.Concat(sockets, translated) {
		delete(unused, s.Local.Addr())
	}
	if remove(isUnused) == nil {
		maps.DeleteFunc(a.wanted, func(ip netip.Addr, _ time.Time) bool { return isUnused(ip) })
	}
	return faults
}

// Remove removes the addresses of Set that this process or an earlier one has added.
func (a *Addresses) Remove() error {
	return remove(func(ip netip.Addr) bool { return !a.wanted[ip].IsZero() })
}

// IsLocal reports whether the kernel delivers packets for an address to this host.
func IsLocal(ip netip.Addr) bool {
	routes, _ := netlink.RouteGet(ip.AsSlice()) // fails if there is no route
	return len(routes) > 0 && routes[0].Type == syscall.RTN_LOCAL
}

// add adds an address that the kernel does not choose as the source of other connections.
func add(ip netip.Addr) error {
	lo := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index, Name: "lo"}}
	addr := &netlink.Addr{
		IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())},
		Flags: syscall.IFA_F_NODAD, Scope: syscall.RT_SCOPE_HOST, ValidLft: lifetime, PreferedLft: 0,
	}
	err := netlink.AddrAdd(lo, addr)
	if errors.Is(err, syscall.EEXIST) && !becomesLocal(ip) { // its route was deleted
		err = errors.Join(netlink.AddrDel(lo, addr), netlink.AddrAdd(lo, addr))
	}
	switch {
	case errors.Is(err, syscall.EPERM):
		return fmt.Errorf("this host lacks the address, and weir needs CAP_NET_ADMIN to add it; grant that, or run "+
			`"ip address add %s dev lo"`, ip)
	case err != nil && !errors.Is(err, syscall.EEXIST):
		return fmt.Errorf("this host lacks the address, and adding it to lo has failed: %w", err)
	case !becomesLocal(ip):
		return errors.New(`the address is on lo, but has no local route; check "ip link show lo" and "ip rule"`)
	}
	return nil
}

// becomesLocal waits a moment, because the kernel adds the route of an IPv6 address in the background.
func becomesLocal(ip netip.Addr) bool {
	for range 20 {
		if IsLocal(ip) {
			return true
		}
		time.Sleep(5 * time.Millisecond)
	}
	return false
}

// remove removes the matching addresses that have the mark of add.
func remove(match func(netip.Addr) bool) error {
	lo := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index, Name: "lo"}}
	all, err := netlink.AddrList(lo, netlink.FAMILY_ALL)
	for _, addr := range all {
		ip, _ := netip.AddrFromSlice(addr.IP)
		marked := addr.ValidLft > lifetime/2 && uint32(addr.ValidLft) != math.MaxUint32
		if marked && match(ip.Unmap()) {
			err = errors.Join(err, netlink.AddrDel(lo, &netlink.Addr{IPNet: addr.IPNet}))
		}
	}
	return err
}

// Watch calls changed when this host gains or loses an address, until done is closed. It can miss changes.
func Watch(done <-chan struct{}, changed func(netip.Addr)) {
	updates := make(chan netlink.AddrUpdate)
	if netlink.AddrSubscribe(updates, done) != nil {
		return
	}
	for update := range updates {
		ip, _ := netip.AddrFromSlice(update.LinkAddress.IP)
		changed(ip.Unmap())
	}
}
