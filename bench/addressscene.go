package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// The network of the nodes. Server and client are behind its bridge, too.
const (
	sceneNetwork = "10.98.0."
	sceneServer  = sceneNetwork + "100" // on the loopback interface of the bridge's namespace
	sceneBridge  = sceneNetwork + "102"
	sceneClient  = sceneNetwork + "101"
	sceneVirtual = sceneNetwork + "200"

	lookAtAddresses = 20 * time.Millisecond
	// settledFor is how long one node has to have the address before the next event: nodes that have returned need that to take part.
	settledFor = 2500 * time.Millisecond
	// takeOverLimit is how long clients may wait for another node.
	takeOverLimit = 10 * time.Second
)

// sceneServerPort is where the nodes find the server.
var sceneServerPort = net.JoinHostPort(sceneServer, strconv.Itoa(serverPort))

// addressScene is a network with nodes, in namespaces. This process is in the one of the bridge.
type addressScene struct {
	ctx     context.Context
	keeper  addressKeeper
	options addressesOptions
	holders []*tool  // keep the namespaces alive
	client  []string // command that enters its namespace
	watched sync.WaitGroup
	end     context.CancelFunc

	Dir, Virtual, Server string // for templates
	Port                 int
	Nodes                []*addressNode
}

// addressNode is a node of it.
type addressNode struct {
	Scene      *addressScene
	Name, Addr string
	Priority   int

	port     string   // of the bridge
	via      []string // command that enters its namespace
	programs []*proc.Process
	has      atomic.Bool // the virtual address, as last seen
}

// Next returns the name of another node.
func (n *addressNode) Next() string {
	return n.Scene.Nodes[(slices.Index(n.Scene.Nodes, n)+1)%len(n.Scene.Nodes)].Name
}

func newAddressScene(ctx context.Context, dir string, o addressesOptions, k addressKeeper, nodes int) (*addressScene, error) {
	ctx, end := context.WithCancel(ctx)
	s := &addressScene{
		ctx: ctx, end: end, keeper: k, options: o, Dir: dir, Virtual: sceneVirtual, Port: forwardingPort, Server: sceneServerPort,
	}
	if err := s.begin(nodes); err != nil {
		s.close()
		return nil, fmt.Errorf("%w\n%s", err, s.logs())
	}
	return s, nil
}

func (s *addressScene) begin(nodes int) error {
	for _, line := range []string{
		"ip link add br0 address 02:00:00:00:00:01 type bridge", // by default, it has that of a port, and changes it with the ports
		"ip link set br0 up", "ip link add br1 type bridge", "ip link set br1 up", "ip address add " + sceneBridge + "/24 dev br0",
	} {
		if err := s.run(strings.Fields(line)...); err != nil {
			return err
		}
	}
	var err error
	if s.client, err = s.host("client", sceneClient); err != nil {
		return err
	}
	if err := s.run(slices.Concat(s.client, []string{"sysctl", "-q", "-w", "net.ipv4.ip_local_port_range=1024 65000"})...); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(s.Dir, "key"), []byte("YmVuY2gta2V5LW9mLTMyLWJ5dGVzLWV4YWN0bHktLi4="), 0o600); err != nil {
		return err
	}
	for i := range nodes {
		n := &addressNode{Scene: s, Name: fmt.Sprintf("lb%d", i+1), Addr: sceneNetwork + strconv.Itoa(i+1), Priority: 100 + i, port: fmt.Sprintf("lb%d", i+1)}
		if n.via, err = s.host(n.port, n.Addr); err != nil {
			return err
		}
		s.Nodes = append(s.Nodes, n)
		if err := s.watch(n); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		n.programs = make([]*proc.Process, len(s.keeper.programs))
		for i := range s.keeper.programs {
			if err := n.start(i); err != nil {
				return err
			}
		}
	}
	_, err = s.settle()
	return err
}

// host adds a host to the bridge and returns the command that enters its namespace.
func (s *addressScene) host(port, addr string) ([]string, error) {
	holder, via, err := addToBridge(s.ctx, s.Dir, port, addr)
	if holder != nil {
		s.holders = append(s.holders, holder)
	}
	return via, err
}

func (s *addressScene) run(line ...string) error { return runLine(s.ctx, "", line...) }

// watch follows whether a node has the virtual address. On the loopback interface it is for old connections.
func (s *addressScene) watch(n *addressNode) error {
	began := make(chan error, 2)
	s.watched.Go(func() {
		began <- inNamespace(n.via, func() error {
			began <- nil
			for ; s.ctx.Err() == nil; time.Sleep(lookAtAddresses) {
				var addrs []net.Addr
				if i, err := net.InterfaceByName("eth0"); err == nil {
					addrs, _ = i.Addrs()
				}
				n.has.Store(slices.ContainsFunc(addrs, func(a net.Addr) bool {
					p, err := netip.ParsePrefix(a.String())
					return err == nil && p.Addr().String() == s.Virtual
				}))
			}
			return nil
		})
	})
	return <-began
}

