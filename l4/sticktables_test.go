package l4

import (
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// stickEntry is a stick table in which all keys share one entry.
type stickEntry struct{ server atomic.Uint64 }

func (e *stickEntry) Lookup(uint64) uint64            { return e.server.Load() }
func (e *stickEntry) Swap(_, old, server uint64) bool { return e.server.CompareAndSwap(old, server) }

func TestTimeoutMovesClientOnlyToServerThatResponds(t *testing.T) {
	t.Parallel()
	for other, responds := range map[string]bool{weirtest.Unanswered(t): false, weirtest.Serve(t, weirtest.Echo).Addr: true} {
		b, entry := newTestServer(t, 0), new(stickEntry)
		o := upstream.Options{Stick: entry, Connect: upstream.ConnectOptions{Timeout: longTimeout, Retries: 1}}
		v, pool := b.pool(o, weirtest.Unanswered(t), other)
		for _, backend := range pool.Backends() {
			if backend.Addr().String() != other {
				pool.Remember(0, nil, backend)
			}
		}
		before := entry.Lookup(0)
		_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
		conn := dial(t, addr)
		b.expire(connecting)
		if responds {
			send(t, conn, "ping")
			expect(t, conn, "ping")
		} else {
			b.expire(connecting)
			b.wantReason(accesslog.ConnectTimeout)
		}
		if moved := entry.Lookup(0) != before; moved != responds {
			t.Errorf("the other server responds: %v; the client has moved: %v", responds, moved)
		}
	}
}
