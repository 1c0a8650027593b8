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

// departedAfter is how long an address has to be gone before its flows are forgotten. Servers may still answer through this machine before.
const departedAfter = 2 * time.Second

// watchAddresses calls gone whenever this machine loses an address, and came when it gets one, until it is told to end.
func watchAddresses(gone func(), came func(netip.Addr)) (end func()) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR})
	if err != nil {
		return func() {} // flows are forgotten at the next start then
	}
	here, _ := localAddrs()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			messages, err := conn.Receive()
			if errors.Is(err, unix.ENOBUFS) { // some are lost
				gone()
				continue
			}
			if err != nil {
				return
			}
			for _, m := range messages {
				addr := addrOf(m.Data)
				switch {
				case m.Header.Type == unix.RTM_DELADDR:
					delete(here, addr)
					gone()
				case m.Header.Type == unix.RTM_NEWADDR && !here[addr]: // others are renewed
					here[addr] = true
					came(addr)
				}
			}
		}
	}()
	return func() {
		_ = conn.Close() // ends Receive in any case
		<-ended
	}
}

// addrOf returns the address in a message about one.
func addrOf(b []byte) (addr netip.Addr) {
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

// addressCame notes that this machine has got an address.
func (f *Forwarder) addressCame(addr netip.Addr) {
	f.mu.Lock()
	f.arrived[addr] = time.Now()
	f.mu.Unlock()
	f.signal()
}

// forgetDue forgets flows to addresses that have come, and to those that have left some time ago. It returns when it is due again.
func (f *Forwarder) forgetDue(now time.Time, arrived map[netip.Addr]time.Time) (pause time.Duration) {
	pause = checkEvery
	gone := !f.forget.IsZero() && !now.Before(f.forget)
	if gone {
		f.forget = time.Time{}
	} else if !f.forget.IsZero() {
		pause = f.forget.Sub(now)
	}
	if gone || len(arrived) > 0 {
		if err := f.forgetAway(gone, arrived); err != nil {
			f.report(fmt.Errorf("cannot forget flows to addresses of other machines: %w", err))
		}
	}
	return pause
}

// forgetAway deletes flows to addresses that another machine has now, and can continue there, and to those that have just come back from there. The
// kernel would take the packets of such a flow for forged ones, because it has missed those in between.
func (f *Forwarder) forgetAway(gone bool, arrived map[netip.Addr]time.Time) error {
	here, err := localAddrs()
	if err != nil {
		return err
	}
	f.adopt()
	var away []endpoints
	err = eachFlow(func(each *flow) {
		at, back := arrived[each.local.Addr()]
		if each.mark&keepsFlag != 0 && f.marks.has(each.mark) && (back && !f.books.begunAfter(each, at) || gone && !here[each.local.Addr()]) {
			away = append(away, each.endpoints())
		}
	})
	if err != nil {
		return err
	}
	if len(away) > 0 {
		f.pins.moved(away, time.Now())
		_ = f.pinTable.load(f.pins) // before the flows go, because the address may be back; runPins reports errors
	}
	return deleteFlows(away)
}

func localAddrs() (map[netip.Addr]bool, error) {
	all, err := net.InterfaceAddrs()
	here := make(map[netip.Addr]bool, len(all))
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			here[p.Addr().Unmap()] = true
		}
	}
	return here, err
}