// start starts a program of a node.
func (n *addressNode) start(i int) error {
	program := n.Scene.keeper.programs[i]
	for ending, text := range program.files {
		filled, err := fillTemplate(text, n)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(n.Scene.Dir, n.Name+ending), []byte(filled), 0o600); err != nil {
			return err
		}
	}
	line := append(slices.Clone(n.via), n.Scene.options.Programs[program.name])
	for _, a := range program.args {
		filled, err := fillTemplate(a, n)
		if err != nil {
			return err
		}
		line = append(line, filled)
	}
	var err error
	n.programs[i], err = proc.Start(proc.Command{Path: line[0], Args: line[1:], CPU: proc.Anywhere, Log: filepath.Join(n.Scene.Dir, n.Name+"."+program.name+".log")})
	return err
}

// owners returns the nodes that have the address.
func (s *addressScene) owners() (all []*addressNode) {
	for _, n := range s.Nodes {
		if n.has.Load() {
			all = append(all, n)
		}
	}
	return all
}

// settle waits until one node has the address for a while, and clients reach it.
func (s *addressScene) settle() (*addressNode, error) {
	var owner *addressNode
	since := time.Now()
	for end := time.Now().Add(startLimit); time.Now().Before(end); time.Sleep(lookAtAddresses) {
		now := s.owners()
		if len(now) != 1 || now[0] != owner {
			owner, since = nil, time.Now()
			if len(now) == 1 {
				owner = now[0]
			}
		}
		if time.Since(since) < settledFor {
			continue
		}
		err := inNamespace(s.client, func() error { return addressClient{Target: s.target(), Timeout: time.Second}.request() })
		if err == nil {
			return owner, nil
		}
	}
	return nil, fmt.Errorf("not one node has the address and answers, but %d have it", len(s.owners()))
}

func (s *addressScene) target() string { return net.JoinHostPort(s.Virtual, strconv.Itoa(s.Port)) }

// suffer lets something happen to the owner of the address while a client works.
func (s *addressScene) suffer(f addressFault) (o addressOutage, err error) {
	owner, err := s.settle()
	if err != nil {
		return o, err
	}
	c := addressClient{Target: s.target(), Interval: s.options.Interval, Timeout: 300 * time.Millisecond}
	if f.planned {
		c.Timeout = 5 * time.Second // a connection may be slow, but not lost
	}
	requests, err := s.during(c, func() error {
		time.Sleep(200 * time.Millisecond)
		if err := f.begin(s, owner); err != nil {
			return err
		}
		if f.moves {
			for end := time.Now().Add(takeOverLimit); time.Now().Before(end); time.Sleep(lookAtAddresses) {
				if now := s.owners(); slices.ContainsFunc(now, func(n *addressNode) bool { return n != owner }) {
					break
				}
			}
		}
		time.Sleep(f.lasts)
		if err := f.end(s, owner); err != nil {
			return err
		}
		healed := time.Now()
		for time.Since(healed) < 1500*time.Millisecond {
			time.Sleep(lookAtAddresses)
			if len(s.owners()) > 1 {
				o.twice = time.Since(healed)
			}
		}
		return nil
	})
	twice := o.twice
	o = outageOf(requests)
	o.twice = twice
	return o, err
}

// during runs f while a client makes requests, and returns those in the order of their begin.
func (s *addressScene) during(c addressClient, f func() error) ([]addressRequest, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	spec, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(s.ctx, s.client[0], append(s.client[1:], self, askTool, string(spec))...)
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	var out, said strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	err = f()
	_ = input.Close()
	if ended := cmd.Wait(); ended != nil {
		return nil, errors.Join(err, fmt.Errorf("the client: %w: %s", ended, said.String()))
	}
	var all []addressRequest
	if err := errors.Join(err, json.Unmarshal([]byte(out.String()), &all)); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b addressRequest) int { return a.At.Compare(b.At) })
	return all, nil
}

// logs returns the ends of all logs.
func (s *addressScene) logs() string {
	var b strings.Builder
	for _, n := range s.Nodes {
		for _, p := range s.keeper.programs {
			fmt.Fprintf(&b, "%s, %s:\n%s\n", n.Name, p.name, proc.Tail(filepath.Join(s.Dir, n.Name+"."+p.name+".log"), 1500))
		}
	}
	return b.String()
}

func (s *addressScene) close() {
	for _, n := range s.Nodes {
		for _, p := range n.programs {
			if p != nil {
				p.Kill()
			}
		}
	}
	s.end()
	s.watched.Wait()
	for _, h := range s.holders {
		h.stop()
	}
	s.holders = nil
	for _, bridge := range []string{"br0", "br1"} {
		_ = runLine(context.Background(), "", "ip", "link", "delete", bridge) // may not exist
	}
}
