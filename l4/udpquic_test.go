package l4

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	ids "github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// startQUICServer serves QUIC connections: each line on a stream gets the server's name as answer. It returns its address.
func startQUICServer(t testing.TB, cert tls.Certificate, name string) string {
	t.Helper()
	return startQUICServerWithIDs(t, cert, name, nil)
}

// startQUICServerWithIDs is startQUICServer with a source of connection IDs.
func startQUICServerWithIDs(t testing.TB, cert tls.Certificate, name string, ids quic.ConnectionIDGenerator) string {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	tr := &quic.Transport{Conn: socket, ConnectionIDGenerator: ids}
	ln, err := tr.Listen(&tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{"lines"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() {
		tr.Close()
		socket.Close()
		<-done
	})
	go func() {
		defer close(done)
		for {
			conn, err := ln.Accept(context.Background())
			if err != nil {
				return
			}
			go func() {
				stream, err := conn.AcceptStream(context.Background())
				if err != nil {
					return
				}
				for lines := bufio.NewScanner(stream); lines.Scan(); {
					_, _ = io.WriteString(stream, name+"\n")
				}
			}()
		}
	}()
	return socket.LocalAddr().String()
}

// roamingSocket is a client's socket that can get another address.
type roamingSocket struct{ atomic.Pointer[net.UDPConn] }

func (r *roamingSocket) move(t testing.TB) {
	t.Helper()
	next, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if old := r.Swap(next); old != nil {
		// The old socket stays open. A write may be in flight, and another client that got its port would join its flow.
		_ = old.SetReadDeadline(time.Now())
		t.Cleanup(func() { old.Close() })
	}
}

func (r *roamingSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		conn := r.Load()
		n, from, err := conn.ReadFrom(b)
		if err == nil || r.Load() == conn {
			return n, from, err
		}
	}
}

func (r *roamingSocket) WriteTo(b []byte, to net.Addr) (int, error) { return r.Load().WriteTo(b, to) }
func (r *roamingSocket) Close() error                               { return r.Load().Close() }
func (r *roamingSocket) LocalAddr() net.Addr                        { return r.Load().LocalAddr() }
func (r *roamingSocket) SetDeadline(at time.Time) error             { return r.Load().SetDeadline(at) }
func (r *roamingSocket) SetReadDeadline(at time.Time) error         { return r.Load().SetReadDeadline(at) }
func (r *roamingSocket) SetWriteDeadline(at time.Time) error        { return r.Load().SetWriteDeadline(at) }

// quicClient is a connection with one stream.
type quicClient struct {
	t      testing.TB
	socket *roamingSocket
	conn   *quic.Conn
	stream *quic.Stream
	lines  *bufio.Reader
}

// dialQUIC connects to addr and asks for a server name.
func dialQUIC(t testing.TB, ca *weirtest.Authority, addr netip.AddrPort, name string) *quicClient {
	t.Helper()
	socket := new(roamingSocket)
	socket.move(t)
	c := dialQUICFrom(t, ca, socket, addr, name)
	c.socket = socket
	return c
}

// dialQUICFrom is dialQUIC with a socket for the client.
func dialQUICFrom(t testing.TB, ca *weirtest.Authority, socket net.PacketConn, addr netip.AddrPort, name string) *quicClient {
	t.Helper()
	c := &quicClient{t: t}
	tr := &quic.Transport{Conn: socket}
	t.Cleanup(func() {
		tr.Close()
		socket.Close()
	})
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var err error
	c.conn, err = tr.Dial(ctx, net.UDPAddrFromAddrPort(addr), &tls.Config{RootCAs: ca.Pool(), ServerName: name, NextProtos: []string{"lines"}}, nil)
	if err != nil {
		t.Fatalf("connect to %s: %v", name, err)
	}
	if c.stream, err = c.conn.OpenStreamSync(ctx); err != nil {
		t.Fatal(err)
	}
	c.lines = bufio.NewReader(c.stream)
	return c
}

// ask returns the name of the server that answers.
func (c *quicClient) ask() string {
	c.t.Helper()
	_ = c.stream.SetDeadline(time.Now().Add(patience))
	_, err := io.WriteString(c.stream, "who?\n")
	if err != nil {
		c.t.Fatal(err)
	}
	name, err := c.lines.ReadString('\n')
	if err != nil {
		c.t.Fatal(err)
	}
	return strings.TrimSpace(name)
}

// byRule returns a route for routers, each with its rule and service.
func byRule(t testing.TB, routers map[string]struct {
	rule string
	to   *UDPService
}) *UDPRoute {
	t.Helper()
	var rules []UDPRule
	for name, r := range routers {
		expr, err := rule.Parse(r.rule)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, UDPRule{Route: &UDPRoute{Name: name, Service: r.to}, Rule: expr, Priority: rule.Priority(r.rule, expr)})
	}
	route, err := NewUDPRouteByRule(rules)
	if err != nil {
		t.Fatal(err)
	}
	return route
}

type ruledRouters = map[string]struct {
	rule string
	to   *UDPService
}

