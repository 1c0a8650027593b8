package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Unfinished heads of several times the memory limit are dropped, and weir says so.
func TestOverloadIsShedAndReported(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w := weirtest.Weir(t, site(", transport: { respondingTimeouts: { readTimeout: 10m } }", "", server)+"engine: { maxMemoryBytes: 32MiB }")
	web := addressOf(t, w, "web")
	head := "GET / HTTP/1.1\r\nHost: a\r\n" + strings.Repeat("X: "+strings.Repeat("x", 4000)+"\r\n", 5)
	for range 800 {
		if conn, err := connect(web); err == nil { // weir may refuse or reset any of them
			defer conn.Close()
			_, _ = io.WriteString(conn, head)
		}
	}
	weirtest.Await(t, soon, func() string {
		m := metrics(t, w)
		if m[`weir_overload_actions_total{action="drop_stalled"}`] == 0 || m["weir_overload_level"] > 3 || m["weir_memory_limit_bytes"] != 32<<20 {
			return fmt.Sprintf("the level is %v, with %v bytes of traffic", m["weir_overload_level"], m["weir_memory_traffic_bytes"])
		}
		return ""
	})
	weirtest.Eventually(t, soon, func() bool { return webClient(web)() == nil }, "weir serves other clients")
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(w.Log(), "memory is short") && strings.Contains(w.Log(), "raise engine.maxMemoryBytes")
	}, "the log names the cause and the fix")
}
