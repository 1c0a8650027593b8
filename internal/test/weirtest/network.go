package weirtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// Network is a bridge in a network namespace, with hosts that are namespaces with one address each. It needs root, and is
// removed after the test.
type Network struct {
	t      testing.TB
	name   string
	prefix netip.Prefix
	hosts  int
	ports  int
}

// Host is a network namespace on a Network.
type Host struct {
	Name string     // name of the namespace, as in "ip netns"
	Addr netip.Addr // address of eth0
	Port string     // the bridge port that eth0 is connected to

	t testing.TB
}

// NewNetwork creates an empty network with the addresses 10.99.0.0/24. Networks are isolated, so all use the same.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("network namespaces need root")
	}
	n := &Network{
		t: t, name: fmt.Sprintf("weirtest-%08x", rand.Uint32()),
		prefix: netip.MustParsePrefix("10.99.0.0/24"),
	}
	n.namespace(n.name)
	n.ip(n.name, "link", "add", "br0", "type", "bridge")
	n.ip(n.name, "link", "set", "br0", "up")
	return n
}

// Host adds a host with the next address, starting with 10.99.0.1.
func (n *Network) Host() *Host {
	n.t.Helper()
	n.hosts++
	addr := n.prefix.Addr()
	for range n.hosts {
		addr = addr.Next()
	}
	h := &Host{Name: fmt.Sprintf("%s-%d", n.name, n.hosts), Addr: addr, t: n.t}
	n.namespace(h.Name)
	h.Port = n.Connect(h, "eth0")
	n.ip(h.Name, "addr", "add", fmt.Sprintf("%s/%d", addr, n.prefix.Bits()), "dev", "eth0")
	return h
}

// Connect gives a host, which may belong to another network, an interface without an address. It returns the bridge port.
func (n *Network) Connect(h *Host, device string) (port string) {
	n.t.Helper()
	n.ports++
	port = fmt.Sprintf("port%d", n.ports)
	n.ip(n.name, "link", "add", port, "master", "br0", "up", "type", "veth", "peer", "name", device, "netns", h.Name)
	n.ip(h.Name, "link", "set", device, "up")
	return port
}

// SetPort enables or disables a bridge port. The host's interface keeps its addresses and loses its carrier, as if its cable were pulled.
func (n *Network) SetPort(port string, up bool) {
	n.t.Helper()
	state := "down"
	if up {
		state = "up"
	}
	n.ip(n.name, "link", "set", port, state)
}

// Filter puts a rule of nft(8) for all frames between hosts in the place of the last one; empty = none.
func (n *Network) Filter(rule string) {
	n.t.Helper()
	table := "table bridge test { chain forward { type filter hook forward priority 0;\n" + rule + "\n}\n}"
	Run(n.t, "nsenter", entering(n.name), Tool(n.t, "nft"), "add table bridge test; delete table bridge test; "+table)
}

func (n *Network) namespace(name string) {
	n.t.Helper()
	Run(n.t, "ip", "netns", "add", name)
	n.t.Cleanup(func() { Run(n.t, "ip", "netns", "del", name) })
	n.ip(name, "link", "set", "lo", "up")
}

// ip runs ip(8) in a namespace.
func (n *Network) ip(namespace string, args ...string) {
	n.t.Helper()
	Run(n.t, "nsenter", append([]string{entering(namespace), Tool(n.t, "ip")}, args...)...)
}

// entering returns nsenter's argument for a namespace. "ip -n" and "ip netns exec" are not used, because they remount /,
// which fails if / is not a mount point, as in a chroot.
func entering(namespace string) string { return "--net=" + namespaceFile(namespace) }

// namespaceFile returns the path of a namespace created by "ip netns add".
func namespaceFile(namespace string) string { return "/run/netns/" + namespace }

// SetLink enables or disables the host's network interface.
func (h *Host) SetLink(up bool) {
	h.t.Helper()
	state := "down"
	if up {
		state = "up"
	}
	Run(h.t, "nsenter", entering(h.Name), Tool(h.t, "ip"), "link", "set", "eth0", state)
}

// Sent returns how many packets the host has sent through eth0.
func (h *Host) Sent() (packets int) {
	h.t.Helper()
	var text []byte
	var err error
	h.Do(func() { text, err = os.ReadFile("/proc/thread-self/net/dev") })
	_, line, found := strings.Cut(string(text), "eth0:")
	fields := strings.Fields(line)
	if err != nil || !found || len(fields) < 10 {
		h.t.Fatalf("counters of eth0: %v in %s", err, text)
	}
	packets, err = strconv.Atoi(fields[9])
	if err != nil {
		h.t.Fatal(err)
	}
	return packets
}

// Command returns a command that runs on the host.
func (h *Host) Command(program string, args ...string) *exec.Cmd {
	h.t.Helper()
	path, args := h.command(Tool(h.t, program), args...)
	return exec.Command(path, args...)
}

// Do runs f on the host. Sockets opened by f itself stay on the host. Goroutines that f starts do not run there.
func (h *Host) Do(f func()) {
	h.t.Helper()
	if err := h.enter(f); err != nil {
		h.t.Fatal(err)
	}
}

// Dial connects from the host without failing the test. It does not resolve names.
func (h *Host) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var conn net.Conn
	var failed error
	err := h.enter(func() {
		var d net.Dialer
		conn, failed = d.DialContext(ctx, network, addr)
	})
	return conn, cmp.Or(err, failed)
}

// Start starts a server program on the host, in a directory of its own, and returns when ready returns true. env is added
// to the test's environment.
func (h *Host) Start(program string, args, env []string, ready func(*Process) bool) *Process {
	h.t.Helper()
	p := &Process{t: h.t}
	path, args := h.command(Tool(h.t, program), args...)
	p.prepare(spec{
		name: filepath.Base(program) + " on " + h.Name, path: path, args: args, env: env, dir: h.t.TempDir(),
		ready: func(context.Context) error {
			if !ready(p) {
				return errors.New("it does not serve yet")
			}
			return nil
		},
	})
	p.Start()
	return p
}

// command returns the command that runs a program on the host. nsenter replaces itself by the program, so signals reach the
// program.
func (h *Host) command(path string, args ...string) (string, []string) {
	h.t.Helper()
	return Tool(h.t, "nsenter"), append([]string{entering(h.Name), path}, args...)
}

// enter runs f on the host. It returns an error if the namespace cannot be entered.
func (h *Host) enter(f func()) error {
	done := make(chan error, 1)
	go func() {
		// Not unlocked, so that the runtime ends the thread instead of reusing it outside the namespace.
		runtime.LockOSThread()
		err := h.join()
		if err == nil {
			f()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		return fmt.Errorf("enter the namespace of %s: %w", h.Name, err)
	}
	return nil
}
