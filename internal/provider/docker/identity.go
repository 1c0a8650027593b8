package docker

import (
	"io/fs"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
)

// identity holds the clues by which this process recognizes its own container. None is reliable alone: the host name is
// configurable, cgroup v2 hides the cgroup path, and users can mount their own files over the daemon's.
type identity struct {
	ids      []string // possible container IDs, the most reliable first
	hostname string
	addrs    []netip.Addr // own IP addresses; empty if ids is known to contain the right ID
	machine  netip.Addr   // host.docker.internal in /etc/hosts, if any
}

func processIdentity() *identity {
	// Any clue may be unavailable.
	hostname, _ := os.Hostname()
	interfaces, _ := net.InterfaceAddrs()
	var addrs []netip.Addr
	for _, a := range interfaces {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, prefix.Addr())
		}
	}
	return readIdentity(os.DirFS("/"), hostname, addrs)
}

var containerID = regexp.MustCompile(`\b[0-9a-f]{64}\b`)

// readIdentity collects the clues below root. addrs are the addresses of the network interfaces.
func readIdentity(root fs.FS, hostname string, addrs []netip.Addr) *identity {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, name) // a missing file is a missing clue
		return string(text)
	}
	id := &identity{hostname: hostname, ids: containerID.FindAllString(read("proc/self/cgroup"), -1)}

	// Docker and Podman mount these files from the container's own directory. Other mounts may name other containers.
	sources := mountSources(read("proc/self/mountinfo"))
	for _, file := range []string{"/run/.containerenv", "/etc/hostname", "/etc/hosts", "/etc/resolv.conf"} {
		id.ids = append(id.ids, containerID.FindAllString(sources[file], -1)...)
	}

	hosts := parseHosts(read("etc/hosts"))
	if machine := slices.Concat(hosts["host.docker.internal"], hosts["host.containers.internal"]); len(machine) > 0 {
		id.machine = machine[max(0, slices.IndexFunc(machine, netip.Addr.Is4))]
	}
	// Private addresses repeat across machines, so they are used only if the ID is unknown.
	if !containerID.MatchString(sources["/etc/hosts"]) {
		loopback := func(a netip.Addr) bool { return a == localhost || a == netip.IPv6Loopback() }
		id.addrs = slices.DeleteFunc(slices.Concat(addrs, hosts[hostname]), loopback)
	}
	return id
}

// mountSources maps each mount point in the text of /proc/self/mountinfo to the mounted path within its file system.
func mountSources(mountinfo string) map[string]string {
	sources := make(map[string]string)
	for line := range strings.Lines(mountinfo) {
		if fields := strings.Fields(line); len(fields) > 4 {
			sources[fields[4]] = fields[3]
		}
	}
	return sources
}

// parseHosts maps each name in the text of /etc/hosts to its addresses.
func parseHosts(text string) map[string][]netip.Addr {
	hosts := make(map[string][]netip.Addr)
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		if addr, err := netip.ParseAddr(fields[0]); err == nil {
			for _, name := range fields[1:] {
				hosts[name] = append(hosts[name], addr)
			}
		}
	}
	return hosts
}

// find returns the container that this process runs in, or nil.
func (id *identity) find(list []container) *container {
	for _, own := range id.ids {
		if i := slices.IndexFunc(list, func(c container) bool { return c.ID == own }); i >= 0 {
			return &list[i]
		}
	}
	for i := range list {
		if c := &list[i]; id.namedAfter(c.ID) || (c.hostname != "" && c.hostname == id.hostname && id.hasAddressOf(c)) {
			return c
		}
	}
	return nil
}

// is reports whether this process runs in the container with the given ID.
func (id *identity) is(container string) bool {
	return slices.Contains(id.ids, container) || id.namedAfter(container)
}

// namedAfter reports whether the host name is the default one of a container, which is the start of its ID.
func (id *identity) namedAfter(container string) bool {
	return len(id.hostname) >= 12 && strings.HasPrefix(container, id.hostname)
}

func (id *identity) hasAddressOf(c *container) bool {
	for _, n := range c.NetworkSettings.Networks {
		if slices.Contains(id.addrs, n.addr()) {
			return true
		}
	}
	return false
}
