package l4

import (
	"net"
	"testing"

	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// A client's first ACK waits for its report, so a lone client's report must not wait for a timer.
func TestFirstNewClientIsReportedAtOnce(t *testing.T) {
	b := newTestServerWith(t, Options{Loops: 1})
	b.SetSweeper(sweep.New(sweep.Options{}))
	v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Greet("hello\n")).Addr)
	_, addr := b.open(EntrypointOptions{ReportClients: true}, mustTable(t, b.catchAll(v)))
	wantLastReport := func(client net.Conn) {
		t.Helper()
		b.eachWorker(func(w *worker) {
			if got := w.newClients.ends; len(got) != 1 || got[0].Peer.String() != client.LocalAddr().String() {
				t.Errorf("the last report has %v, want only %v", got, client.LocalAddr())
			}
		})
	}
	defer b.pauseTimers()()
	first := dial(t, addr)
	expect(t, first, "hello\n")
	second := dial(t, addr)
	expect(t, second, "hello\n")
	wantLastReport(first)
	b.elapse(reportOverdueAfter)
	wantLastReport(second)
}
