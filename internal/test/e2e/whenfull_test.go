package e2e_test

import (
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The server has the same limit and no queue, so a client that is admitted too early fails.
const waitingConfig = `
engine: { loops: 3, whenFull: wait, maxConnections: %d }
listen:
  in: { address: %q, maxConnections: %d, queue: { limit: 0 }, connect: { timeout: 1m }, servers: [ { address: %q, maxConnections: %d } ] }
`

func wantGreeting(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	if got, err := readLine(conn); got != want {
		t.Errorf("got the greeting %q and %v, want %q", got, err, want)
	}
}

func TestClientsWaitAtLimits(t *testing.T) {
	t.Parallel()
	for _, limit := range []struct{ engine, entrypoint int }{{2, 0}, {0, 2}} {
		server, addr := weirtest.Serve(t, weirtest.Who("a")), weirtest.FreeAddr(t)
		weirtest.Weir(t, fmt.Sprintf(waitingConfig, limit.engine, addr, limit.entrypoint, server.Addr, 2))
		var conns []net.Conn
		for range 100 {
			conns = append(conns, dial(t, addr))
		}
		var clients sync.WaitGroup
		for _, conn := range conns {
			clients.Go(func() {
				wantGreeting(t, conn, "a")
				conn.Close()
			})
		}
		clients.Wait()
	}
}

func TestWaitingClientsSurviveChanges(t *testing.T) {
	t.Parallel()
	server, addr := weirtest.Serve(t, weirtest.Who("a")), weirtest.FreeAddr(t)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(waitingConfig, 0, addr, 1, server.Addr, 0))
	first := dial(t, addr)
	wantGreeting(t, first, "a")
	second := dial(t, addr)
	w.Reload(fmt.Sprintf(waitingConfig, 0, addr, 2, server.Addr, 0))
	wantGreeting(t, second, "a")
	third := dial(t, addr)
	upgradeWeir(t, w)
	first.Close()
	wantGreeting(t, third, "a")
}
