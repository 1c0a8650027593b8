package exchange

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// oneRequestServer responds to the first request of each connection, and closes the connection at the next byte. The
// channel has the error of that last read.
func oneRequestServer(t *testing.T) (netip.AddrPort, <-chan error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	ends := make(chan error, 100)
	serve := func(conn net.Conn) {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(Patience))
		r := bufio.NewReader(conn)
		req, err := http.ReadRequest(r)
		if err == nil {
			_, _ = io.Copy(io.Discard, req.Body)
			_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			_, err = r.ReadByte()
		}
		ends <- err
	}
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go serve(conn)
		}
	}()
	return ln.Addr().(*net.TCPAddr).AddrPort(), ends
}

func TestFirstPostAvoidsStaleConnection(t *testing.T) {
	addr, _ := oneRequestServer(t)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, loops: 1})
	Clients(t, func(t testing.TB, _ string, client *http.Client) { Ask(t, client, "GET", "http://"+b.Addr, "") })
	Clients(t, func(t testing.TB, version string, client *http.Client) {
		time.Sleep(upstreamconn.StaleAfter + 100*time.Millisecond)
		if got := Ask(t, client, "POST", "http://"+b.Addr, ""); got != "200" {
			t.Errorf("%s: got %q, want 200", version, got)
		}
	})
}

func TestConnectionWithoutReuseIsResetOnlyAfterGet(t *testing.T) {
	addr, ends := oneRequestServer(t)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{MaxIdle: -1}})
	Clients(t, func(t testing.TB, version string, client *http.Client) {
		for method, want := range map[string]error{"GET": syscall.ECONNRESET, "POST": io.EOF} {
			if got := Ask(t, client, method, "http://"+b.Addr, ""); got != "200" {
				t.Fatalf("%s, %s: got %q, want 200", version, method, got)
			}
			if got := <-ends; !errors.Is(got, want) {
				t.Errorf("%s, %s: the server has read %v, want %v", version, method, got, want)
			}
		}
	})
}

func TestNoResendReplaysOnlySafeMethods(t *testing.T) {
	addr, _ := oneRequestServer(t)
	pool := upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience, NoResend: true}}
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Pool: pool, loops: 1})
	Clients(t, func(t testing.TB, version string, client *http.Client) {
		for _, step := range [][2]string{{"GET", "200"}, {"GET", "200"}, {"DELETE", "502"}} {
			if got := Ask(t, client, step[0], "http://"+b.Addr, "")[:3]; got != step[1] {
				t.Errorf("%s, %s: got %s, want %s", version, step[0], got, step[1])
			}
		}
	})
}
