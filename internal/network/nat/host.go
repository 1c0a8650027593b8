package nat

import (
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
)

// hint says how to mend an error of the kernel, if that is known.
func hint(err error) string {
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
	lacksIPv4 = Lack{"the kernel forwards no packets of IPv4", "sysctl -w net.ipv4.ip_forward=1"}
	lacksIPv6 = Lack{"the kernel forwards no packets of IPv6", "sysctl -w net.ipv6.conf.all.forwarding=1"}
	lacksPort = Lack{"the kernel cannot send to another port than that of the client with direct server return", "use the same port, or keepPort"}
	lacksLink = Lack{"a server with direct server return is in no network of this machine", "connect both to the same one"}
	lacksAddr = Lack{"the kernel cannot forward to a loopback or link-local address of a server", "give the server another address"}
)

// Missing returns what this machine lacks to forward to some servers.
func Missing(servers []netip.AddrPort) (all []Lack) {
	six := func(a netip.AddrPort) bool { return a.Addr().Is6() }
	if slices.ContainsFunc(servers, six) && isOff("net/ipv6/conf/all/forwarding") {
		all = append(all, lacksIPv6)
	}
	if slices.ContainsFunc(servers, func(a netip.AddrPort) bool { return !six(a) }) && isOff("net/ipv4/ip_forward") {
		all = append(all, lacksIPv4)
	}
	if slices.ContainsFunc(servers, isNear) {
		all = append(all, lacksAddr)
	}
	return all
}

// MissingForFailover returns what this machine lacks to continue the TCP connections of other nodes.
func MissingForFailover(all []Service) []Lack {
	if slices.ContainsFunc(all, func(s Service) bool { return s.movable() && s.Network == "tcp" }) && isOff("net/netfilter/nf_conntrack_tcp_loose") {
		return []Lack{{"the kernel does not pick up open connections, so they end at a failover", "sysctl -w net.netfilter.nf_conntrack_tcp_loose=1"}}
	}
	return nil
}

// isNear reports whether an address is one that the kernel cannot forward to. The link-local ones of IPv4 are for any interface.
func isNear(a netip.AddrPort) bool {
	return a.Addr().IsLoopback() || a.Addr().Is6() && a.Addr().IsLinkLocalUnicast()
}

// isOff reports whether a setting of the kernel is 0.
func isOff(file string) bool {
	text, err := os.ReadFile("/proc/sys/" + file)
	return err == nil && strings.TrimSpace(string(text)) == "0"
}

// isOn reports whether a setting of the kernel is 1.
func isOn(file string) bool {
	text, err := os.ReadFile("/proc/sys/" + file)
	return err == nil && strings.TrimSpace(string(text)) == "1"
}

// possible returns the services without the servers that the kernel cannot forward to, and why it cannot. A service with some at such
// addresses has none, so that these get their share from the process.
func possible(all []Service) (some []Service, missing []Lack) {
	var servers []netip.AddrPort
	for _, s := range all {
		for _, t := range s.Targets {
			if !s.Direct { // this machine sends these datagrams itself
				servers = append(servers, t.Addr)
			}
		}
	}
	missing = Missing(servers)
	some = slices.Clone(all)
	for i, s := range some {
		if s.Direct {
			if lack := s.lacksDirect(); lack != (Lack{}) {
				some[i].Targets = nil
				if !slices.Contains(missing, lack) {
					missing = append(missing, lack)
				}
			}
			continue
		}
		if slices.ContainsFunc(s.Targets, func(t Target) bool { return isNear(t.Addr) }) {
			some[i].Targets = nil
			continue
		}
		if len(missing) > 0 {
			some[i].Targets = slices.DeleteFunc(slices.Clone(s.Targets), func(t Target) bool {
				return slices.Contains(missing, lacksIPv6) && t.Addr.Addr().Is6() || slices.Contains(missing, lacksIPv4) && t.Addr.Addr().Is4()
			})
		}
	}
	return some, missing
}
