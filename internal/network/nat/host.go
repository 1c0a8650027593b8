package nat

import (
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
)

// errorHint says how to mend an error of the kernel, if that is known.
func errorHint(err error) string {
	switch {
	case errors.Is(err, syscall.EPERM):
		return "; weir needs the capability CAP_NET_ADMIN: in the systemd unit, add it to AmbientCapabilities and CapabilityBoundingSet"
	case errors.Is(err, syscall.EOPNOTSUPP), errors.Is(err, syscall.EPROTONOSUPPORT), errors.Is(err, syscall.ENOENT):
		return "; the kernel needs nftables with NAT for the family inet, which Linux has from 5.2 on"
	}
	return ""
}

// Lack is something that this machine lacks.
type Lack struct {
	Text string
	Mend string // the command that changes it
}

var (
	noIPv4Forwarding = Lack{"the kernel forwards no packets of IPv4", "sysctl -w net.ipv4.ip_forward=1"}
	noIPv6Forwarding = Lack{"the kernel forwards no packets of IPv6", "sysctl -w net.ipv6.conf.all.forwarding=1"}
	dsrPortMismatch  = Lack{"the kernel cannot send to another port than that of the client with direct server return", "use the same port, or keepPort"}
	dsrOffLink       = Lack{"a server with direct server return is in no network of this machine", "connect both to the same one"}
	unroutableServer = Lack{"the kernel cannot forward to a loopback or link-local address of a server", "give the server another address"}
)

// Missing returns what this machine lacks to forward to some servers.
func Missing(servers []netip.AddrPort) (all []Lack) {
	six := func(a netip.AddrPort) bool { return a.Addr().Is6() }
	if slices.ContainsFunc(servers, six) && sysctlOff("net/ipv6/conf/all/forwarding") {
		all = append(all, noIPv6Forwarding)
	}
	if slices.ContainsFunc(servers, func(a netip.AddrPort) bool { return !six(a) }) && sysctlOff("net/ipv4/ip_forward") {
		all = append(all, noIPv4Forwarding)
	}
	if slices.ContainsFunc(servers, isUnroutable) {
		all = append(all, unroutableServer)
	}
	return all
}

// MissingForFailover returns what this machine lacks to continue the TCP connections of other nodes.
func MissingForFailover(all []Service) []Lack {
	if slices.ContainsFunc(all, func(s Service) bool { return s.canFailOver() && s.Network == "tcp" }) && sysctlOff("net/netfilter/nf_conntrack_tcp_loose") {
		return []Lack{{"the kernel does not pick up open connections, so they end at a failover", "sysctl -w net.netfilter.nf_conntrack_tcp_loose=1"}}
	}
	return nil
}

// isUnroutable reports whether an address is one that the kernel cannot forward to. The link-local ones of IPv4 are for any interface.
func isUnroutable(a netip.AddrPort) bool {
	return a.Addr().IsLoopback() || a.Addr().Is6() && a.Addr().IsLinkLocalUnicast()
}

// sysctlOff reports whether a setting of the kernel is 0.
func sysctlOff(file string) bool {
	text, err := os.ReadFile("/proc/sys/" + file)
	return err == nil && strings.TrimSpace(string(text)) == "0"
}

// sysctlOn reports whether a setting of the kernel is 1.
func sysctlOn(file string) bool {
	text, err := os.ReadFile("/proc/sys/" + file)
	return err == nil && strings.TrimSpace(string(text)) == "1"
}

// forwardable returns the services without the servers that the kernel cannot forward to, and why it cannot. A service with some at such
// addresses has none, so that these get their share from the process.
func forwardable(all []Service) (usable []Service, problems []Lack) {
	var servers []netip.AddrPort
	for _, s := range all {
		for _, t := range s.Targets {
			if !s.Direct { // this machine sends these datagrams itself
				servers = append(servers, t.Addr)
			}
		}
	}
	problems = Missing(servers)
	usable = slices.Clone(all)
	for i, s := range usable {
		if s.Direct {
			if problem := s.dsrProblem(); problem != (Lack{}) {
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
				return slices.Contains(problems, noIPv6Forwarding) && t.Addr.Addr().Is6() || slices.Contains(problems, noIPv4Forwarding) && t.Addr.Addr().Is4()
			})
		}
	}
	return usable, problems
}
