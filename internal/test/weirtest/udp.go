package weirtest

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
)

// DatagramServer is a UDP server in the test process.
type DatagramServer struct {
	Addr string // 127.0.0.1:port

	received atomic.Int64
}

// ServeUDP starts a server that calls answer for every datagram and sends back the datagrams that it returns. answer runs
// on one goroutine and must not keep its argument.
func ServeUDP(t testing.TB, answer func(from netip.AddrPort, datagram []byte) [][]byte) *DatagramServer {
	t.Helper()
	return ServeUDPAt(t, ownIP(t)+":0", answer)
}

// ServeUDPAt is ServeUDP on the given address, such as one from FreeAddr.
func ServeUDPAt(t testing.TB, addr string, answer func(from netip.AddrPort, datagram []byte) [][]byte) *DatagramServer {
	t.Helper()
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	var conn *net.UDPConn
	here(t, func() { conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(at)) })
	if err != nil {
		t.Fatalf("listen for datagrams: %v", err)
	}
	s := &DatagramServer{Addr: conn.LocalAddr().String()}
	done := make(chan struct{})
	t.Cleanup(func() {
		conn.Close()
		<-done
	})
	go func() {
		defer close(done)
		buf := make([]byte, 64<<10)
		for {
			n, from, err := conn.ReadFromUDPAddrPort(buf)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				continue // ICMP error: the client has closed its socket
			}
			s.received.Add(1)
			for _, datagram := range answer(from, buf[:n]) {
				_, _ = conn.WriteToUDPAddrPort(datagram, from)
			}
		}
	}()
	return s
}

// EchoUDP starts a server that sends every datagram back.
func EchoUDP(t testing.TB) *DatagramServer {
	t.Helper()
	return ServeUDP(t, func(_ netip.AddrPort, datagram []byte) [][]byte { return [][]byte{datagram} })
}

// Received returns how many datagrams were received.
func (s *DatagramServer) Received() int { return int(s.received.Load()) }

// RefusedUDP returns a loopback address that refuses datagrams: the kernel replies with an ICMP error.
func RefusedUDP(t testing.TB) string {
	t.Helper()
	// The socket keeps the port from other processes. It is connected elsewhere, so it accepts no datagrams.
	conn, err := net.Dial("udp", "127.0.0.1:9")
	if err != nil {
		t.Fatalf("hold a port: %v", err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}
