package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestBadClients sends invalid or incomplete requests and checks the reason in the access log and the metrics. A valid
// client is served before and after.
func TestBadClients(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, fmt.Sprintf(`
accessLog: { path: %[1]s }
entryPoints:
  tls:   { address: "127.0.0.1:0" }
  plain: { address: "127.0.0.1:0" }
  proxy: { address: "127.0.0.1:0", proxyProtocol: { trustedIPs: ["127.0.0.1"], require: true } }
  tls-hasty:   { address: "127.0.0.1:0", transport: { sniffTimeout: 2s } }
  proxy-hasty: { address: "127.0.0.1:0", transport: { sniffTimeout: 2s }, proxyProtocol: { trustedIPs: ["127.0.0.1"], require: true } }
tcp:
  routers:
    named: { entryPoints: [tls, tls-hasty], rule: "HostSNI(%[2]sshop.test%[2]s)", tls: { passthrough: true }, service: echo }
    any:   { entryPoints: [plain, proxy, proxy-hasty], rule: "HostSNI(%[2]s*%[2]s)", service: echo }
  services: { echo: { loadBalancer: { servers: [ { address: %[3]q } ] } } }
`, log, "`", echo.Addr))
	good := func() {
		t.Helper()
		if got := ask(t, dial(t, addressOf(t, w, "plain")), "hello"); got != "hello" {
			t.Errorf("a good client is answered %q", got)
		}
	}
	good()
	const sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f"
	var cases weirtest.Subtests
	rejected := map[string]float64{} // by series
	for _, tt := range []struct {
		name, entrypoint string
		send             []string // one segment each, with a pause in between
		reason           string
	}{
		{"hello of another handshake type", "tls", []string{"\x16\x03\x01\x00\x04\x02\x00\x00\x00"}, "malformed-hello"},
		{"hello longer than its record says", "tls", []string{"\x16\x03\x01\x00\x06\x01\x00\x00\x02\xff\xff"}, "malformed-hello"},
		{"record of no length", "tls", []string{"\x16\x03\x01\x00\x00"}, "malformed-hello"},
		{"hello without an end", "tls", []string{"\x16\x03\x01\x40\x00\x01\xff\xff\xff" + strings.Repeat("\x00", 1<<17)}, "malformed-hello"},
		{"plain text where only TLS is served", "tls", []string{"GET / HTTP/1.1\r\n\r\n"}, "no-route"},
		{"a PostgreSQL request with bytes behind it", "tls", []string{sslRequest + "\x16\x03"}, "malformed-postgres"},
		{"silence", "tls-hasty", nil, "sniff-timeout"},
		{"silence after a PostgreSQL request", "tls-hasty", []string{sslRequest}, "sniff-timeout"},
		{"a hello drop by drop", "tls-hasty", strings.Split("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", ""), "sniff-timeout"},
		{"no PROXY header", "proxy", []string{"hello\n"}, "malformed-proxy"},
		{"invalid PROXY header", "proxy", []string{"PROXY TCP4 1.2.3.4 nobody 1 2\r\n"}, "malformed-proxy"},
		{"a PROXY header without an end", "proxy", []string{"PROXY TCP4 " + strings.Repeat("1", 200)}, "malformed-proxy"},
		{"half a PROXY header", "proxy-hasty", []string{"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c"}, "sniff-timeout"},
	} {
		rejected[fmt.Sprintf(`weir_entrypoint_rejected_total{entrypoint=%q,reason=%q}`, tt.entrypoint, strings.ReplaceAll(tt.reason, "-", "_"))]++
		cases.Run(t, tt.name, func(t *testing.T) {
			addr, start := addressOf(t, w, tt.entrypoint), time.Now()
			conn := dial(t, addr)
			drip(conn, tt.send)
			if _, err := io.Copy(io.Discard, conn); errors.Is(err, net.ErrClosed) || isTimeout(err) {
				t.Fatalf("weir does not close the connection: %v", err)
			}
			if d := time.Since(start); tt.reason == "sniff-timeout" && d < 1900*time.Millisecond {
				t.Errorf("closed after %v, before its deadline", d)
			}
			var found *record
			weirtest.Eventually(t, soon, func() bool {
				for _, r := range readLog(t, log) {
					if r.ClientAddr == conn.LocalAddr().String() && r.LocalAddr == conn.RemoteAddr().String() {
						found = &r
					}
				}
				return found != nil
			}, "the connection is in the access log")
			if found.Reason != tt.reason || found.ServiceName != "" || found.ServiceAddr != "" {
				t.Errorf("the log says %+v, want reason %s", *found, tt.reason)
			}
		})
	}
	cases.Wait()
	for series, want := range rejected {
		awaitMetric(t, w, series, want)
	}
	good()
}

