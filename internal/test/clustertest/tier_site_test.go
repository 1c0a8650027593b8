//go:build system && !race

package clustertest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// site is the network of a tier. Clients are on the front network. Servers, discovery and the cluster's own traffic are on the back
// network. Nodes have eth1 in front and eth0 at the back. With BGP, the clients' host is also the router.
// In the README's setup, front and back are one network, and nodes have only eth0.
type site struct {
	front, back *weirtest.Network
	client      *weirtest.Host
	discovery   *weirtest.Host
	machines    []*weirtest.Host // of the servers

	address netip.Addr   // that clients connect to
	gateway netip.Addr   // of the servers, with keepClientAddress
	router  netip.Addr   // in the front network
	sources []netip.Addr // of the clients

	subscriptions []func() // each handles the queued messages of a netlink socket
}

// frontPrefix and backPrefix return an address of a network in the setup's IP version.
func (s setup) frontPrefix(host int) netip.Prefix {
	if s.readme {
		return s.backPrefix(host)
	}
	if s.ipv6 {
		return netip.MustParsePrefix(fmt.Sprintf("2001:db8:1::%d/64", host))
	}
	return netip.MustParsePrefix(fmt.Sprintf("192.0.2.%d/24", host))
}

func (s setup) backPrefix(host int) netip.Prefix {
	if s.ipv6 {
		return netip.MustParsePrefix(fmt.Sprintf("2001:db8:2::%d/64", host))
	}
	return netip.MustParsePrefix(fmt.Sprintf("10.99.0.%d/24", host))
}

// backAddr returns a host's address at the back in the setup's IP version.
func (s setup) backAddr(h *weirtest.Host) netip.Addr {
	return s.backPrefix(int(h.Addr.As4()[3])).Addr()
}

func (c *tier) buildSite() {
	s := &site{front: weirtest.NewNetwork(c.T)}
	s.back = s.front
	if !c.readme {
		s.back = weirtest.NewNetwork(c.T)
	}
	c.site = s
	s.address, s.gateway, s.router = c.frontPrefix(200).Addr(), c.backPrefix(200).Addr(), c.frontPrefix(1).Addr()
	if c.bgp {
		s.address = netip.MustParseAddr(map[bool]string{false: "198.51.100.10", true: "2001:db8:3::10"}[c.ipv6])
	}
	s.client, s.discovery = s.front.Host(), s.back.Host()
	script := "address flush dev eth0 scope global\n" + addAddress(c.frontPrefix(1), "eth0")
	for i := range 4 {
		s.sources = append(s.sources, c.frontPrefix(101+i).Addr())
		script += addAddress(c.frontPrefix(101+i), "eth0")
	}
	c.on(s.client, script, "ip", "-batch", "-")
	for range 3 {
		h := c.backHost()
		s.machines = append(s.machines, h)
		if c.keepClient {
			c.on(h, "", "ip", "route", "add", c.frontPrefix(0).String(), "via", s.gateway.String())
		}
	}
	key := keyFile(c.T, c.dir, rightKey)
	for i := range c.size {
		n := &node{tier: c, name: fmt.Sprintf("lb-%d", i+1), host: c.backHost(), keyFile: key}
		if c.readme {
			n.front = n.host.Addr
			n.frontPort = n.host.Port
		} else {
			c.connectFront(n, c.frontPrefix(11+i))
		}
		n.loadFirewall()
		c.nodes = append(c.nodes, n)
		if !c.bgp {
			c.watchAddress(n)
		}
	}
	if c.bgp {
		c.startRouter()
	}
}

