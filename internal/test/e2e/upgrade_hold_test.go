package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUpgradeKeepsHolds upgrades a weir that holds a service: clients wait at the old and at the new process, and one release lets both in.
func TestUpgradeKeepsHolds(t *testing.T) {
	t.Parallel()
	server := weirtest.Serve(t, weirtest.Who("server"))
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", server.Addr))
	addr := addressOf(t, w.WeirProcess, "in")
	if r := weir(t, "hold", "echo", "--for", "1m", "--admin", w.Admin); r.code != 0 {
		t.Fatalf("weir hold exits with %d: %s%s", r.code, r.stdout, r.stderr)
	}
	answers := make(chan string, 2)
	wait := func() {
		conn := dial(t, addr)
		go func() {
			_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
			greeting := make([]byte, 7)
			n, err := conn.Read(greeting)
			answers <- fmt.Sprint(string(greeting[:n]), err)
		}()
	}
	waiting := func() bool {
		_, held := w.Get("/api/v1/holds")
		return strings.Contains(held, `"waiting": 1`)
	}
	wait()
	weirtest.Eventually(t, soon, waiting, "the first client waits")
	upgradeWeir(t, w)
	wait()
	weirtest.Eventually(t, soon, waiting, "the second one waits at the new process")
	if server.Accepted() != 0 {
		t.Error("a client has reached the server")
	}
	if r := weir(t, "release", "echo", "--admin", w.Admin); r.code != 0 {
		t.Fatalf("weir release exits with %d: %s%s", r.code, r.stdout, r.stderr)
	}
	for range 2 {
		if got := <-answers; got != "server\n<nil>" {
			t.Errorf("a client got %q", got)
		}
	}
}
