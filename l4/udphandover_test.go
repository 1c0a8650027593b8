package l4

import (
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// TestFlowsGoOnInAnotherServer hands an entrypoint to a second server, which stands for another process. Each client keeps its
// backend and the port from which the backend sees it.
func TestFlowsGoOnInAnotherServer(t *testing.T) {
	portOf := func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{fmt.Append(nil, from.Port())} }
	backends := []string{weirtest.ServeUDP(t, portOf).Addr, weirtest.ServeUDP(t, portOf).Addr}
	old, next := newUDPTestServer(t, Options{}), newUDPTestServer(t, Options{})
	service, _ := old.service(upstream.Options{}, backends...)
	from, addr := old.open("127.0.0.1:0", UDPOptions{MaxFlows: 100}, &UDPRoute{Name: "r", Service: service})

	var clients []*net.UDPConn
	var ports []string
	ask := func(c *net.UDPConn) string { sendUDP(t, c, "?"); return readUDP(t, c) }
	for i := range 30 {
		clients = append(clients, dialUDP(t, addr))
		ports = append(ports, ask(clients[i]))
	}
	unchanged := func(when string) {
		t.Helper()
		for i, c := range clients {
			if got := ask(c); got != ports[i] {
				t.Errorf("%s: the backend sees client %d at port %s, before %s", when, i, got, ports[i])
			}
		}
	}

	from.Hold()
	from.Lend()
	sendUDP(t, clients[0], "waits")
	from.Resume() // the other process has failed
	if got := readUDP(t, clients[0]); got != ports[0] {
		t.Errorf("a datagram that waited was answered for port %s, want %s", got, ports[0])
	}
	unchanged("after an attempt")

	sockets := from.Share()
	for i := range sockets {
		sockets[i].FD = copyOf(t, sockets[i].FD)
	}
	next.Hold()
	if _, err := next.Inherit(sockets); err != nil {
		t.Fatal(err)
	}
	service, pool := next.service(upstream.Options{}, backends...)
	to := next.openOn(next.bind(addr), UDPOptions{MaxFlows: 100}, &UDPRoute{Name: "r", Service: service})
	if left := next.DropInherited(); len(left) > 0 {
		t.Errorf("%d sockets were not used", len(left))
	}
	flows := from.Hold()
	for i := range flows {
		flows[i].FD = copyOf(t, flows[i].FD)
	}
	find := func(k upstream.Key) (*upstream.Pool, *upstream.Backend) {
		for _, b := range pool.Backends() {
			if b.Addr() == k.Addr {
				return pool, b
			}
		}
		return nil, nil
	}
	if n := to.Continue(flows, find); n != len(clients) {
		t.Errorf("%d flows go on, want %d", n, len(clients))
	}
	next.EndHold()
	to.Resume()
	from.Lend()
	from.Release()
	unchanged("in the other server")
	if was, is := from.Stats(), to.Stats(); was.Opened != 0 || is.Opened != uint64(len(clients)) || is.Active != is.Opened {
		t.Errorf("counted %d flows in the old server, %d in the new one, %d of them active", was.Opened, is.Opened, is.Active)
	}
}

// copyOf returns another descriptor, as another process gets it.
func copyOf(t *testing.T, fd int) int {
	t.Helper()
	copied, err := syscall.Dup(fd)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(copied)
	return copied
}
