package main

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// testNetwork has the network addresses of a round.
type testNetwork struct {
	balancer string // host on which the balancer listens
	backend  string // host of the backend, as seen by the balancer
	// Commands that start a program in the namespace of the client and of the backend; empty = this namespace.
	client, server []string

	holders     []*tool    // processes that keep the namespaces alive
	deleteLinks [][]string // commands that delete the links
}

// loopback returns a testNetwork on loopback.
func loopback() *testNetwork { return &testNetwork{balancer: "127.0.0.1", backend: "127.0.0.1"} }

// vethNetwork creates two network namespaces, for the client and for the backend, each linked to the balancer's by a veth
// pair. Unlike loopback, veth forwards GSO batches unsplit. It requires privileges.
//
// The namespaces have no names: each exists as long as the process in it, which exits with this one. Deleting a namespace
// deletes its interfaces and their peers.
func vethNetwork(ctx context.Context, dir string) (*testNetwork, error) {
	g := &testNetwork{}
	links := linkAddrs(os.Getpid())
	g.balancer, g.backend = links[0].here.Addr().String(), links[1].there.Addr().String()
	for i, side := range []*[]string{&g.client, &g.server} {
		via, err := g.addLink(ctx, links[i], dir)
		if err != nil {
			g.close()
			return nil, err
		}
		*side = via
	}
	return g, nil
}

// link is a veth pair.
type link struct {
	name        string // interface on the balancer's side
	here, there netip.Prefix
}

// linkAddrs returns interface names and addresses that depend on the PID, so that two runs do not conflict. The addresses
// are from 198.18.0.0/15, which is reserved for benchmarks (RFC 2544, appendix C.2.2).
func linkAddrs(pid int) [2]link {
	const base, blocks, size = 198<<24 | 18<<16, 1 << 14, 8
	first := uint32(base) + uint32(pid%blocks)*size
	at := func(n uint32) netip.Prefix {
		a := first + n
		return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(a >> 24), byte(a >> 16), byte(a >> 8), byte(a)}), 30)
	}
	name := "weirb" + strconv.Itoa(pid)
	return [2]link{{name + "c", at(1), at(2)}, {name + "s", at(5), at(6)}}
}

// addLink creates a namespace and a link to it. It returns the command that starts a program in it.
func (g *testNetwork) addLink(ctx context.Context, l link, dir string) (via []string, err error) {
	ip, err := findProgram("ip")
	if err != nil {
		return nil, err
	}
	holder, via, err := newNamespace(dir)
	if err != nil {
		return nil, err
	}
	g.holders = append(g.holders, holder)
	pid := strconv.Itoa(holder.p.PID)
	inside := func(args ...string) []string { return slices.Concat(via, []string{ip}, args) }
	g.deleteLinks = append(g.deleteLinks, []string{ip, "link", "delete", l.name})
	for _, line := range [][]string{
		{ip, "link", "add", l.name, "type", "veth", "peer", "name", "eth0", "netns", pid},
		{ip, "address", "add", l.here.String(), "dev", l.name},
		{ip, "link", "set", l.name, "up"},
		inside("address", "add", l.there.String(), "dev", "eth0"),
		inside("link", "set", "eth0", "up"),
	} {
		said, err := exec.CommandContext(ctx, line[0], line[1:]...).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, bytes.TrimSpace(said))
		}
	}
	for _, line := range [][]string{
		{ip, "-oneline", "link", "show", "dev", l.name, "up"},
		inside("-oneline", "link", "show", "dev", "eth0", "up"),
	} {
		if err := awaitLink(ctx, line); err != nil {
			return nil, err
		}
	}
	return via, nil
}

// awaitLink waits until an interface forwards packets. line is the command that shows its state. After it has been set up,
// the kernel drops packets for up to a second.
func awaitLink(ctx context.Context, line []string) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for {
		said, err := exec.CommandContext(ctx, line[0], line[1:]...).CombinedOutput()
		if err == nil && bytes.Contains(said, []byte(" state UP ")) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: not up: %w: %s", strings.Join(line, " "), ctx.Err(), bytes.TrimSpace(said))
		case <-again.C:
		}
	}
}

// close deletes links and namespaces. Links would disappear with the namespaces too, but only after a while.
func (g *testNetwork) close() {
	ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	for _, line := range g.deleteLinks {
		_ = exec.CommandContext(ctx, line[0], line[1:]...).Run() // it may not exist
	}
	for _, h := range g.holders {
		h.stop()
	}
	g.deleteLinks, g.holders = nil, nil
}
