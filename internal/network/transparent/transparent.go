// Package transparent checks whether this host lets weir connect to servers from client addresses and get the replies.
package transparent

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/mdlayher/netlink"
	rtnetlink "github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Problem is a property of this host that prevents transparent proxying, and the command or setting that fixes it.
type Problem struct{ Text, Fix string }

var (
	noCapability = Problem{"this process may not use the addresses of clients (keepClientAddress)",
		"add CAP_NET_RAW to AmbientCapabilities and CapabilityBoundingSet, by systemctl edit weir"}
	noLocalRoute = Problem{"responses to clients are not delivered to weir (keepClientAddress): no rule with a mark " +
		"leads to a local default route",
		"ip rule add fwmark 1 lookup 100 && ip route add local default dev lo table 100"}
	noMarkRule = Problem{"no rule of nftables marks the responses to clients (keepClientAddress)",
		"socket transparent 1 meta mark set 1, in a chain at the hook prerouting"}
	srcValidMark = Problem{"the kernel drops the responses to clients (keepClientAddress), because the reverse path " +
		"check also uses their mark",
		"sysctl -w net.ipv4.conf.all.src_valid_mark=0"}
)

// Check returns the host's problems. Anything that this process may not inspect is assumed to be correct.
func Check() (all []Problem) {
	add := func(missing bool, problem Problem) {
		if missing {
			all = append(all, problem)
		}
	}
	add(!canBindTransparent(), noCapability)
	add(!hasLocalRoute(unix.AF_INET) && !hasLocalRoute(unix.AF_INET6), noLocalRoute)
	add(!hasSocketRule(), noMarkRule)
	text, _ := os.ReadFile("/proc/sys/net/ipv4/conf/all/src_valid_mark")
	add(strings.TrimSpace(string(text)) == "1", srcValidMark)
	return all
}

// canBindTransparent reports whether the process may bind sockets to non-local addresses.
func canBindTransparent() bool {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return true
	}
	defer unix.Close(fd)
	return !errors.Is(unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT, 1), unix.EPERM)
}

// hasLocalRoute reports whether a fwmark rule leads to a local default route.
func hasLocalRoute(family int) bool {
	rules, err := rtnetlink.RuleList(family)
	if err != nil {
		return true
	}
	return slices.ContainsFunc(rules, func(r rtnetlink.Rule) bool {
		if r.Mark == 0 {
			return false
		}
		routes, err := rtnetlink.RouteListFiltered(family, &rtnetlink.Route{Table: r.Table, Type: unix.RTN_LOCAL},
			rtnetlink.RT_FILTER_TABLE|rtnetlink.RT_FILTER_TYPE)
		return err != nil || slices.ContainsFunc(routes, func(r rtnetlink.Route) bool {
			if r.Dst == nil {
				return true
			}
			ones, _ := r.Dst.Mask.Size()
			return ones == 0
		})
	})
}

// hasSocketRule reports whether an nftables rule, including any written by iptables, uses a socket match.
func hasSocketRule() bool {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return true
	}
	defer conn.Close()
	rules, err := conn.Execute(netlink.Message{
		Header: netlink.Header{
			Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETRULE, Flags: netlink.Request | netlink.Dump,
		},
		Data: make([]byte, 4), // all families
	})
	hasSocket := func(m netlink.Message) bool { return bytes.Contains(m.Data, []byte("socket\x00")) }
	return err != nil || slices.ContainsFunc(rules, hasSocket)
}
