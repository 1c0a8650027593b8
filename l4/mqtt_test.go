package l4

import (
	"io"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestAbandonedMQTTLoginIsDropped(t *testing.T) {
	const login = "\x10\x0c\x00\x04MQTT\x04\x02\x00\x00\x00\x00"
	for data, delivered := range map[string]bool{
		login: false, login + "\xe0\x00": false, login + "\x30\x04\x00\x01tm": true, "\x10\xff": true, "log line": true,
	} {
		b := newTestServer(t, 0)
		o := upstream.Options{HeldUntil: time.Now().Add(time.Hour), Queue: upstream.QueueOptions{Limit: 1}}
		v, pool := b.pool(o, weirtest.Serve(t, weirtest.Echo).Addr)
		_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
		conn := dial(t, addr)
		send(t, conn, data)
		b.awaitPhase(queueing, 1)
		if err := conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if !delivered {
			b.awaitPhase(queueing, 0)
			continue
		}
		b.eachWorker(func(*worker) {}) // the loop sees the end
		o = pool.Options()
		o.HeldUntil = time.Time{}
		pool.Update(o, pool.Backends(), time.Now())
		if got, err := io.ReadAll(conn); string(got) != data {
			t.Errorf("got %q and %v, want %q", got, err, data)
		}
	}
}
