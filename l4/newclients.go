package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/sweep"
)

// newClients reports a worker's new connections to the sweeper: the first in a tick of the timers at once, and the others
// together when the tick ends. If this host dies, a client whose request was acknowledged waits forever, unless the next
// owner of the virtual IP knows that client. The ACK therefore waits for the report, or for the response. A client
// without an ACK retransmits, which reveals it.
type newClients struct {
	worker   *worker
	timer    eventloop.Timer
	since    time.Time // connections that began earlier need no report
	accepted int       // since then
	ends     []sweep.End
}

// begin starts an accepted connection.
func (n *newClients) begin(w *worker, set *settings, ln *eventloop.Listener, fd int, from netip.AddrPort) {
	report := set.ReportClients && w.sweeper != nil
	ln.DelayAcks(report)
	first := report && !n.timer.Armed()
	if first {
		n.worker, n.since, n.accepted = w, time.Now(), 0
		w.loop.Arm(&n.timer, 0, n)
	}
	n.accepted++
	w.newConn().begin(set, ln, fd, from)
	if first {
		n.report()
	}
}

// reportOverdueAfter is the delay of the timer from which the process must have been paused.
const reportOverdueAfter = 100 * time.Millisecond

// reportIfOverdue is called before a reset. After a pause, the virtual IP may be gone, so that the client misses the reset.
func (n *newClients) reportIfOverdue() {
	if n.timer.Armed() && time.Since(n.since) > reportOverdueAfter {
		n.worker.loop.Disarm(&n.timer)
		n.report()
	}
}

// Expired ends a tick.
func (n *newClients) Expired(*eventloop.Timer) { n.report() }

// report reports the new connections that are still open.
func (n *newClients) report() {
	n.ends = n.ends[:0]
	for c, left := n.worker.openConns, n.accepted; c != nil && left > 0; c, left = c.next, left-1 {
		if c.start.Before(n.since) || !c.settings.ReportClients {
			continue
		}
		n.ends = append(n.ends, sweep.ClientEnd(c.client.Local(), c.peer()))
		c.client.Acknowledge()
	}
	n.since, n.accepted = time.Now(), 0
	n.worker.sweeper.Accepted(n.ends)
}
