package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const upgradeHeaders = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"

func echoAfterUpgrade(conn net.Conn) {
	in := bufio.NewReader(conn)
	if _, err := http.ReadRequest(in); err == nil {
		_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgradeHeaders)
		_, _ = io.Copy(conn, in)
	}
}

func TestRenameWithChangedAddressKeepsWebSockets(t *testing.T) {
	t.Parallel()
	server, port := weirtest.Serve(t, echoAfterUpgrade).Addr, fmt.Sprint(":", weirtest.FreePort(t))
	text := func(name, addr string) string {
		return fmt.Sprintf(`
entryPoints: { %[1]s: { address: %[2]q } }
http:
  routers: { %[1]s: { rule: "PathPrefix(`+"`/`"+`)", service: %[1]s } }
  services: { %[1]s: { loadBalancer: { servers: [ { url: "http://%[3]s" } ]%[4]s } } }
`, name, addr, server, weirtest.LongTimeouts(""))
	}
	r := start(t, text("old", port))
	kept, lost := dial(t, "127.0.0.1"+port), dial(t, "127.0.0.2"+port)
	for _, c := range []*lineClient{kept, lost} {
		fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: app\r\n"+upgradeHeaders)
		if status, _ := c.answer(); status != http.StatusSwitchingProtocols {
			t.Fatalf("status %d, want 101", status)
		}
	}
	const frame = "\x81\x03hi" // say adds the third byte
	for _, next := range []string{text("narrow", "127.0.0.1"+port), text("wide", "0.0.0.0"+port)} {
		r.mustReload(next)
		r.endDraining()
		lost.waitClosed()
		if got := kept.say(frame); got != frame {
			t.Fatalf("got %q, want %q", got, frame)
		}
	}
	r.mustReload(text("elsewhere", "127.0.0.2"+port))
	r.endDraining()
	kept.waitClosed()
}