// connectFront makes a node a router between both networks.
func (c *tier) connectFront(n *node, address netip.Prefix) {
	n.front = address.Addr()
	n.frontPort = c.site.front.Connect(n.host, "eth1")
	script := addAddress(address, "eth1")
	if c.bgp {
		script += addAddress(netip.PrefixFrom(c.site.address, c.site.address.BitLen()), "lo")
	}
	c.on(n.host, script, "ip", "-batch", "-")
	c.on(n.host, "", "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
	if c.keepClient { // a documented requirement where the relay and the kernel serve the same clients
		c.on(n.host, "", "sysctl", "-qw", "net.ipv4.tcp_early_demux=0")
	}
}

func (c *tier) backHost() *weirtest.Host {
	h := c.site.back.Host()
	if c.ipv6 {
		c.on(h, addAddress(netip.PrefixFrom(c.backAddr(h), 64), "eth0"), "ip", "-batch", "-")
	}
	return h
}

func addAddress(p netip.Prefix, device string) string {
	if p.Addr().Is6() {
		device += " nodad"
	}
	return fmt.Sprintf("address add %s dev %s\n", p, device)
}

// on runs a program on a host and returns its output.
func (c *tier) on(h *weirtest.Host, input, program string, args ...string) string {
	cmd := h.Command(program, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// loadFirewall replaces the whole rule set of a node, as `systemctl reload nftables` does.
func (n *node) loadFirewall() {
	const chain = "table inet host { chain forward { type filter hook forward priority 0; policy %s; ct state established,related accept; %s; }; }\n"
	rules := "flush ruleset\n"
	switch n.tier.firewall {
	case "allows":
		rules += fmt.Sprintf(chain, "drop", "ct status dnat accept; ct mark and 0xff000000 == 0x57000000 accept")
	case "blocks":
		rules += fmt.Sprintf(chain, "accept", "reject with icmpx admin-prohibited")
	}
	n.tier.on(n.host, rules, "nft", "-f", "-")
}

// watchAddress records when a node gains and loses the virtual IP.
func (c *tier) watchAddress(n *node) {
	c.subscribe(n.host, group(syscall.RTNLGRP_IPV4_IFADDR)|group(syscall.RTNLGRP_IPV6_IFADDR), syscall.IFA_ADDRESS, func(m syscall.NetlinkMessage) {
		const loopback = 1
		if binary.NativeEndian.Uint32(m.Data[4:]) != loopback {
			c.setOwner(n.name, m.Header.Type == syscall.RTM_NEWADDR)
		}
	})
}

// group returns the bit of a netlink multicast group.
func group(number int) uint32 { return 1 << (number - 1) }

// subscribe calls handle for the routing messages of a host in which an attribute is the clients' destination.
func (c *tier) subscribe(h *weirtest.Host, groups uint32, attribute uint16, handle func(syscall.NetlinkMessage)) {
	var fd int
	var err error
	h.Do(func() {
		if fd, err = syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, syscall.NETLINK_ROUTE); err == nil {
			err = syscall.Bind(fd, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK, Groups: groups})
		}
	})
	if err != nil {
		c.Fatal(err)
	}
	// Each renewal of each virtual IP is a message.
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUFFORCE, 32<<20); err != nil {
		c.Fatal(err)
	}
	socket := os.NewFile(uintptr(fd), "netlink")
	var reading sync.WaitGroup
	c.Cleanup(func() { _ = socket.Close(); reading.Wait() })
	raw, err := socket.SyscallConn()
	if err != nil {
		c.Fatal(err)
	}
	var mu sync.Mutex
	buf := make([]byte, 1<<16)
	drain := func() {
		mu.Lock()
		defer mu.Unlock()
		for n, err := syscall.Read(fd, buf); err == nil; n, err = syscall.Read(fd, buf) {
			messages, _ := syscall.ParseNetlinkMessage(buf[:n])
			for _, m := range messages {
				attributes, _ := syscall.ParseNetlinkRouteAttr(&m)
				if slices.ContainsFunc(attributes, func(a syscall.NetlinkRouteAttr) bool {
					return a.Attr.Type == attribute && bytes.Equal(a.Value, c.site.address.AsSlice())
				}) {
					handle(m)
				}
			}
		}
	}
	c.site.subscriptions = append(c.site.subscriptions, drain)
	reading.Go(func() { _ = raw.Read(func(uintptr) bool { drain(); return false }) })
}

