package system

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// ExplainListenError adds a hint to an error from listening on one of addrs. network is tcp or udp. The search for the
// owner of a port is slow, so first close the sockets that are no longer needed.
func ExplainListenError(err error, network string, addrs ...netip.AddrPort) error {
	privileged := func(a netip.AddrPort) bool { return a.Port() > 0 && a.Port() < 1024 }
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		if users := portUsers(network, addrs); len(users) > 0 {
			err = fmt.Errorf("%w: by %s", err, strings.Join(users, " and "))
		}
		if blockedByStub(network, addrs) {
			return fmt.Errorf("%w; %s", err, stubAdvice)
		}
	case errors.Is(err, syscall.EACCES) && slices.ContainsFunc(addrs, privileged):
		return fmt.Errorf("%w: ports below 1024 need root, or CAP_NET_BIND_SERVICE: AmbientCapabilities="+
			"CAP_NET_BIND_SERVICE in a systemd unit, or setcap cap_net_bind_service=+ep on the program", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this host has the address; if it moves between hosts, "+
			"add it to cluster.addresses, or set the sysctl net.ipv4.ip_nonlocal_bind=1", err)
	}
	return err
}

// portUsers returns the processes that listen on the port of one of the addresses, as far as /proc reveals them.
func portUsers(network string, addrs []netip.AddrPort) (users []string) {
	sockets := slices.Concat(boundSockets(network, addrs), boundSockets(network+"6", addrs))
	if len(sockets) == 0 {
		return nil
	}
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); !slices.Contains(sockets, target) {
			continue
		}
		pid := strings.Split(file, "/")[2]
		name, _ := os.ReadFile("/proc/" + pid + "/comm")
		users = append(users, fmt.Sprintf("%s (PID %s)", strings.TrimSpace(string(name)), pid))
	}
	return slices.Compact(users) // the files of a process are adjacent
}

// boundSockets returns the unconnected sockets in a table of /proc/net that use the port of one of the addresses. They
// are named like the link targets in /proc/PID/fd.
func boundSockets(table string, addrs []netip.AddrPort) (found []string) {
	text, _ := os.ReadFile("/proc/net/" + table) // a missing table has no sockets
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 10 {
			continue
		}
		usesPort := func(a netip.AddrPort) bool { return strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", a.Port())) }
		if strings.HasSuffix(fields[2], ":0000") && slices.ContainsFunc(addrs, usesPort) {
			found = append(found, "socket:["+fields[9]+"]")
		}
	}
	return found
}