// drip sends pieces, one per second, until the connection is closed.
func drip(conn net.Conn, pieces []string) {
	for i, piece := range pieces {
		if i > 0 {
			// The delay itself is tested here. It ends early when weir closes the connection.
			_ = conn.SetReadDeadline(time.Now().Add(time.Second))
			if _, err := conn.Read(make([]byte, 1)); !isTimeout(err) {
				break
			}
		}
		if _, err := io.WriteString(conn, piece); err != nil {
			break
		}
	}
	_ = conn.SetReadDeadline(time.Now().Add(soon))
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

// TestBadBackends tests each kind of failing backend on an entrypoint of its own, alone and together with a working one.
func TestBadBackends(t *testing.T) {
	t.Parallel()
	answers := weirtest.Serve(t, weirtest.WhoWhenAsked("good")).Addr
	log := filepath.Join(t.TempDir(), "access.log")
	bad := []struct {
		name, addr string
		got        string // what the client receives
		reset      bool   // the connection ends with a reset
		reason     string
		beside     bool // a working backend next to it serves the client instead
	}{
		{"refuses", weirtest.Refused(t), "", true, "refused", true},
		{"swallows", weirtest.Unanswered(t), "", true, "connect-timeout", true},
		{"resets", weirtest.Serve(t, weirtest.ResetAfter(4)).Addr, "", true, "backend-abort", false},
		{"closes", weirtest.Serve(t, weirtest.Answer("")).Addr, "", false, "done", false},
		{"stalls", weirtest.Serve(t, weirtest.Stall("half")).Addr, "half", false, "idle-timeout", false},
		{"is-silent", weirtest.Serve(t, weirtest.Silent).Addr, "", false, "idle-timeout", false},
	}
	var entrypoints, routers, services strings.Builder
	add := func(name, servers, reason string) { // with a short timeout where one is to expire
		idle, connect := "0s", "1m"
		switch reason {
		case "idle-timeout":
			idle = "4s" // the request and the partial response have to arrive before it expires
		case "connect-timeout":
			connect = "1s"
		}
		fmt.Fprintf(&entrypoints, "  %s: { address: \"127.0.0.1:0\", transport: { idleTimeout: %s } }\n", name, idle)
		fmt.Fprintf(&routers, "    %s: { entryPoints: [%s], rule: \"HostSNI(`*`)\", service: %s }\n", name, name, name)
		fmt.Fprintf(&services, "    %s: { loadBalancer: { servers: [ %s ], connect: { timeout: %s } } }\n", name, servers, connect)
	}
	for _, b := range bad {
		add(b.name, fmt.Sprintf("{ address: %q }", b.addr), b.reason)
		if b.beside {
			add(b.name+"-beside", fmt.Sprintf("{ address: %q }, { address: %q }", b.addr, answers), b.reason)
		}
	}
	w := weirtest.Weir(t, "accessLog: { path: "+log+" }\nentryPoints:\n"+entrypoints.String()+"tcp:\n  routers:\n"+routers.String()+"  services:\n"+services.String())
	logged := func(t *testing.T, entrypoint string, n int) (found []record) {
		weirtest.Eventually(t, soon, func() bool {
			found = slices.DeleteFunc(readLog(t, log), func(r record) bool { return r.Entrypoint != entrypoint })
			return len(found) == n
		}, fmt.Sprintf("%d connections of %s are in the access log", n, entrypoint))
		return found
	}
	var cases weirtest.Subtests
	defer cases.Wait()
	for _, b := range bad {
		cases.Run(t, b.name, func(t *testing.T) {
			got, err := exchange(addressOf(t, w, b.name), "who\n")
			if got != b.got || isTimeout(err) || errors.Is(err, syscall.ECONNRESET) != b.reset {
				t.Errorf("the client gets %q, %v; want %q", got, err, b.got)
			}
			if r := logged(t, b.name, 1)[0]; r.Reason != b.reason || r.ServiceAddr != b.addr {
				t.Errorf("the log says %+v, want reason %s", r, b.reason)
			}
		})
		if !b.beside {
			continue
		}
		cases.Run(t, b.name+" with a working one", func(t *testing.T) {
			const clients = 4
			for range clients {
				conn := dial(t, addressOf(t, w, b.name+"-beside"))
				if got := ask(t, conn, "who"); got != "good" {
					t.Errorf("the client is answered %q", got)
				}
				conn.Close()
			}
			retried := 0
			for _, r := range logged(t, b.name+"-beside", clients) {
				retried += r.RetryAttempts
				if r.ServiceAddr != answers || r.Reason != "done" {
					t.Errorf("the log says %+v", r)
				}
			}
			if retried == 0 {
				t.Error("no retry: the failing backend was never tried")
			}
		})
	}
}

// exchange sends text and returns everything received until the connection ends. The connection may be reset at any time,
// even during the connect.
func exchange(addr, text string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, soon)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(soon)); err != nil {
		return "", err
	}
	_, refusal := io.WriteString(conn, text)
	got, err := io.ReadAll(conn)
	if err == nil {
		err = refusal // a reset is reported once: if by the write, the read returns EOF
	}
	return string(got), err
}