// TestQUICByName sends connections to the service of their server name, and all else to the router for everything. Connections survive a
// reload, which holds for new ones.
func TestQUICByName(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("a.example", "www.b.example").TLS
	b := newUDPTestServer(t, Options{})
	first, _ := b.service(upstream.Options{}, startQUICServer(t, cert, "first"))
	second, _ := b.service(upstream.Options{}, startQUICServer(t, cert, "second"))
	rest, _ := b.service(upstream.Options{}, weirtest.EchoUDP(t).Addr)
	e, addr := b.open("127.0.0.1:0", UDPOptions{}, byRule(t, ruledRouters{
		"a": {"HostSNI(`a.example`)", first}, "b": {"HostSNI(`*.b.example`)", second}, "rest": {"HostSNI(`*`)", rest},
	}))

	a := dialQUIC(t, ca, addr, "a.example")
	if got := a.ask(); got != "first" {
		t.Errorf("a.example is served by %s", got)
	}
	if got := dialQUIC(t, ca, addr, "www.b.example").ask(); got != "second" {
		t.Errorf("www.b.example is served by %s", got)
	}
	plain := dialUDP(t, addr)
	for _, text := range []string{"hello", "\xc0 too short", "\xc3\x1a\x2a\x3a\x4a\x04abcd\x00 a version that nobody knows", "\x43 after a handshake"} {
		sendUDP(t, plain, text)
		answer := make([]byte, 100)
		_ = plain.SetReadDeadline(time.Now().Add(patience))
		if n, err := plain.Read(answer); err != nil || string(answer[:n]) != text {
			t.Errorf("%q gets %q, %v", text, answer[:n], err)
		}
	}

	e.Set(UDPOptions{IdleTimeout: time.Minute, MaxFlows: 1000}, byRule(t, ruledRouters{
		"a": {"HostSNI(`a.example`)", first}, "new": {"HostSNI(`a.example`) && ClientIP(`127.0.0.1`)", second},
	}))
	if got := a.ask(); got != "first" {
		t.Errorf("after a reload, the connection is served by %s", got)
	}
	if got := dialQUIC(t, ca, addr, "a.example").ask(); got != "second" {
		t.Errorf("after a reload, a new connection is served by %s", got)
	}
	sendUDP(t, dialUDP(t, addr), "nobody's")
	// The connection to www.b.example has lost its router, too, and may have sent something since.
	weirtest.Eventually(t, patience, func() bool { return e.Stats().Dropped[flow.Unrouted] > 0 }, "a datagram without a router is counted")
	a.socket.Close()
	e.CloseNow(flow.Removed)
	weirtest.Eventually(t, patience, func() bool {
		for _, line := range b.lines() {
			if line["RouterName"] == "b" {
				return true
			}
		}
		return false
	}, "the access log names the router")
}

// TestQUICClientMoves: a client that gets another address keeps its server, while new ones alternate between two.
func TestQUICClientMoves(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("a.example").TLS
	b := newUDPTestServer(t, Options{})
	service, _ := b.service(upstream.Options{}, startQUICServer(t, cert, "first"), startQUICServer(t, cert, "second"))
	_, addr := b.open("127.0.0.1:0", UDPOptions{}, byRule(t, ruledRouters{"a": {"HostSNI(`a.example`)", service}, "rest": {"HostSNI(`*`)", service}}))
	clients := []*quicClient{dialQUIC(t, ca, addr, "a.example"), dialQUIC(t, ca, addr, "a.example")}
	servers := []string{clients[0].ask(), clients[1].ask()}
	if servers[0] == servers[1] {
		t.Fatalf("both clients are served by %s", servers[0])
	}
	for range 4 {
		for i, c := range clients {
			c.ask() // so that weir sees the connection ID that the client uses now
			c.socket.move(t)
			if got := c.ask(); got != servers[i] {
				t.Fatalf("after a move, %s answers instead of %s", got, servers[i])
			}
		}
	}
}

// TestQUICClientLeavesItsPort: clients that take another port on purpose, as browsers do when their path gets bad, and so use a connection ID
// that weir has not seen, keep their server.
func TestQUICClientLeavesItsPort(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("a.example").TLS
	b := newUDPTestServer(t, Options{})
	service, _ := b.service(upstream.Options{}, startQUICServer(t, cert, "first"), startQUICServer(t, cert, "second"))
	_, addr := b.open("127.0.0.1:0", UDPOptions{}, byRule(t, ruledRouters{"a": {"HostSNI(`a.example`)", service}, "rest": {"HostSNI(`*`)", service}}))
	listen := func(last byte) *net.UDPConn {
		socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, last)})
		if err != nil {
			t.Fatal(err)
		}
		return socket
	}
	clients := []*quicClient{dialQUICFrom(t, ca, listen(2), addr, "a.example"), dialQUICFrom(t, ca, listen(3), addr, "a.example")}
	servers := []string{clients[0].ask(), clients[1].ask()}
	if servers[0] == servers[1] {
		t.Fatalf("both clients are served by %s", servers[0])
	}
	for i, c := range slices.Backward(clients) { // the next new flow is for the first server
		next := &quic.Transport{Conn: listen(byte(2 + i))}
		t.Cleanup(func() {
			next.Close()
			next.Conn.Close()
		})
		path, err := c.conn.AddPath(next)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := errors.Join(path.Probe(ctx), path.Switch()); err != nil {
			t.Fatalf("the new path does not lead to the server: %v", err)
		}
		if got := c.ask(); got != servers[i] {
			t.Errorf("after the move, %s answers instead of %s", got, servers[i])
		}
	}
}

