//go:build system

package e2e_test

import (
	"net"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestReloadAddsAndRemovesEntrypoints(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		one, two := s.serve(t, weirtest.WhoWhenAsked("one")), s.serve(t, weirtest.WhoWhenAsked("two"))
		first := tcpSite{"first", "127.0.0.1:0", one.Addr}
		second := tcpSite{"second", s.balancer.Addr.String() + ":7000", two.Addr}
		w := s.start(t, tcpSites(first))
		addr := addressOf(t, w, "first")
		old := s.dial(t, addr)
		ask(t, old, "who")
		if !s.refuses(t, second.address) {
			t.Fatal("the address of the second entrypoint is in use")
		}

		s.reload(t, w, tcpSites(first, second))
		if got := ask(t, s.dial(t, second.address), "who"); got != "two" {
			t.Errorf("the new entrypoint reaches %q", got)
		}
		if got := addressOf(t, w, "first"); got != addr {
			t.Errorf("the first entrypoint moved from %s to %s", addr, got)
		}
		staying := s.dial(t, second.address)
		ask(t, staying, "who")

		s.reload(t, w, tcpSites(first))
		if !s.refuses(t, second.address) {
			t.Error("the removed entrypoint still listens")
		}
		for name, conn := range map[string]net.Conn{"one": old, "two": staying} {
			if got := ask(t, conn, "who"); got != name {
				t.Errorf("the connection to %s answers %q", name, got)
			}
		}
		awaitMetric(t, w, `weir_entrypoint_connections_total{entrypoint="first"}`, 1) // from before the reloads
	})
}
