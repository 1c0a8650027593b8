package e2e_test

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The old process has copies of the listening sockets, which would hide the wider address from the clients.
func TestChangedAddressEndsProbation(t *testing.T) {
	t.Parallel()
	server, port := weirtest.Serve(t, tellPort), weirtest.FreePort(t)
	config := func(host string) string {
		return fmt.Sprintf(`listen: { in: { address: "%s:%d", servers: [ %q ] } }`, host, port, server.Addr)
	}
	w := weirtest.WeirToUpgrade(t, config("127.0.0.1"))
	upgradeWeir(t, w, "--probation", "1h")
	w.Write(config(""))
	if status, body := w.Post("/api/v1/reload", ""); status != 200 {
		t.Fatalf("reload: %d %s", status, body)
	}
	awaitLogged(t, w.Log, "the replaced process has ended")
	ask(t, dial(t, fmt.Sprint("127.0.0.1:", port)), "after the reload")
}
