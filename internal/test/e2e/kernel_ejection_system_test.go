//go:build system

package e2e_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// weir finds unanswered connection attempts seconds later. They eject a server only if it has not recovered by then.
func TestKernelEjectsOnlyServersThatStaySilent(t *testing.T) {
	t.Parallel()
	for name, recovers := range map[string]bool{"recovers": true, "stays silent": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const check = "healthCheck: { type: tcp, interval: 100ms, timeout: 2s, fall: 1, rise: 1 }"
			s := newKernelScene(t, 1, "ADDRESS", "", "KEEP", "false", "STRATEGY", "wrr", check, "")
			addr := s.balancers[0].Addr.String() + ":5432"
			heal := s.servers[0].Lose(weirtest.Fault{Protocol: "tcp"})
			s.abandonAttempts(addr, 60)
			if recovers {
				heal()
				s.connectTo(addr, "a")
			}

			first := func() admin.Backend {
				var all []admin.Backend
				s.weirs[0].JSON("/api/v1/backends", &all)
				return all[slices.IndexFunc(all, func(b admin.Backend) bool {
					return b.Service == "db" && b.Address == s.backends[0].Addr
				})]
			}
			weirtest.Eventually(t, time.Minute, func() bool { return first().ConnectFailures >= 5 }, "the attempts are counted")
			ejected := func() bool { return first().Ejections > 0 }
			if !recovers {
				weirtest.Eventually(t, time.Minute, ejected, "the server is ejected")
			} else if weirtest.Poll(2*time.Second, ejected) {
				t.Error("weir has ejected a server that accepts connections again")
			}
		})
	}
}

// abandonAttempts begins n connections at once, and gives them up after a second.
func (s *kernelScene) abandonAttempts(addr string, n int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	var attempts sync.WaitGroup
	for range n {
		attempts.Go(func() {
			if conn, err := s.client.Dial(ctx, "tcp", addr); err == nil {
				conn.Close()
			}
		})
	}
	attempts.Wait()
}