// drainMessages handles all queued routing messages. The history dates a change by the time at which its message is
// handled, so a change from before the tier settled could otherwise be dated after that.
func (s *site) drainMessages() {
	for _, drain := range s.subscriptions {
		drain()
	}
}

// startRouter runs BIRD on the clients' host, configured as in the manual.
func (c *tier) startRouter() {
	family := map[bool]string{false: "ipv4", true: "ipv6"}[c.ipv6]
	config := fmt.Sprintf(`router id 192.0.2.1;
protocol device {}
protocol kernel { merge paths on; %s { export all; }; }
protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }
`, family)
	for i, n := range c.nodes {
		config += fmt.Sprintf("protocol bgp lb%d { local %s as 64500; neighbor %s as 64512; passive on; bfd on; error wait time 1, 2; %s { import all; export none; }; }\n",
			i+1, c.site.router, n.front, family)
	}
	file, socket := filepath.Join(c.dir, "bird.conf"), filepath.Join(c.dir, "bird.sock")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		c.Fatal(err)
	}
	c.subscribe(c.site.client, group(syscall.RTNLGRP_IPV4_ROUTE)|group(syscall.RTNLGRP_IPV6_ROUTE), syscall.RTA_DST, func(syscall.NetlinkMessage) { c.pathsChanged() })
	c.site.client.Start("bird", []string{"-f", "-c", file, "-s", socket}, nil, func(*weirtest.Process) bool {
		_, err := os.Stat(socket)
		return err == nil
	})
}

// paths returns how many nodes the router sends traffic to.
func (c *tier) paths() int { return strings.Count(c.route(), "via ") }

// route returns the router's route to the common address.
func (c *tier) route() string {
	family := map[bool]string{false: "-4", true: "-6"}[c.ipv6]
	return c.on(c.site.client, "", "ip", family, "route", "show", c.site.address.String())
}

// hasPrependedPath reports whether a node announces a longer AS path, as it does for 5 s after its servers have recovered.
func (c *tier) hasPrependedPath() bool {
	routes := c.on(c.site.client, "", "birdc", "-s", filepath.Join(c.dir, "bird.sock"), "show", "route", "all")
	return strings.Contains(routes, "64512 64512")
}

// startDiscovery serves the addresses of the servers by DNS, or their services to the HTTP provider.
func (c *tier) startDiscovery() {
	h := c.site.discovery
	switch c.source {
	case "dns":
		args := []string{"--no-daemon", "--no-resolv", "--no-hosts", "--conf-file=/dev/null", "--local=/test/", "--local-ttl=1"}
		for _, machine := range c.site.machines {
			args = append(args, "--host-record=servers.test,"+c.backAddr(machine).String())
		}
		h.Start("dnsmasq", args, nil, func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "started") })
	case "provider":
		document := object{}
		for _, s := range c.services() {
			section(document, s.network, "services")[s.name] = c.loadBalancer(s, 0)
		}
		s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(document) })}
		ln := c.listenTCP(h, netip.AddrPortFrom(h.Addr, 80))
		go func() { _ = s.Serve(ln) }()
		c.Cleanup(func() { _ = s.Close() })
	}
}

func (c *tier) listenTCP(h *weirtest.Host, addr netip.AddrPort) (ln *net.TCPListener) {
	var err error
	h.Do(func() { ln, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(addr)) })
	if err != nil {
		c.Fatal(err)
	}
	return ln
}

func (c *tier) listenUDP(h *weirtest.Host, addr netip.AddrPort) (conn *net.UDPConn) {
	var err error
	h.Do(func() { conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr)) })
	if err != nil {
		c.Fatal(err)
	}
	return conn
}
