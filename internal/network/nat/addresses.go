package nat

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// purgeDelay is how long flows outlive the removal of their address, because servers may still reply through this host.
const purgeDelay = 2 * time.Second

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
		if kind == unix.IFA_LOCAL || kind == unix.IFA_ADDRESS && !addr.IsValid() {
			addr, _ = netip.AddrFromSlice(value)
		}
	}
	return addr
}

func (f *Forwarder) onAddressAdded(addr netip.Addr) {
	f.mu.Lock()
	f.newAddrs[addr] = time.Now()
	f.mu.Unlock()
	f.signal()
}

// purgeIfDue purges flows to addresses just added, or removed purgeDelay ago. It returns the time until the next call.
func (f *Forwarder) purgeIfDue(now time.Time, added map[netip.Addr]time.Time) (wait time.Duration) {
	wait = checkInterval
	removed := !f.purgeAt.IsZero() && !now.Before(f.purgeAt)
	if removed {
		f.purgeAt = time.Time{}
	} else if !f.purgeAt.IsZero() {
		wait = f.purgeAt.Sub(now)
	}
	if !removed && len(added) == 0 {
		return wait
	}
	maps.Copy(f.unpurged, added)
	if err := f.purgeMovedFlows(removed, f.unpurged); err != nil {
		f.logError(fmt.Errorf("cannot forget flows to addresses of other machines: %w", err))
		if f.purgeAt.IsZero() {
			f.purgeAt = now.Add(retryDelay)
		}
		return f.purgeAt.Sub(now)
	}
	clear(f.unpurged)
	return wait
}

// purgeMovedFlows deletes flows to addresses that have moved to another host, where the flows can continue, or have
// just moved back. Conntrack has missed the packets in between, so it would consider further ones invalid.
func (f *Forwarder) purgeMovedFlows(removed bool, added map[netip.Addr]time.Time) error {
	local, err := f.kernel.localAddrs()
	if err != nil {
		return err
	}
	f.adoptMarks()
	isStale := func(fl *flow) bool {
		at, readded := added[fl.local.Addr()]
		return readded && !f.flows.startedAfter(fl, at) || removed && !local[fl.local.Addr()]
	}
	var candidates []flow
	now := time.Now()
	err = f.kernel.eachFlow(func(fl *flow) {
		if fl.mark&keepClientFlag != 0 && f.marks.has(fl.mark) && isStale(fl) {
			f.pins.observe(fl, false, now) // a flow without events may not have its pin yet
			candidates = append(candidates, *fl)
		}
	})
	if err != nil {
		return err
	}
	// A flow whose creation event is unread looks stale. If that event were read after the purge, it would also make the
	// pin local again, and the deletion event would then end the pin on all nodes.
	f.reader.catchUp()
	var moved []tuple
	for i := range candidates {
		if fl := &candidates[i]; isStale(fl) {
			moved = append(moved, fl.tuple())
			f.reportMoved(fl)
		}
	}
	if len(moved) > 0 {
		f.pins.moved(moved, time.Now())
		_ = f.kernel.loadPins(f.pins) // first, because the address may be back; runPins logs errors
	}
	return f.kernel.deleteFlows(moved)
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
	for _, a := range s.Addrs {
		set[a] = true
	}
	return set
}

// has reports whether a local address is in the set, directly or through a wildcard.
func (a addrSet) has(local netip.AddrPort) bool {
	all := netip.IPv6Unspecified()
	if local.Addr().Is4() {
		all = netip.IPv4Unspecified()
	}
	return a[local] || a[netip.AddrPortFrom(all, local.Port())] || a[netip.AddrPortFrom(netip.Addr{}, local.Port())]
}

// endFlowsToOldAddrs deletes UDP flows to addresses that their services no longer have, which active clients would keep
// alive forever. The first load checks all services, because the addresses of a previous process are unknown.
func (f *Forwarder) endFlowsToOldAddrs(services []Service) error {
	changed := make(map[string]addrSet)
	for _, s := range services {
		if s.Network != "udp" || s.Direct || len(s.Addrs) == 0 {
			continue
		}
		addrs := addrSetOf(s)
		if f.loaded == nil || slices.ContainsFunc(f.loaded, func(b Service) bool {
			return b.Name == s.Name && slices.ContainsFunc(b.Addrs, func(a netip.AddrPort) bool { return !addrs[a] })
		}) {
			changed[encode(s.Name)] = addrs
		}
	}
	if len(changed) == 0 {
		return nil
	}
	var stale []tuple
	err := f.kernel.eachFlow(func(fl *flow) {
		addrs, ok := changed[f.marks.servers[fl.mark&numberMask].service]
		if ok && fl.protocol == unix.IPPROTO_UDP && !addrs.has(fl.local) {
			f.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stale = append(stale, fl.tuple())
		}
	})
	if err != nil {
		return err
	}
	return f.kernel.deleteFlows(stale)
}
