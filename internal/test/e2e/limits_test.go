package e2e_test

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// residentKiB returns the resident memory of a process.
func residentKiB(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("no VmRSS in %s", text)
	return 0
}

// TestFewDescriptors starts weir with a low descriptor limit. It must refuse excess connections at once, count them, and
// keep serving the others.
func TestFewDescriptors(t *testing.T) {
	t.Parallel()
	const rejected = `weir_entrypoint_rejected_total{entrypoint="in",reason="limit"}`
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirWithFiles(t, 128, fmt.Sprintf(relay, "", "", echo.Addr))
	addr := addressOf(t, w, "in")
	limit := int(metrics(t, w)["weir_max_connections"])
	if limit < 1 || limit > 64 {
		t.Fatalf("weir with 128 descriptors allows %d connections, each of which takes two", limit)
	}
	conns := make([]net.Conn, limit)
	for i := range conns {
		conns[i] = dial(t, addr)
		ask(t, conns[i], "hello")
	}
	for range 10 {
		if got, err := exchange(addr, "hello\n"); got != "" || isTimeout(err) {
			t.Errorf("a connection too many gets %q, %v", got, err)
		}
	}
	for _, conn := range conns {
		if got := ask(t, conn, "still there"); got != "still there" {
			t.Errorf("an open connection answers %q", got)
		}
	}
	awaitMetric(t, w, rejected, 10)
	conns[0].Close()
	awaitMetric(t, w, "weir_active_connections", float64(limit-1))
	if got := ask(t, dial(t, addr), "room again"); got != "room again" {
		t.Errorf("answer %q", got)
	}
	if log := w.Log(); strings.Contains(log, "out of file descriptors") {
		t.Errorf("weir ran out of descriptors below its own limit: %s", log)
	}
}
