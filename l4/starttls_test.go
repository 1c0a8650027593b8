package l4

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

func TestDelayedGreetingOutlastsTheConnectTimeout(t *testing.T) {
	t.Run("begun", func(t *testing.T) { testDelayedGreeting(t, "220-wait\r\n", weirtest.Refused(t)) })
	t.Run("last server", func(t *testing.T) { testDelayedGreeting(t, "") })
}

func testDelayedGreeting(t *testing.T, beginning string, others ...string) {
	b := newTestServer(t, 0)
	server := weirtest.Serve(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, beginning)
		_, _ = io.Copy(io.Discard, conn)
	})
	o := upstream.Options{Connect: upstream.ConnectOptions{Timeout: longTimeout, Retries: 2}}
	v, _ := b.pool(o, append([]string{server.Addr}, others...)...)
	_, addr := b.open(EntrypointOptions{StartTLS: peek.SMTP}, mustTable(t, b.passthrough("one.test", v)))
	conn := dial(t, addr)
	send(t, conn, "STARTTLS\r\n")
	expect(t, conn, "220 ready\r\n220 begin TLS\r\n")
	send(t, conn, string(helloBytes(t, "one.test")))
	b.awaitPhase(negotiating, 1)
	weirtest.Eventually(t, patience, func() (begun bool) {
		b.eachWorker(func(w *worker) { begun = begun || (w.openConns != nil && len(w.openConns.server.Peeked()) > 0) })
		return begun || beginning == ""
	}, "the greeting begins")
	b.elapse(longTimeout + time.Second)
	b.awaitPhase(negotiating, 1)
	b.elapse(greetingDelay)
	b.awaitPhase(negotiating, 0)
}
