package system

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// checkPorts reports entrypoints whose port another program uses, or on which the service may not listen.
func checkPorts(cfg *config.Config, u unit) (all []HostFinding) {
	unprivileged := Sysctl("net.ipv4.ip_unprivileged_port_start")
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		l := cfg.EntryPoints[name].Listen()
		taken := slices.DeleteFunc(plan.ListenAddrs(l), func(a netip.AddrPort) bool { return !inUse(l.Network, a) })
		if len(taken) > 0 {
			if others := slices.DeleteFunc(portUsers(l.Network, taken), listensForWeir); len(others) > 0 {
				all = append(all, HostFinding{
					fmt.Sprintf("the port of the entrypoint %s is in use by %s", name, strings.Join(others, " and ")),
					conflictAdvice(l.Network, taken),
				})
			}
		} else if u != nil && l.First > 0 && int(l.First) < unprivileged && !u.grants("cap_net_bind_service") {
			all = append(all, HostFinding{
				fmt.Sprintf("the weir service may not listen on port %d of the entrypoint %s", l.First, name),
				"add CAP_NET_BIND_SERVICE to the unit's AmbientCapabilities and CapabilityBoundingSet",
			})
		}
	}
	return all
}

// conflictAdvice says what to do about addresses that another program uses.
func conflictAdvice(network string, addrs []netip.AddrPort) string {
	if blockedByStub(network, addrs) {
		return stubAdvice
	}
	return "stop that program, or change the address"
}

const stubAdvice = "to keep systemd-resolved on 127.0.0.53, listen on one of this host's other addresses"

// blockedByStub reports whether one of addrs is a wildcard that overlaps with the stub listener of systemd-resolved.
func blockedByStub(network string, addrs []netip.AddrPort) bool {
	wildcard := func(a netip.AddrPort) bool {
		return a.Port() == 53 && (!a.Addr().IsValid() || a.Addr().IsUnspecified())
	}
	return slices.ContainsFunc(addrs, wildcard) && inUse(network, netip.MustParseAddrPort("127.0.0.53:53")) &&
		!inUse(network, netip.MustParseAddrPort("127.0.0.1:53"))
}

// listensForWeir reports whether a result of portUsers is weir, or systemd with socket activation.
func listensForWeir(user string) bool {
	return strings.HasPrefix(user, "weir") || user == "systemd (PID 1)"
}

// inUse reports whether another socket prevents binding to an address. It does not listen.
func inUse(network string, a netip.AddrPort) bool {
	kind := syscall.SOCK_STREAM
	if network == "udp" {
		kind = syscall.SOCK_DGRAM
	}
	family := syscall.AF_INET6
	var addr syscall.Sockaddr = &syscall.SockaddrInet6{Port: int(a.Port()), Addr: a.Addr().As16()}
	if a.Addr().Is4() {
		family = syscall.AF_INET
		addr = &syscall.SockaddrInet4{Port: int(a.Port()), Addr: a.Addr().As4()}
	}
	fd, err := syscall.Socket(family, kind|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	if network == "tcp" {
		_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // ignore closed connections
	}
	return errors.Is(syscall.Bind(fd, addr), syscall.EADDRINUSE)
}
