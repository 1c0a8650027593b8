package nat

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// watchAddresses reports changes of this host's addresses until stop is called.
func watchAddresses(removed func(), added func(netip.Addr)) (stop func()) {
	const groups = unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: groups})
	if err != nil {
		return func() {} // flows are then purged at the next start
	}
	local, _ := localAddrs()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			messages, err := conn.Receive()
			if errors.Is(err, unix.ENOBUFS) { // notifications were lost
				removed()
				continue
			}
			if err != nil {
				return
			}
			for _, m := range messages {
				addr := parseIfAddr(m.Data)
				switch {
				case m.Header.Type == unix.RTM_DELADDR:
					delete(local, addr)
					removed()
				case m.Header.Type == unix.RTM_NEWADDR && !local[addr]: // a known address is only renewed
					local[addr] = true
					added(addr)
				}
			}
		}
	}()
	return func() {
		_ = conn.Close() // ends Receive in any case
		<-done
	}
}

// parseIfAddr returns the address in an RTM_NEWADDR or RTM_DELADDR message.
func parseIfAddr(b []byte) (addr netip.Addr) {
	if len(b) < unix.SizeofIfAddrmsg {
		return addr
	}
	for kind, value := range attributes(b[unix.SizeofIfAddrmsg:]) {
		if kind == unix.IFA_LOCAL || (kind == unix.IFA_ADDRESS && !addr.IsValid()) {
			addr, _ = netip.AddrFromSlice(value)
		}
	}
	return addr
}

func (f *Forwarder) onAddressAdded(addr netip.Addr) {
	f.inbox.post(func(r *requests) {
		if r.newAddrs == nil {
			r.newAddrs = make(map[netip.Addr]time.Time)
		}
		r.newAddrs[addr] = time.Now()
	})
}

func localAddrs() (map[netip.Addr]bool, error) {
	all, err := net.InterfaceAddrs()
	local := make(map[netip.Addr]bool, len(all))
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			local[p.Addr().Unmap()] = true
		}
	}
	return local, err
}

type addrSet map[netip.AddrPort]bool

func addrSetOf(s Service) addrSet {
	set := make(addrSet, len(s.Addrs))
	for _, a := range s.ownAddrs() {
		set[a] = true
	}
	return set
}

// Matcher returns a function that reports whether some addresses, as in Service.Addrs, include a local address.
func Matcher(addrs []netip.AddrPort) func(local netip.AddrPort) bool {
	return addrSetOf(Service{Addrs: addrs}).has
}

// has reports whether a local address is in the set, directly or through a wildcard.
func (a addrSet) has(local netip.AddrPort) bool {
	keys := withWildcards(local)
	return a[keys[0]] || a[keys[1]] || a[keys[2]]
}

// withWildcards returns a local address and the wildcards that include it, the most specific first.
func withWildcards(local netip.AddrPort) [3]netip.AddrPort {
	all := netip.IPv6Unspecified()
	if local.Addr().Is4() {
		all = netip.IPv4Unspecified()
	}
	return [...]netip.AddrPort{local, netip.AddrPortFrom(all, local.Port()), netip.AddrPortFrom(netip.Addr{}, local.Port())}
}