// writtenIDs makes connection IDs that have a server's ID in them.
type writtenIDs struct {
	by     *ids.ServerIDs
	server byte
	issued *atomic.Uint64 // number of IDs so far
}

func (w writtenIDs) ConnectionIDLen() int { return w.by.Len() }

func (w writtenIDs) GenerateConnectionID() (quic.ConnectionID, error) {
	return quic.ConnectionIDFromBytes(w.by.Clone().Write(nil, []byte{w.server}, binary.BigEndian.AppendUint64(nil, w.issued.Add(1)))), nil
}

// detour sends all datagrams to another address than the client thinks. It hides the other methods of the socket, which the library would use.
type detour struct {
	net.PacketConn
	thought net.Addr
	to      atomic.Pointer[net.UDPAddr]
}

func (d *detour) WriteTo(b []byte, _ net.Addr) (int, error) {
	return d.PacketConn.WriteTo(b, d.to.Load())
}

func (d *detour) ReadFrom(b []byte) (int, net.Addr, error) {
	n, _, err := d.PacketConn.ReadFrom(b)
	return n, d.thought, err
}

// TestQUICServerIDs: servers write their IDs into connection IDs, so connections keep their server when all of a sudden they arrive at a node
// that does not know them.
func TestQUICServerIDs(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("a.example").TLS
	reader, err := ids.NewServerIDs(2, 1, 8, []byte("a key of 16 byte"))
	if err != nil {
		t.Fatal(err)
	}
	b := newUDPTestServer(t, Options{})
	first, second := startQUICServerWithIDs(t, cert, "first", writtenIDs{reader, 7, new(atomic.Uint64)}), startQUICServerWithIDs(t, cert, "second", writtenIDs{reader, 9, new(atomic.Uint64)})
	service, pool := b.service(upstream.Options{}, first, second)
	var nodes []*net.UDPAddr
	for range 2 {
		e, addr := b.open("127.0.0.1:0", UDPOptions{}, byRule(t, ruledRouters{"all": {"HostSNI(`*`)", service}}))
		e.SetQUICServers([]QUICServers{{
			Router: "all", Pool: pool, IDs: reader, Addrs: map[string]netip.AddrPort{"\x07": netip.MustParseAddrPort(first), "\x09": netip.MustParseAddrPort(second)},
		}})
		nodes = append(nodes, net.UDPAddrFromAddrPort(addr))
	}
	for range 4 {
		socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		way := &detour{PacketConn: socket, thought: nodes[0]}
		way.to.Store(nodes[0])
		c := dialQUICFrom(t, ca, way, nodes[0].AddrPort(), "a.example")
		server := c.ask()
		way.to.Store(nodes[1])
		if got := c.ask(); got != server {
			t.Errorf("through another node, %s answers instead of %s", got, server)
		}
	}
}

// TestWaitingFlows: incomplete ClientHellos use a bounded amount of memory for a bounded time.
func TestWaitingFlows(t *testing.T) {
	now := time.Now()
	keyOf := func(n int) handshakeKey {
		return handshakeKey{Key: flow.Key{Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}), 1)}}
	}
	var all waitingFlows
	dropped := 0
	for n := range 2 * maxWaiting {
		dropped += all.hold(all.new(keyOf(n)), make([]byte, 1200), now)
	}
	if len(all.byKey) != maxWaiting || dropped != maxWaiting || all.find(keyOf(maxWaiting-1)) != nil || all.find(keyOf(maxWaiting)) == nil {
		t.Errorf("%d wait, %d datagrams were dropped", len(all.byKey), dropped)
	}
	last := all.find(keyOf(2*maxWaiting - 1))
	for range maxWaitingDatagrams - 1 {
		if n := all.hold(last, []byte("x"), now.Add(time.Second)); n != 0 {
			t.Errorf("%d datagrams were dropped", n)
		}
	}
	if n := all.hold(last, []byte("x"), now); n != maxWaitingDatagrams+1 || all.find(last.key) != nil {
		t.Errorf("one datagram too many drops %d", n)
	}
	for n := range 100 {
		all.hold(all.new(keyOf(n)), make([]byte, 60_000), now.Add(time.Second))
	}
	if all.bytes > maxWaitingBytes {
		t.Errorf("%d bytes wait", all.bytes)
	}
	if due, _ := all.nextExpiry(); !due.Equal(now.Add(maxWaitingTime + time.Second)) {
		t.Errorf("the first expires %v after it came", due.Sub(now))
	}
	all.expire(now.Add(maxWaitingTime + time.Second))
	if len(all.byKey) != 0 || all.bytes != 0 || all.first != nil || all.last != nil {
		t.Errorf("%d wait forever", len(all.byKey))
	}
}
