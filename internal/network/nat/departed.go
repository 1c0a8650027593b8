package nat

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// purgeDelay is how long an address has to be gone before its flows are forgotten. Servers may still answer through this machine before.
const purgeDelay = 2 * time.Second

// watchAddresses calls gone whenever this machine loses an address, and came when it gets one, until it is told to end.
func watchAddresses(removed func(), added func(netip.Addr)) (stop func()) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR})
	if err != nil {
		return func() {} // flows are forgotten at the next start then
	}
	local, _ := localAddrs()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			messages, err := conn.Receive()
			if errors.Is(err, unix.ENOBUFS) { // some are lost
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
				case m.Header.Type == unix.RTM_NEWADDR && !local[addr]: // others are renewed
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

// parseIfAddr returns the address in a message about one.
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

// onAddressAdded notes that this machine has got an address.
func (f *Forwarder) onAddressAdded(addr netip.Addr) {
	f.mu.Lock()
	f.newAddrs[addr] = time.Now()
	f.mu.Unlock()
	f.signal()
}

// purgeIfDue forgets flows to addresses that have come, and to those that have left some time ago. It returns when it is due again.
func (f *Forwarder) purgeIfDue(now time.Time, added map[netip.Addr]time.Time) (wait time.Duration) {
	wait = checkInterval
	removed := !f.purgeAt.IsZero() && !now.Before(f.purgeAt)
	if removed {
		f.purgeAt = time.Time{}
	} else if !f.purgeAt.IsZero() {
		wait = f.purgeAt.Sub(now)
	}
	if removed || len(added) > 0 {
		if err := f.purgeMovedFlows(removed, added); err != nil {
			f.logError(fmt.Errorf("cannot forget flows to addresses of other machines: %w", err))
		}
	}
	return wait
}

// purgeMovedFlows deletes flows to addresses that another machine has now, and can continue there, and to those that have just come back from there. The
// kernel would take the packets of such a flow for forged ones, because it has missed those in between.
func (f *Forwarder) purgeMovedFlows(removed bool, added map[netip.Addr]time.Time) error {
	local, err := localAddrs()
	if err != nil {
		return err
	}
	f.adoptMarks()
	var moved []tuple
	err = eachFlow(func(fl *flow) {
		at, readded := added[fl.local.Addr()]
		if fl.mark&keepClientFlag != 0 && f.marks.has(fl.mark) && (readded && !f.flows.startedAfter(fl, at) || removed && !local[fl.local.Addr()]) {
			moved = append(moved, fl.tuple())
		}
	})
	if err != nil {
		return err
	}
	if len(moved) > 0 {
		f.pins.moved(moved, time.Now())
		_ = f.pinTable.load(f.pins) // before the flows go, because the address may be back; runPins reports errors
	}
	return deleteFlows(moved)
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
