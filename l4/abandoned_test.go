package l4

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestResetWhileConnecting(t *testing.T) {
	config := &tls.Config{Certificates: []tls.Certificate{weirtest.CA(t).Server("one.test").TLS}}
	for database, want := range map[bool]string{false: "message", true: ""} {
		b := newTestServer(t, 0)
		proceed, received := make(chan struct{}), make(chan []byte, 1)
		server := weirtest.Serve(t, func(conn net.Conn) {
			<-proceed
			data, _ := io.ReadAll(tls.Server(conn, config))
			received <- data
		})
		v, _ := b.pool(upstream.Options{Database: database, TLS: &tls.Config{InsecureSkipVerify: true}}, server.Addr)
		_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
		conn := dial(t, addr)
		send(t, conn, "message")
		weirtest.Eventually(t, patience, func() bool { return server.Accepted() == 1 }, "the server accepts")
		weirtest.Reset(conn)
		b.eachWorker(func(*worker) {}) // the loop sees the reset
		close(proceed)
		if got := string(<-received); got != want {
			t.Errorf("database %t: the server got %q, want %q", database, got, want)
		}
	}
}

func TestHTTPWriteAbandonedInOutageIsDropped(t *testing.T) {
	const post, get = "POST /orders HTTP/1.0\r\n\r\n", "GET / HTTP/1.0\r\n\r\n"
	for _, tt := range []struct {
		health     upstream.Health
		data, want string
	}{{upstream.Down, post, ""}, {upstream.Down, get, get}, {upstream.Up, post, post}} {
		b := newTestServer(t, 0)
		o := upstream.Options{HeldUntil: time.Now().Add(time.Hour), HoldFor: time.Hour, Queue: upstream.QueueOptions{Limit: 1}}
		v, pool := b.pool(o, weirtest.Serve(t, weirtest.Echo).Addr)
		o = pool.Options()
		setHealth := func(h upstream.Health) {
			pool.Backends()[0].SetHealth(h, time.Now())
			pool.Update(o, pool.Backends(), time.Now())
		}
		setHealth(tt.health)
		_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
		conn := dial(t, addr)
		send(t, conn, tt.data)
		b.awaitPhase(queueing, 1)
		if err := conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if tt.want == "" {
			b.awaitPhase(queueing, 0)
		}
		b.eachWorker(func(*worker) {}) // the loop sees the end
		o.HeldUntil = time.Time{}
		setHealth(upstream.Up)
		if got, _ := io.ReadAll(conn); string(got) != tt.want {
			t.Errorf("server %v: got %q, want %q", tt.health, got, tt.want)
		}
	}
}
