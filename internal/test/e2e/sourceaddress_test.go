package e2e_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The servers respond with the address that they see. The health check fails unless it uses sourceAddress.
func TestSourceAddress(t *testing.T) {
	t.Parallel()
	tcp := weirtest.Serve(t, func(conn net.Conn) { weirtest.Who(conn.RemoteAddr().(*net.TCPAddr).IP.String())(conn) })
	udp := weirtest.ServeUDP(t, func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{[]byte(from.Addr().String())} })
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RemoteAddr) }))
	defer web.Close()
	config := fmt.Sprintf(`
listen:
  tcp: { address: "127.0.0.1:0", sourceAddress: SOURCE, servers: [%q], healthCheck: { expect: SOURCE, interval: 1m, timeout: 1m } }
  udp: { address: "127.0.0.1:0/udp", responses: 1, sourceAddress: SOURCE, servers: [%q] }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { web: { rule: 'PathPrefix("/")', service: web } }
  services: { web: { loadBalancer: { sourceAddress: SOURCE, servers: [ { url: %q } ] } } }
`, tcp.Addr, udp.Addr, web.URL)
	w := weirtest.Weir(t, strings.ReplaceAll(config, "SOURCE", "127.0.0.5"))
	check := func(source string) {
		awaitHealth(t, w, tcp.Addr, "up")
		wantGreeting(t, dial(t, addressOf(t, w, "tcp")), source)

		conn := dial(t, addressOf(t, w, "web"))
		send(t, conn, "GET / HTTP/1.0\r\nHost: a\r\n\r\n")
		if got, err := io.ReadAll(conn); !strings.Contains(string(got), source) {
			t.Errorf("HTTP: got %q and %v, want %s", got, err, source)
		}

		flow, err := net.Dial("udp", addressOf(t, w, "udp"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { flow.Close() })
		_ = flow.SetDeadline(time.Now().Add(soon))
		send(t, flow, "a")
		got := make([]byte, len(source))
		if n, err := flow.Read(got); string(got[:n]) != source {
			t.Errorf("UDP: got %q and %v, want %s", got, err, source)
		}
	}
	check("127.0.0.5")
	w.Reload(strings.ReplaceAll(config, "SOURCE", "127.0.0.6"))
	check("127.0.0.6")
}
