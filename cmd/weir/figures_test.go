package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// listOf returns the JSON output of a command line.
func listOf[T any](t *testing.T, address, line string) (list []T) {
	t.Helper()
	_, out, stderr := weir(append(strings.Fields(line), "-o", "json", "--admin", address)...)
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatalf("weir %s: %v\n%s", line, err, stderr)
	}
	return list
}

// dialOnly connects to the only entrypoint.
func dialOnly(t *testing.T, address string) net.Conn {
	t.Helper()
	e := listOf[admin.Entrypoint](t, address, "entrypoints")[0]
	conn, err := net.Dial(e.Protocol, e.Address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func roundTrip(t *testing.T, conn net.Conn, message string) {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, _ = io.WriteString(conn, message) // the read fails too
	if _, err := io.ReadFull(conn, make([]byte, len(message))); err != nil {
		t.Fatal(err)
	}
}

func TestIdleTimeAndPeak(t *testing.T) {
	for network, servers := range map[string][2]string{
		"tcp": {weirtest.Serve(t, weirtest.Echo).Addr, weirtest.Serve(t, weirtest.Echo).Addr},
		"udp": {weirtest.EchoUDP(t).Addr, weirtest.EchoUDP(t).Addr},
	} {
		address := serve(t, fmt.Sprintf("listen: { a: { address: '127.0.0.1:0/%s', servers: [%q, %q], strategy: wrr } }\n",
			network, servers[0], servers[1]))
		older, newer := dialOnly(t, address), dialOnly(t, address)
		roundTrip(t, older, "x")
		roundTrip(t, newer, "x")
		time.Sleep(1200 * time.Millisecond)
		roundTrip(t, older, "x")
		list := listOf[admin.Connection](t, address, "connections --sort idle")
		if len(list) != 2 || list[0].Client != newer.LocalAddr().String() || *list[0].IdleSeconds < 1 {
			t.Errorf("%s: got %+v, want the newer connection first, idle for a second", network, list)
		}
		expect(t, address, expectation{"connections", exitOK, "NODE  IDLE", ""}, expectation{"top", exitOK, "", "tcpdump"},
			expectation{"connections close --all --yes", exitOK, "closed 2", ""},
			expectation{"services", exitOK, "PEAK ACTIVE", ""})
		if got := listOf[admin.Service](t, address, "services")[0].Peak; got != 2 {
			t.Errorf("%s: got the peak %d, want 2", network, got)
		}
	}
}

func TestFiguresOfDNS(t *testing.T) {
	silent := weirtest.ServeUDP(t, func(netip.AddrPort, []byte) [][]byte { return nil })
	working := weirtest.ServeUDP(t, func(_ netip.AddrPort, query []byte) [][]byte {
		query[2] |= 0x80
		return [][]byte{query}
	})
	address := serve(t, fmt.Sprintf("listen: { ns: { address: '127.0.0.1:0/udp', servers: [%q, %q], "+
		"protocol: dns, affinity: none, strategy: wrr } }\n", silent.Addr, working.Addr))
	conn := dialOnly(t, address)
	for range 2 {
		roundTrip(t, conn, "id\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x01a\x00\x00\x01\x00\x01")
	}
	table := renderTables(listOf[admin.Service](t, address, "services"), time.Now())[0]
	cell := func(title string) string { return table[1][slices.Index(table[0], title)] }
	if cell("MOVED") != "0" || cell("RETRIES") == "-" {
		t.Errorf("got %q, want retries and no moves", table)
	}
	_, port, _ := net.SplitHostPort(conn.RemoteAddr().String())
	expect(t, address, expectation{"top", exitOK, "udp dst portrange " + port, ""},
		expectation{"connections ns", exitOK, "tcpdump", ""},
		expectation{"connections --protocol tcp", exitOK, "", "tcpdump"})
}
