package l4

import (
	"crypto/tls"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// A client whose ClientHello waits for memory is not silent, so it must not go to the plaintext route.
func TestPostponedHelloOutlastsTheTimeout(t *testing.T) {
	b, ca := newTestServer(t, 0), weirtest.CA(t)
	named, _ := b.pool(upstream.Options{}, weirtest.ServeTLS(t, ca.Server("one.test"), weirtest.Echo).Addr)
	plain, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	table := mustTable(t, b.passthrough("one.test", named), b.catchAll(plain))
	_, addr := b.open(EntrypointOptions{SniffTimeout: longTimeout}, table)
	conn := tls.Client(dial(t, addr), &tls.Config{ServerName: "one.test", RootCAs: ca.Pool()})
	b.awaitPhase(sniffing, 1)
	fill := func(percent int64) {
		b.eachConn(func(c *downstreamConn) { c.client.Loop().Memory().Adjust(100<<30, percent<<30) })
	}

	fill(89)
	done := make(chan error, 1)
	go func() { done <- conn.Handshake() }()
	weirtest.Eventually(t, patience, func() bool {
		var postponed atomic.Bool
		b.eachConn(func(c *downstreamConn) { postponed.Store(c.client.Postponed()) })
		return postponed.Load()
	}, "the ClientHello is postponed")
	b.elapse(longTimeout + time.Second)
	fill(0)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}
