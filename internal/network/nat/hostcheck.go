package nat

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// errorHint returns advice to append to a kernel error, or the empty string.
func errorHint(err error) string {
	switch {
	case errors.Is(err, syscall.EPERM):
		return "; weir needs the capability CAP_NET_ADMIN: in the systemd unit, add it to AmbientCapabilities and " +
			"CapabilityBoundingSet"
	case errors.Is(err, syscall.EOPNOTSUPP), errors.Is(err, syscall.EPROTONOSUPPORT), errors.Is(err, syscall.ENOENT):
		return "; the kernel needs nftables with NAT, and Linux 5.6 or later"
	}
	return ""
}

// Problem is a property of this host that prevents forwarding.
type Problem struct {
	Text string
	Fix  string // the command or setting that fixes it
}

var (
	noIPv4Forwarding = Problem{"IPv4 forwarding is disabled", "sysctl -w net.ipv4.ip_forward=1"}
	noIPv6Forwarding = Problem{"IPv6 forwarding is disabled", "sysctl -w net.ipv6.conf.all.forwarding=1"}
	dsrPortMismatch  = Problem{"the kernel cannot send to another port than that of the client with direct server " +
		"return", "use the same port, or keepPort"}
	dsrOffLink = Problem{"a server with direct server return is in no network of this machine",
		"connect both to the same one"}
	unroutableServer = Problem{"the kernel cannot forward to a loopback or link-local address of a server",
		"give the server another address"}
	noTCPPickup = Problem{"the kernel does not pick up open connections, so they end at a failover",
		"sysctl -w net.netfilter.nf_conntrack_tcp_loose=1"}
)

// CheckForwarding returns what prevents this host from forwarding to the servers.
func CheckForwarding(servers []netip.AddrPort) (all []Problem) {
	is4 := func(a netip.AddrPort) bool { return !a.Addr().Is6() }
	is6 := func(a netip.AddrPort) bool { return a.Addr().Is6() }
	if slices.ContainsFunc(servers, is6) && sysctlOff("net/ipv6/conf/all/forwarding") {
		all = append(all, noIPv6Forwarding)
	}
	if slices.ContainsFunc(servers, is4) && sysctlOff("net/ipv4/ip_forward") {
		all = append(all, noIPv4Forwarding)
	}
	if slices.ContainsFunc(servers, isUnroutable) {
		all = append(all, unroutableServer)
	}
	return all
}

// CheckFailover returns what prevents this host from taking over the TCP connections of other nodes.
func CheckFailover(all []Service) []Problem {
	tcpFailover := func(s Service) bool { return s.canFailOver() && s.Network == "tcp" }
	if slices.ContainsFunc(all, tcpFailover) && sysctlOff("net/netfilter/nf_conntrack_tcp_loose") {
		return []Problem{noTCPPickup}
	}
	return nil
}

// CheckEarlyDemux takes the servers that the relay reaches over TCP with the clients' addresses. The kernel drops a
// forwarded packet if its early socket lookup finds such a connection with the same ports, even in TIME-WAIT.
func CheckEarlyDemux(all []Service, relayed []netip.AddrPort) []Problem {
	for _, server := range relayed {
		forwards := func(s Service) bool { return s.KeepClient && s.Network == "tcp" && slices.Contains(s.Inactive, server) }
		if slices.ContainsFunc(all, forwards) && sysctlOn("net/ipv4/tcp_early_demux") {
			text := fmt.Sprintf("both the relay and the kernel connect to %v with keepClientAddress, so a forwarded "+
				"connection hangs if a relayed one has the same source port", server)
			return []Problem{{text, "sysctl -w net.ipv4.tcp_early_demux=0"}}
		}
	}
	return nil
}

// isUnroutable reports whether the kernel cannot forward to an address. It can forward to IPv4 link-local addresses.
func isUnroutable(a netip.AddrPort) bool {
	return a.Addr().IsLoopback() || (a.Addr().Is6() && a.Addr().IsLinkLocalUnicast())
}

func sysctlOff(name string) bool { return sysctl(name) == "0" }
func sysctlOn(name string) bool  { return sysctl(name) == "1" }

// sysctl returns the value of a kernel setting, or the empty string if it cannot be read.
func sysctl(name string) string {
	text, _ := os.ReadFile("/proc/sys/" + name)
	return strings.TrimSpace(string(text))
}

// forwardable returns the services without the targets that the kernel cannot reach, and the reasons. A service with an
// unroutable target loses all targets, so that the relay gives that target its share.
func forwardable(all []Service) (usable []Service, problems []Problem) {
	var servers []netip.AddrPort
	for _, s := range all {
		for _, t := range s.Targets {
			if !s.Direct { // direct server return does not use IP forwarding
				servers = append(servers, t.Addr)
			}
		}
	}
	problems = CheckForwarding(servers)
	usable = slices.Clone(all)
	for i, s := range usable {
		if s.Direct {
			if problem := s.dsrProblem(); problem != (Problem{}) {
				usable[i].Targets = nil
				if !slices.Contains(problems, problem) {
					problems = append(problems, problem)
				}
			}
			continue
		}
		if slices.ContainsFunc(s.Targets, func(t Target) bool { return isUnroutable(t.Addr) }) {
			usable[i].Targets = nil
			continue
		}
		if len(problems) > 0 {
			usable[i].Targets = slices.DeleteFunc(slices.Clone(s.Targets), func(t Target) bool {
				return (slices.Contains(problems, noIPv6Forwarding) && t.Addr.Addr().Is6()) ||
					(slices.Contains(problems, noIPv4Forwarding) && t.Addr.Addr().Is4())
			})
		}
	}
	return usable, problems
}

// sourceRule is a policy routing rule that selects a table by source address, as on hosts with several uplinks.
type sourceRule struct {
	from  netip.Prefix
	table int
}

// CheckSourceRouting reports entrypoint addresses whose routing rules would not apply to forwarded replies, which
// the kernel routes while they have the server's address. An invalid or unspecified address means all local addresses.
func CheckSourceRouting(entrypoints []netip.Addr) (all []Problem) {
	local, err := localAddrs()
	if err != nil {
		return nil
	}
	for _, r := range sourceRules() {
		for addr := range local {
			if r.from.Contains(addr) && slices.ContainsFunc(entrypoints, func(e netip.Addr) bool {
				return !e.IsValid() || e == addr || (e.IsUnspecified() && e.Is4() == addr.Is4())
			}) {
				all = append(all, Problem{
					fmt.Sprintf("replies to clients that connect to %v do not take the routing table %d, which a "+
						"rule names for this address", addr, r.table),
					fmt.Sprintf("forwarding: relay at the entrypoint, or ip rule add from SERVER lookup %d", r.table),
				})
			}
		}
	}
	slices.SortFunc(all, func(a, b Problem) int { return slices.Compare([]byte(a.Text), []byte(b.Text)) })
	return all
}

// sourceRules returns the rules that match only on the source.
func sourceRules() (all []sourceRule) {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil
	}
	defer h.Close()
	rules, err := h.RuleList(netlink.FAMILY_ALL)
	if err != nil {
		return nil
	}
	for _, r := range rules {
		standard := r.Table == unix.RT_TABLE_UNSPEC || r.Table == unix.RT_TABLE_MAIN || r.Table == unix.RT_TABLE_LOCAL
		if standard || r.Src == nil || r.Mark != 0 || r.IifName != "" {
			continue
		}
		if from, err := netip.ParsePrefix(r.Src.String()); err == nil {
			all = append(all, sourceRule{from, r.Table})
		}
	}
	return all
}
