//go:build system

package linux

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestDrainForwarding moves an address while a connection is open, in a network that at first drops packets with the addresses of others.
func TestDrainForwarding(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	former, next, client := network.Host(), network.Host(), network.Host()
	for _, address := range []core.Address{{IP: netip.MustParseAddr("10.99.0.200")}, {IP: netip.MustParseAddr("2001:db8:99::200")}} {
		hosts := map[*weirtest.Host]*interfaces{}
		for i, h := range []*weirtest.Host{former, next, client} {
			if address.IP.Is6() {
				out, err := h.Command("ip", "address", "add", netip.AddrFrom16([16]byte{0x20, 1, 0x0d, 0xb8, 0, 0x99, 15: byte(i + 1)}).String()+"/64", "dev", "eth0", "nodad").CombinedOutput()
				if err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			hosts[h] = NewHost(slog.New(slog.DiscardHandler), "", nil)
		}
		on := func(h *weirtest.Host, do func(n *interfaces) error) {
			t.Helper()
			var err error
			h.Do(func() { err = do(hosts[h]) })
			if err != nil {
				t.Fatal(err)
			}
		}
		hold := func(n *interfaces) error { return n.Assign(address, core.ReplacementLease) }
		at := map[*weirtest.Host]wire.MAC{}
		for _, h := range []*weirtest.Host{former, next} {
			on(h, func(n *interfaces) error {
				n.Refresh(nil)
				err := n.TestRules(address)
				at[h] = n.MAC(address)
				return err
			})
		}
		var ln net.Listener
		on(former, hold)
		on(former, func(*interfaces) (err error) {
			ln, err = net.Listen("tcp", netip.AddrPortFrom(address.IP, 80).String())
			return err
		})
		go func() {
			if conn, err := ln.Accept(); err == nil {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}
		}()
		conn, err := client.Dial(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		echo := func() error {
			if _, err := conn.Write([]byte("x")); err != nil {
				return err
			}
			_, err := io.ReadFull(conn, make([]byte, 1))
			return err
		}
		if err := echo(); err != nil {
			t.Fatal(err)
		}

		service := netip.AddrPortFrom(address.IP, 80)
		serveUDP := func(h *weirtest.Host) {
			weirtest.ServeUDPAt(h.T(t), service.String(), func(netip.AddrPort, []byte) [][]byte {
				return [][]byte{[]byte(h.Name)}
			})
		}
		serveUDP(former)
		udpClients := map[*weirtest.Host]net.Conn{}
		for _, h := range []*weirtest.Host{former, next} {
			if udpClients[h], err = client.Dial(t.Context(), "udp", service.String()); err != nil {
				t.Fatal(err)
			}
			defer udpClients[h].Close()
		}
		var flows []wire.Flow
		for port := range uint16(1 << 15) {
			flows = append(flows, wire.Flow{Client: netip.AddrPortFrom(address.IP.Next(), port), Local: service})
		}
		flows = append(flows, wire.Flow{Client: netip.MustParseAddrPort(udpClients[former].LocalAddr().String()), Local: service})

		network.Filter("ether saddr " + net.HardwareAddr(ptr(at[next])[:]).String() + " tcp dport 80 drop")
		lists := []*wire.SessionList{{IP: address.IP, UDP: flows}}
		on(next, func(n *interfaces) error {
			return n.Forward(address, core.Forwarding{Previous: at[former], Lists: lists})
		})
		on(next, hold)
		serveUDP(next)
		weirtest.Eventually(t, time.Minute, func() (sent bool) { // for IPv6, the kernel first checks the address that it comes from
			next.Do(func() { sent = hosts[next].Announce(address) == nil })
			return sent
		}, "the next node announces the address")
		on(former, func(n *interfaces) error {
			return n.Drain(address, core.Forwarding{Previous: at[next]}, core.ReplacementLease)
		})
		on(former, hold)
		seen := func(h, other *weirtest.Host) (yes bool) {
			on(h, func(n *interfaces) (err error) {
				yes, err = n.SawForwarded(address, at[other])
				return err
			})
			return yes
		}
		answered := make(chan error, 1)
		go func() { answered <- echo() }()
		weirtest.Eventually(t, time.Minute, func() bool { return seen(next, former) }, "the next node has sent a packet on")
		if seen(former, next) {
			t.Errorf("%s: a packet has arrived that the network drops", address.IP)
		}
		network.Filter("")
		if err := <-answered; err != nil {
			t.Errorf("%s: an open connection after the move: %v", address.IP, err)
		}
		if !seen(former, next) {
			t.Errorf("%s: the former node has not noted where packets come from", address.IP)
		}

		// From here on, the former node's list decides, and both nodes have lost their firewall.
		var listed map[netip.Addr]*wire.SessionList
		on(former, func(n *interfaces) (err error) {
			listed, err = n.Sessions([]core.Address{address})
			return err
		})
		wire.AddFlows(listed, flows)
		on(next, func(n *interfaces) error {
			return n.Forward(address, core.Forwarding{Lists: []*wire.SessionList{listed[address.IP]}})
		})
		for _, h := range []*weirtest.Host{former, next} {
			if out, err := h.Command("nft", "flush", "ruleset").CombinedOutput(); err != nil {
				t.Fatalf("nft flush ruleset: %v: %s", err, out)
			}
			if !weirtest.KernelAtLeast(t, 5, 12) { // no backup table covers the gap
				weirtest.Eventually(t, time.Minute, hosts[h].tableFor(address).Current, "the rules are restored")
			}
		}
		if err := echo(); err != nil {
			t.Errorf("%s: a listed connection after a firewall reload: %v", address.IP, err)
		}
		passPathMTU(t, address.IP, client, former)
		for want, conn := range udpClients {
			for _, size := range []int{100, 4000} { // the second datagram has three fragments
				buf := make([]byte, size)
				_ = conn.SetDeadline(time.Now().Add(time.Minute))
				_, _ = conn.Write(buf)
				if n, err := conn.Read(buf); string(buf[:n]) != want.Name {
					t.Fatalf("%s: %d bytes got a response from %q (%v), want %s", address.IP, size, buf[:n], err, want.Name)
				}
			}
		}
		for _, h := range []*weirtest.Host{former, next} {
			on(h, func(n *interfaces) error { return n.Release(address) })
			if out, err := h.Command("nft", "list", "ruleset").Output(); err != nil || len(out) > 0 {
				t.Errorf("%s: rules are left: %v %s", address.IP, err, out)
			}
			hosts[h].Close()
		}
		_ = conn.Close()
		_ = ln.Close()
	}
}

// TestIncompleteHandshakeIsForwarded gives a node the handshake of a connection that another node lists.
func TestIncompleteHandshakeIsForwarded(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	node, client := network.Host(), network.Host()
	n := NewHost(slog.New(slog.DiscardHandler), "", nil)
	defer n.Close()
	var ln net.Listener
	var err error
	node.Do(func() { ln, err = net.Listen("tcp", netip.AddrPortFrom(node.Addr, 80).String()) })
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	network.Filter("tcp sport 80 drop")
	go func() { _, _ = client.Dial(t.Context(), "tcp", ln.Addr().String()) }()

	var lists map[netip.Addr]*wire.SessionList
	weirtest.Eventually(t, time.Minute, func() bool {
		node.Do(func() { lists, err = n.Sessions([]core.Address{{IP: node.Addr}}) })
		return err == nil && len(lists[node.Addr].Opening) == 1
	}, "the node lists the handshake")
	var own []wire.Flow
	node.Do(func() {
		own, err = n.ownConnections(node.Addr, false, core.Forwarding{Lists: []*wire.SessionList{lists[node.Addr]}})
	})
	if err != nil || len(own) > 0 {
		t.Errorf("the node keeps %v (%v), want it to forward the listed connection", own, err)
	}
}

// passPathMTU sends an ICMP message about a smaller path MTU to an address, and waits until it arrives at a host.
func passPathMTU(t *testing.T, ip netip.Addr, from, to *weirtest.Host) {
	t.Helper()
	network, message := "ip4:icmp", []byte{3, 4, 0xf7, 0xfb, 0, 0, 5, 0}
	if ip.Is6() {
		network, message = "ip6:ipv6-icmp", []byte{2, 0, 0, 0, 0, 0, 5, 0} // the kernel adds the checksum
	}
	var receiver net.PacketConn
	var err error
	to.Do(func() { receiver, err = net.ListenPacket(network, ip.String()) })
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	sender, err := from.Dial(t.Context(), network, ip.String())
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	_, err = sender.Write(append(message, make([]byte, 48)...))
	_ = receiver.SetDeadline(time.Now().Add(time.Minute))
	for got := make([]byte, 1500); err == nil && got[0] != message[0]; {
		_, _, err = receiver.ReadFrom(got)
	}
	if err != nil {
		t.Errorf("%s: a message about the path MTU: %v", ip, err)
	}
}

func ptr(h wire.MAC) *wire.MAC { return &h }

// A switch floods the frames for a node that has died. If two nodes forwarded each other's frames, they would never stop.
func TestFloodedFramesAreNotForwarded(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	node, client := network.Host(), network.Host()
	address := core.Address{IP: netip.MustParseAddr("10.99.0.200")}
	service := netip.AddrPortFrom(address.IP, 80)
	n := NewHost(slog.New(slog.DiscardHandler), "", nil)
	defer n.Close()

	const flooded, direct = 0, 1
	var conns [2]net.Conn
	var lists []*wire.SessionList
	for i := range conns {
		conn, err := client.Dial(t.Context(), "udp", service.String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns[i] = conn
		flow := wire.Flow{Client: netip.MustParseAddrPort(conn.LocalAddr().String()), Local: service}
		lists = append(lists, &wire.SessionList{IP: address.IP, MAC: wire.MAC{2, 0, 0, 0, 1, byte(i)}, UDP: []wire.Flow{flow}})
	}
	var own wire.MAC
	var err error
	node.Do(func() {
		n.Refresh(nil)
		err = errors.Join(n.TestRules(address), n.Forward(address, core.Forwarding{Lists: lists}))
		own = n.MAC(address)
	})
	if err != nil {
		t.Fatal(err)
	}
	wasForwarded := func(i int) (yes bool) {
		node.Do(func() { yes, err = n.SawForwarded(address, lists[i].MAC) })
		if err != nil {
			t.Fatal(err)
		}
		return yes
	}
	wasForwarded(direct) // the first call clears the record
	for i, to := range [...]wire.MAC{flooded: lists[flooded].MAC, direct: own} {
		weirtest.Run(client.T(t), "ip", "neighbor", "replace", address.IP.String(), "dev", "eth0", "lladdr", net.HardwareAddr(to[:]).String())
		if _, err := conns[i].Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	weirtest.Eventually(t, time.Minute, func() bool { return wasForwarded(direct) }, "the node forwards a frame that is addressed to it")
	if wasForwarded(flooded) {
		t.Error("the node has forwarded a frame that was addressed to another node")
	}
}
