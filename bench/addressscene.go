package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

const (
	sceneVirtual = "192.0.2.10" // as in the README
	sceneHosts   = "127.0.0.1 localhost\n192.0.2.1 client\n192.0.2.21 lb1\n192.0.2.22 lb2\n192.0.2.31 db1\n192.0.2.32 db2\n"

	// urgently runs balancers and fault injection ahead of the other trials' set-up and databases.
	urgently = "nice -n -10 "

	// settledFor is how long one node must have the address before a fault, so that the other node takes part too.
	settledFor = 2500 * time.Millisecond
	// readyLimit is how long a scene may take to serve.
	readyLimit = time.Minute
)

// addressScene is a client, two nodes and two database servers on a bridge. This process is in the bridge's namespace.
type addressScene struct {
	trial
	hosts            []*sceneHost
	client           *sceneHost
	nodes            []*sceneHost
	owner, standby   *sceneHost // the nodes, by their roles before the fault
	primary, replica *sceneHost
}

// sceneHost is a network namespace. Its port of the bridge has the same name.
type sceneHost struct {
	Name, Addr string
	Dir        string // working directory of its programs

	holder   *tool    // keeps the namespace alive
	via      []string // command that enters the namespace
	logs     string   // directory
	starts   int      // numbers the logs
	programs map[string]*proc.Process
}

func (h *sceneHost) String() string { return h.Name }

// startHosts creates the hosts of sceneHosts, and of more lines in that format.
func (s *addressScene) startHosts(more string) error {
	dir := filepath.Join(s.Dir, "scene")
	if err := mountScene(dir, sceneHosts+more); err != nil {
		return err
	}
	for _, line := range []string{"ip link add br0 type bridge", "ip link set br0 up"} {
		if err := runLine(context.Background(), "", strings.Fields(line)...); err != nil {
			return err
		}
	}
	for line := range strings.Lines(sceneHosts + more) {
		addr, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "localhost" {
			continue
		}
		if err := s.addHost(filepath.Join(dir, name), name, addr); err != nil {
			return err
		}
	}
	s.client = s.hosts[0]
	s.nodes = s.hosts[1:3]
	s.primary = s.hosts[3]
	s.replica = s.hosts[4]
	return nil
}

// start creates the scene, and waits until it serves.
func (s *addressScene) start() error {
	if err := s.startHosts(""); err != nil {
		return err
	}
	if err := s.startDatabases(); err != nil {
		return err
	}
	for _, n := range s.nodes {
		if err := s.startNode(n); err != nil {
			return err
		}
	}
	return s.settle()
}

// mountScene gives the trial a private directory, its own hosts file, and a /proc with its own process IDs.
func mountScene(dir, names string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := syscall.Mount("scene", dir, "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	hosts := filepath.Join(dir, "hosts")
	if err := os.WriteFile(hosts, []byte(names), 0o644); err != nil {
		return err
	}
	if err := syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount /etc/hosts: %w", err)
	}
	return os.NewSyscallError("mount /proc", syscall.Mount("proc", "/proc", "proc", 0, ""))
}

func (s *addressScene) addHost(dir, name, addr string) error {
	h := &sceneHost{Name: name, Addr: addr, Dir: dir, logs: s.Logs, programs: map[string]*proc.Process{}}
	s.hosts = append(s.hosts, h)
	err := os.Mkdir(dir, 0o755)
	if err == nil {
		h.holder, h.via, err = addToBridge(context.Background(), dir, name, addr)
	}
	return err
}

// shell returns the arguments that run a shell command on the host, with the host's name and a clean environment.
func (h *sceneHost) shell(command string) []string {
	return slices.Concat(h.via, []string{
		"unshare", "--uts", "env", "-i", "-C", h.Dir, "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + h.Dir, "STATE_DIRECTORY=" + h.Dir,
		"PGUSER=" + checkUser, "PGPASSWORD=" + checkPassword,
		"sh", "-c", "echo " + h.Name + " >/proc/sys/kernel/hostname && exec " + command,
	})
}

func (h *sceneHost) run(command string) error {
	return runLine(context.Background(), "", h.shell(command)...)
}

// start starts a program in the background.
func (h *sceneHost) start(name, command string) (err error) {
	h.starts++
	line := h.shell(command)
	log := filepath.Join(h.logs, fmt.Sprintf("%s.%d.%s.log", h.Name, h.starts, name))
	h.programs[name], err = proc.Start(proc.Command{Path: line[0], Args: line[1:], CPU: proc.Anywhere, Log: log})
	return err
}

// signal sends a signal to all processes of the host.
func (h *sceneHost) signal(sig syscall.Signal) error {
	for _, p := range h.programs {
		if err := syscall.Kill(p.PID, sig); err != nil { // first, so that a stopped program starts no further process
			return fmt.Errorf("signal a program of %s: %w", h, err)
		}
		members, err := proc.Members(p.PID)
		if err != nil {
			return err
		}
		for _, pid := range members {
			_ = syscall.Kill(pid, sig) // may have exited
		}
	}
	return nil
}

// dial connects from the host. The connection sends no keepalives, so that an idle session is silent.
func (h *sceneHost) dial(address string, timeout time.Duration) (conn net.Conn, err error) {
	err = inNamespace(h.via, func() (err error) {
		dialer := net.Dialer{Timeout: timeout, KeepAlive: -1}
		conn, err = dialer.Dial("tcp", address)
		return err
	})
	return conn, err
}

// owners returns the nodes that have the virtual IP on their network interface.
func (s *addressScene) owners() (owners []*sceneHost) {
	for _, n := range s.nodes {
		var addrs []net.Addr
		err := inNamespace(n.via, func() error {
			link, err := net.InterfaceByName("eth0")
			if err == nil {
				addrs, err = link.Addrs()
			}
			return err
		})
		isVirtual := func(a net.Addr) bool { return strings.HasPrefix(a.String(), sceneVirtual+"/") }
		if err == nil && slices.ContainsFunc(addrs, isVirtual) {
			owners = append(owners, n)
		}
	}
	return owners
}

// settle waits until both nodes are ready, and one of them has had the address for a while.
func (s *addressScene) settle() error {
	for _, n := range s.nodes {
		if err := s.awaitReady(n); err != nil {
			return err
		}
	}
	var since time.Time
	return eventually("the tier does not serve", func() error {
		owners := s.owners()
		if len(owners) != 1 {
			s.owner = nil
			return fmt.Errorf("%d nodes have the address", len(owners))
		}
		if owners[0] != s.owner {
			s.owner = owners[0]
			s.standby = s.nodes[1-slices.Index(s.nodes, s.owner)]
			since = time.Now()
		}
		if time.Since(since) < settledFor {
			return errors.New("the address keeps moving")
		}
		if s.Series.Failures > 0 { // it has no PostgreSQL
			return nil
		}
		return reachPrimary(s.client, sceneVirtual)
	})
}

// eventually polls until f succeeds.
func eventually(failure string, f func() error) error {
	deadline := time.Now().Add(readyLimit)
	for {
		err := f()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s after %v: %w", failure, readyLimit, err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// logTails returns the ends of all logs.
func (s *addressScene) logTails() string {
	var b strings.Builder
	paths, _ := filepath.Glob(filepath.Join(s.Logs, "*.log")) // fails only for a malformed pattern
	for _, path := range paths {
		fmt.Fprintf(&b, "%s:\n%s\n", filepath.Base(path), proc.Tail(path, 800))
	}
	return b.String()
}
