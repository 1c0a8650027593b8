package l4

import (
	"bufio"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// proxyHeaderServer starts a server that expects a PROXY header before each datagram, and sends back the source and
// destination in the header and the data after it. It answers a datagram without header with "bare ".
func proxyHeaderServer(t *testing.T) *weirtest.DatagramServer {
	t.Helper()
	return weirtest.ServeUDP(t, func(_ netip.AddrPort, datagram []byte) [][]byte {
		r := bufio.NewReader(strings.NewReader(string(datagram)))
		header, err := proxyproto.Read(r)
		if err != nil {
			return [][]byte{append([]byte("bare "), datagram...)}
		}
		payload, _ := io.ReadAll(r)
		source, _ := header.SourceAddr.(*net.UDPAddr)
		destination, _ := header.DestinationAddr.(*net.UDPAddr)
		if header.Version != 2 || source == nil || destination == nil {
			return [][]byte{[]byte("not a header of version 2 for datagrams")}
		}
		return [][]byte{append(payload, (" " + source.String() + " " + destination.String())...)}
	})
}

func TestUDPProxyHeader(t *testing.T) {
	proxied := upstream.Options{ProxyProtocol: 2}
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0", "0.0.0.0:0", "[::]:0"} {
		t.Run(addr, func(t *testing.T) {
			b := newUDPTestServer(t, Options{})
			v, pool := b.service(proxied, proxyHeaderServer(t).Addr)
			e, bound := b.open(addr, UDPOptions{}, &UDPRoute{Name: "r", Service: v})
			conn := dialUDP(t, reachableAddr(bound))
			ends := " " + conn.LocalAddr().String() + " " + conn.RemoteAddr().String()
			for _, text := range []string{"hello", "", strings.Repeat("x", 30_000), "bye"} {
				sendUDP(t, conn, text)
				expectUDP(t, conn, text+ends)
			}
			// A datagram that does not fit together with the header is not sent.
			sendUDP(t, conn, strings.Repeat("x", 65_507))
			awaitDrops(t, e, flow.Unsent, 1)
			if n := v.Stats().Dropped[flow.Unsent]; n != 1 {
				t.Errorf("the service counts %d datagrams that were not sent", n)
			}
			sendUDP(t, conn, "still here")
			expectUDP(t, conn, "still here"+ends)
			if failures := pool.Backends()[0].Stats().ConnectFailures; failures != 0 {
				t.Errorf("%d failures are counted for the backend", failures)
			}

			// Changed options of the pool apply to existing flows.
			pool.Update(upstream.Options{}, pool.Backends(), time.Now())
			sendUDP(t, conn, "hello")
			expectUDP(t, conn, "bare hello")
			if s := e.Stats(); s.Opened != 1 || s.Moved != 0 {
				t.Errorf("the entrypoint counts %+v", s)
			}
		})
	}
}

// TestUDPProxyHeaderOnSharedSockets: each datagram has the address of its own client in the header, which gets the
// responses.
func TestUDPProxyHeaderOnSharedSockets(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			b := newUDPTestServer(t, Options{})
			heard := make(chan string, 10)
			server := weirtest.ServeUDP(t, func(_ netip.AddrPort, datagram []byte) [][]byte {
				r := bufio.NewReader(strings.NewReader(string(datagram)))
				header, err := proxyproto.Read(r)
				if err != nil {
					heard <- "bare"
					return nil
				}
				query, _ := io.ReadAll(r)
				heard <- header.SourceAddr.String() + " " + header.DestinationAddr.String()
				if len(query) > 2 {
					query[2] |= 0x80
				}
				return [][]byte{query}
			})
			v, pool := b.service(upstream.Options{ProxyProtocol: 2}, server.Addr)
			e, bound := b.open(addr, UDPOptions{}, &UDPRoute{Name: "r", Service: v, Shared: &SharedSockets{Protocol: flow.Auto}})
			conns := dialMany(t, bound, 3)
			ends := func(conn *net.UDPConn) string { return conn.LocalAddr().String() + " " + conn.RemoteAddr().String() }
			for i, conn := range conns {
				sendUDP(t, conn, dnsQuery(uint16(i), "name"))
				expectUDP(t, conn, dnsAnswer(uint16(i), "name"))
				expectReceived(t, heard, ends(conn))
				sendUDP(t, conn, "no query")
				expectReceived(t, heard, ends(conn))
			}
			awaitDrops(t, e, flow.Unsolicited, 3) // the response to "no query"
			sendUDP(t, conns[0], strings.Repeat("x", 65_507))
			awaitDrops(t, e, flow.Unsent, 1)
			sendUDP(t, conns[0], "still here")
			expectReceived(t, heard, ends(conns[0]))

			pool.Update(upstream.Options{}, pool.Backends(), time.Now())
			sendUDP(t, conns[0], "without")
			expectReceived(t, heard, "bare")
			if failures := pool.Backends()[0].Stats().ConnectFailures; failures != 0 {
				t.Errorf("%d failures are counted for the backend", failures)
			}
		})
	}
}

func expectReceived(t *testing.T, heard <-chan string, want string) {
	t.Helper()
	select {
	case got := <-heard:
		if got != want {
			t.Errorf("the backend received %q, want %q", got, want)
		}
	case <-time.After(patience):
		t.Fatalf("the backend did not receive %q", want)
	}
}
