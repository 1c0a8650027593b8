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

// firstFreePort is the first port that needs no privilege by default.
const firstFreePort = 1024

// ExplainListenError adds to the error of listening on one of some addresses how to mend it. network is tcp or udp. Call it when all sockets are
// closed that were opened in vain, because it takes a while.
func ExplainListenError(err error, network string, addrs ...netip.AddrPort) error {
	hint := ""
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		if users := portUsers(network, addrs); len(users) > 0 {
			hint = "by " + strings.Join(users, " and ")
		}
	case errors.Is(err, syscall.EACCES) && slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return a.Port() > 0 && a.Port() < firstFreePort }):
		hint = "ports below 1024 need root, or CAP_NET_BIND_SERVICE: AmbientCapabilities=CAP_NET_BIND_SERVICE in a systemd unit, " +
			"or setcap cap_net_bind_service=+ep on the program"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		hint = "no interface of this host has the address; if it moves between hosts, add it to cluster.addresses, or set the sysctl net.ipv4.ip_nonlocal_bind=1"
	}
	if err == nil || hint == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, hint)
}

// portUsers returns the programs that listen on the port of one of the addresses, as far as the kernel tells.
func portUsers(network string, addrs []netip.AddrPort) []string {
	sockets := make(map[string]bool) // as /proc/PID/fd names them
	for _, table := range []string{network, network + "6"} {
		text, err := os.ReadFile("/proc/net/" + table)
		if err != nil {
			continue
		}
		for _, inode := range boundSockets(string(text), addrs) {
			sockets["socket:["+inode+"]"] = true
		}
	}
	var users []string
	if len(sockets) == 0 {
		return nil
	}
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, file := range files {
		target, err := os.Readlink(file)
		if err != nil || !sockets[target] {
			continue
		}
		pid := strings.Split(file, "/")[2]
		name, _ := os.ReadFile("/proc/" + pid + "/comm")
		user := fmt.Sprintf("%s (PID %s)", strings.TrimSpace(string(name)), pid)
		if !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	return users
}

// boundSockets returns the inodes of the unconnected sockets in a table of /proc/net that have the port of one of the addresses.
func boundSockets(table string, addrs []netip.AddrPort) []string {
	var found []string
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 10 {
			continue
		}
		_, local, _ := strings.Cut(fields[1], ":")
		_, remote, _ := strings.Cut(fields[2], ":")
		port, err := strconv.ParseUint(local, 16, 16)
		if err != nil || remote != "0000" {
			continue
		}
		if slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return uint64(a.Port()) == port }) {
			found = append(found, fields[9])
		}
	}
	return found
}
