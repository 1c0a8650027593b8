package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"

	"github.com/weirlb/weir/internal/backoff"
)

// The scene runs in a child process with its own user, PID and network namespaces, so that it needs no privileges and
// leaves nothing behind. The child has the clients, the server and a bridge. Each node has another network namespace.
const (
	// childVariable marks the child. Its value is the directory of the stage.
	childVariable = "WEIR_DEMO_DIRECTORY"
	// exitNoNamespaces is the child's exit code if the host restricts its namespaces, as AppArmor can.
	exitNoNamespaces = 77

	bridgeIP   = "192.0.2.1"
	virtualIP  = "192.0.2.10"
	nodePrefix = "192.0.2.1" // followed by the node's number
)

var errNoNamespaces = errors.New("this host does not allow unprivileged network namespaces")

func runVIPScene(ctx context.Context, o Options) error {
	if dir := os.Getenv(childVariable); dir != "" && os.Getpid() == 1 {
		return moveVIP(ctx, &stage{o.Out, os.Stderr, dir})
	}
	return withStage(o.Out, func(s *stage) error {
		fmt.Fprintf(s.out, "Three weir processes share the virtual IP %s, in front of a sample database.\n", virtualIP)
		s.printHeader()
		return playVIP(ctx, s)
	})
}

// playVIP runs the child, which prints one step.
func playVIP(ctx context.Context, s *stage) error {
	cmd := s.weir(ctx, "demo", "--scene", "vip")
	cmd.Stdout = s.out
	cmd.Env = append(cmd.Env, childVariable+"="+s.dir)
	cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET
	cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
	cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%w: %w", errNoNamespaces, err)
	}
	err := cmd.Wait()
	if cmd.ProcessState.ExitCode() == exitNoNamespaces {
		return errNoNamespaces
	}
	return err
}

// moveVIP is the child. The kernel kills the nodes when it exits.
func moveVIP(ctx context.Context, s *stage) error {
	bridge := &netlink.Bridge{LinkAttrs: linkNamed("bridge")}
	bridge.HardwareAddr = net.HardwareAddr{2, 0, 0, 0, 0, 1} // otherwise it changes with the ports
	if err := addLink(bridge, bridgeIP); err != nil {
		fmt.Fprintln(s.log, "cannot create a bridge:", err)
		os.Exit(exitNoNamespaces)
	}
	servers := newBackends()
	defer servers.close()
	servers.addr = bridgeIP + ":6379"
	nodeOf := func(conn net.Conn) string {
		return "lb-" + strings.TrimPrefix(conn.RemoteAddr().(*net.TCPAddr).IP.String(), nodePrefix)
	}
	if _, err := new(sampleDatabase).serve(servers, nodeOf); err != nil {
		return err
	}
	cables := make(map[string]netlink.Link)
	for i := range tierNodes {
		name := fmt.Sprint("lb-", i+1)
		cmd := s.node(ctx, "vip-"+name, "proxy", "--from", "redis://:6379", "--to", bridgeIP, "--vip", virtualIP,
			"--join", nodePrefix+"1,"+nodePrefix+"2", "--key-file", clusterKeyFile, "--node", name)
		var err error
		if cables[name], err = startOnBridge(cmd, bridge, name, fmt.Sprint(nodePrefix, i+1)); err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}
	}
	write := func(ctx context.Context) (string, error) { return writeToDatabase(ctx, virtualIP+":6379") }
	var owner string
	findOwner := func(ctx context.Context) (err error) {
		owner, err = write(ctx)
		return err
	}
	if err := await(ctx, "the virtual IP", findOwner); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, recoveryTime); err != nil { // the nodes look for witnesses
		return err
	}
	unplug := func() error {
		if err := findOwner(ctx); err != nil {
			return err
		}
		return netlink.LinkSetDown(cables[owner])
	}
	return s.play(ctx, step{"The owner of a virtual IP is unplugged", write, unplug})
}

// startOnBridge starts a command in a new network namespace, and returns the bridge's port for it.
func startOnBridge(cmd *exec.Cmd, bridge netlink.Link, name, ip string) (netlink.Link, error) {
	outside, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer outside.Close()
	start := func() error {
		runtime.LockOSThread() // the thread ends with its goroutine
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			return err
		}
		cable := &netlink.Veth{LinkAttrs: linkNamed("eth0"), PeerName: name, PeerNamespace: netlink.NsFd(outside.Fd())}
		if err := addLink(cable, ip); err != nil {
			return err
		}
		cmd.SysProcAttr.Pdeathsig = 0
		return cmd.Start()
	}
	started := make(chan error)
	go func() { started <- start() }()
	if err := <-started; err != nil {
		return nil, err
	}
	port := &netlink.Device{LinkAttrs: linkNamed(name)}
	return port, errors.Join(netlink.LinkSetMaster(port, bridge), netlink.LinkSetUp(port))
}

func linkNamed(name string) netlink.LinkAttrs {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = name
	return attrs
}

// addLink gives the calling thread's namespace an interface with an address, and enables the loopback interface.
func addLink(link netlink.Link, ip string) error {
	if err := netlink.LinkAdd(link); err != nil {
		return err
	}
	addr := &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(ip), Mask: net.CIDRMask(24, 32)}}
	loopback := &netlink.Device{LinkAttrs: linkNamed("lo")}
	return errors.Join(netlink.AddrAdd(link, addr), netlink.LinkSetUp(link), netlink.LinkSetUp(loopback))
}
