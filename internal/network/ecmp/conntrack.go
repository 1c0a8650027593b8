package ecmp

import (
	"errors"
	"net/netip"
	"os"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
)

// Flow is a relayed UDP flow.
type Flow struct{ Client, Local netip.AddrPort }

// syncConntrack makes conntrack agree with this node before the node enters the ring. Conntrack may have been off until
// now, or may still have the UDP flows of a previous process, which have moved to other nodes.
func syncConntrack(addrs []netip.Addr, flows []Flow) error {
	announced := make(map[netip.Addr]bool)
	for _, addr := range addrs {
		announced[addr] = true
	}
	sockets, err := sweep.Sockets(sweep.Unfinished, func(ip netip.Addr) bool { return announced[ip] })
	if err != nil {
		return err
	}
	c, err := conntrack.Dial(nil)
	if err != nil {
		return err
	}
	defer c.Close()
	entries, err := c.Dump(nil)
	if err != nil {
		return err
	}
	for _, e := range entries {
		to := e.TupleOrig.IP.DestinationAddress
		if announced[to] && e.TupleOrig.Proto.Protocol == unix.IPPROTO_UDP && e.TupleReply.IP.SourceAddress == to {
			_ = c.Delete(e) // it may have expired
		}
	}
	var open []conntrack.Flow
	for _, s := range sockets {
		open = append(open, newEntry(unix.IPPROTO_TCP, s.Peer, s.Local))
	}
	for _, f := range flows {
		if announced[f.Local.Addr()] {
			open = append(open, newEntry(unix.IPPROTO_UDP, f.Client, f.Local))
		}
	}
	for _, e := range open {
		if err := c.Create(e); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
	}
	return nil
}

func newEntry(protocol byte, client, local netip.AddrPort) conntrack.Flow {
	const (
		timeout     = 300    // seconds; the next packet sets the usual timeout
		established = 3      // TCP_CONNTRACK_ESTABLISHED
		liberal     = 0x0808 // IP_CT_TCP_FLAG_BE_LIBERAL as value and mask, because the windows are unknown
	)
	e := conntrack.NewFlow(protocol, 0, client.Addr(), local.Addr(), client.Port(), local.Port(), timeout, 0)
	if protocol == unix.IPPROTO_TCP {
		e.ProtoInfo.TCP = &conntrack.ProtoInfoTCP{State: established, OriginalFlags: liberal, ReplyFlags: liberal}
	}
	return e
}

// conntrackIsLoose returns the value of rules.loose.
func conntrackIsLoose() bool {
	text, _ := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_tcp_loose") // missing until conntrack is loaded
	return string(text) == "1\n"
}
