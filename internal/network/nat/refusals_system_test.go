//go:build system

package nat

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRefusals checks that datagrams count which a server refuses, and neither those that are too big nor those that a client no longer wants.
func TestRefusals(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	balancer, server, client := network.Host(), network.Host(), network.Host()
	weirtest.Run(balancer.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
	f := New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil)))
	account, now := new(recordingCounters), time.Now()
	f.SetCounters(map[Server]Counters{{"dns", addr("10.99.0.2:80")}: account}, func() bool { return false })
	f.Set([]Service{{Name: "dns", Network: "udp", Addrs: addrs("10.99.0.1:81"), Targets: []Target{{addr("10.99.0.2:80"), 1}}}})
	refused := func() (n int) {
		now = now.Add(refusalInterval)
		balancer.Do(func() { f.step(now) })
		for _, what := range account.lines {
			if what == "refused" {
				n++
			}
		}
		return n
	}
	if n := refused(); n != 0 {
		t.Errorf("%d refusals at first", n)
	}
	ask := func(b []byte) (net.Conn, error) {
		t.Helper()
		conn, err := client.Dial(t.Context(), "udp", "10.99.0.1:81")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		if _, err := conn.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		if b != nil {
			_, err = conn.Read(b)
		}
		return conn, err
	}
	if _, err := ask(make([]byte, 1)); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("the client of a server that does not listen gets %v", err)
	}
	if n := refused(); n != 1 {
		t.Errorf("%d refusals, want 1", n)
	}

	var late net.PacketConn
	var err error
	server.Do(func() { late, err = net.ListenPacket("udp", "10.99.0.2:80") })
	if err != nil {
		t.Fatal(err)
	}
	defer late.Close()
	gone, _ := ask(nil)
	_, from, err := late.ReadFrom(make([]byte, 1))
	if err != nil {
		t.Fatal(err)
	}
	server.Do(func() { err = tooBig(netip.MustParseAddrPort("10.99.0.2:80"), netip.MustParseAddrPort(from.String())) })
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	_, _ = late.WriteTo([]byte("x"), from)
	go func() {
		for b := make([]byte, 1); ; {
			_, from, err := late.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = late.WriteTo(b, from)
		}
	}()
	for range 2 { // then the client's error has passed
		if _, err := ask(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if n := refused(); n != 1 {
		t.Errorf("%d refusals after a datagram was too big and a client has left, want 1", n)
	}
}

// tooBig sends the ICMP error of a router on the way to a server, where the datagram from an address does not fit.
func tooBig(server, from netip.AddrPort) error {
	conn, err := net.Dial("ip4:icmp", from.Addr().String())
	if err != nil {
		return err
	}
	defer conn.Close()
	packet := []byte{3, fragmentationNeeded, 0, 0, 0, 0, 4, 0, 0x45, 0, 0, 29, 0, 0, 0, 0, 64, syscall.IPPROTO_UDP, 0, 0}
	packet = slices.Concat(packet, from.Addr().AsSlice(), server.Addr().AsSlice())
	binary.BigEndian.PutUint16(packet[18:], checksum(packet[8:]))
	packet = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(packet, from.Port()), server.Port())
	packet = append(packet, 0, 9, 0, 0)
	binary.BigEndian.PutUint16(packet[2:], checksum(packet))
	_, err = conn.Write(packet)
	return err
}

func checksum(b []byte) uint16 {
	sum := uint32(0)
	for i := 0; i < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}
	return ^uint16(sum + sum>>16)
}
