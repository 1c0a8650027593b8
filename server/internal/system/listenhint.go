package system

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// ExplainListenError adds a hint to an error from listening on one of addrs. network is tcp or udp. The search for the
// owner of a port is slow, so first close the sockets that are no longer needed.
func ExplainListenError(err error, network string, addrs ...netip.AddrPort) error {
	privileged := func(a netip.AddrPort) bool { return a.Port() > 0 && a.Port() < 1024 }
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		if users := make(portUsers).of(network, addrs); len(users) > 0 {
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

// portUsers caches the listening processes by network and port, as far as /proc reveals them.
type portUsers map[string]map[uint16][]string

// of returns the processes that listen on the port of one of the addresses.
func (p portUsers) of(network string, addrs []netip.AddrPort) (users []string) {
	if p[network] == nil {
		p[network] = readPortUsers(network)
	}
	for _, a := range addrs {
		users = append(users, p[network][a.Port()]...)
	}
	slices.Sort(users)
	return slices.Compact(users)
}

func readPortUsers(network string) map[uint16][]string {
	users, ports := make(map[uint16][]string), boundSockets(network)
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, file := range files {
		target, _ := os.Readlink(file)
		port, bound := ports[target]
		if !bound {
			continue
		}
		pid := strings.Split(file, "/")[2]
		name, _ := os.ReadFile("/proc/" + pid + "/comm")
		users[port] = append(users[port], fmt.Sprintf("%s (PID %s)", strings.TrimSpace(string(name)), pid))
	}
	return users
}

// boundSockets returns the ports of a network's unconnected sockets, by their link targets in /proc/PID/fd.
func boundSockets(network string) map[string]uint16 {
	ports := make(map[string]uint16)
	for _, table := range []string{network, network + "6"} {
		text, _ := os.ReadFile("/proc/net/" + table) // a missing table has no sockets
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) < 10 || !strings.HasSuffix(fields[2], ":0000") {
				continue
			}
			_, digits, _ := strings.Cut(fields[1], ":")
			if port, err := strconv.ParseUint(digits, 16, 16); err == nil {
				ports["socket:["+fields[9]+"]"] = uint16(port)
			}
		}
	}
	return ports
}
