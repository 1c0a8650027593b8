package e2e_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A WebSocket whose server is taken away is told so. One whose service stays goes on, whatever else changes.
func TestWebSocketOfARemovedServer(t *testing.T) {
	t.Parallel()
	leaving, staying := goWebSocket(t), goWebSocket(t)
	config := func(names ...string) string {
		servers := map[string]string{"stay": staying, "leave": leaving}
		var routers, services strings.Builder
		for _, name := range names {
			fmt.Fprintf(&routers, "    %[1]s: { rule: \"Path(`/%[1]s`)\", service: %[1]s }\n", name)
			fmt.Fprintf(&services, "    %s: { loadBalancer: { servers: [ { url: \"http://%s\" } ] } }\n", name, servers[name])
		}
		return "entryPoints: { web: { address: \"127.0.0.1:0\", transport: { lifeCycle: { graceTimeOut: 2s } } } }\n" +
			"http:\n  routers:\n" + routers.String() + "  services:\n" + services.String()
	}
	w := weirtest.Weir(t, config("stay", "leave"))
	addr := addressOf(t, w, "web")
	stays, leaves := upgrade(t, dial(t, addr), "/stay"), upgrade(t, dial(t, addr), "/leave")
	w.Reload(config("stay"))
	if kind, payload, err := readFrame(leaves); err != nil || kind != closeFrame || binary.BigEndian.Uint16(payload) != 1001 {
		t.Errorf("the WebSocket of the removed server ends with frame %d %x, %v", kind, payload, err)
	}
	if err := writeFrame(stays, textFrame, []byte("still here"), true); err != nil {
		t.Fatal(err)
	}
	if _, payload, err := readFrame(stays); err != nil || string(payload) != "still here" {
		t.Errorf("the other WebSocket answers %q, %v", payload, err)
	}
}

// Requests that wait for a server when weir is told to stop are served if it comes back in time.
func TestStopWaitsForHeldRequests(t *testing.T) {
	t.Parallel()
	addr := weirtest.FreeAddr(t)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: 20s } } } }
http:
  routers: { web: { rule: "PathPrefix(%s)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://%s" } ], holdFor: 1m } } }
`, "`/`", addr))
	conn := dial(t, addressOf(t, w, "web"))
	send(t, conn, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, soon, func() bool {
		var services []struct{ Waiting int }
		w.JSON("/api/v1/services", &services)
		return len(services) == 1 && services[0].Waiting == 1
	}, "the request waits")
	w.Signal(syscall.SIGTERM)
	awaitStopping(t, w)
	weirtest.ServeAt(t, addr, answerAll)
	if line, err := readLine(conn); err != nil || !strings.HasPrefix(line, "HTTP/1.1 200") {
		t.Errorf("the request that waited gets %q, %v", line, err)
	}
	_ = conn.Close()
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("weir exits with %d", code)
	}
}
