//go:build system

package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A reload takes a server away: the connections that last end one after the other within graceTimeOut, and their clients get another one.
func TestConnectionsOfARemovedServerEndEvenly(t *testing.T) {
	onBothPaths(t, func(t *testing.T, s *path) {
		const clients, over = 300, 3 * time.Second
		leaving, staying := s.serve(t, weirtest.Echo), s.serve(t, weirtest.Echo)
		config := fmt.Sprintf(relay, "", ", transport: { lifeCycle: { graceTimeOut: 3s } }", staying.Addr)
		w := s.start(t, strings.Replace(config, "servers: [", fmt.Sprintf("servers: [ { address: %q },", leaving.Addr), 1))
		in := addressOf(t, w, "in")
		h := startHerd(t, s.connect, clients, func() string { return in }, oneByte)
		moving := leaving.Active()
		if (s.by == "relay" && moving != clients/2) || moving < clients/4 { // the kernel chooses at random
			t.Fatalf("%d of %d clients have the server that leaves", moving, clients)
		}
		begun := time.Now()
		s.reload(t, w, config)
		weirtest.Eventually(t, soon, func() bool { return leaving.Active() == 0 && staying.Active() == clients }, "all clients have the other server")
		h.check(begun, over, moving, moving)
	})
}
