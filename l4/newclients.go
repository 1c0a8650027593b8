package l4

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/sweep"
)

// newClients reports a worker's new connections to the sweeper at the next tick of the timers. If this host dies, a
// client whose request was acknowledged waits forever, unless the next owner of the virtual IP knows that client. The
// ACK therefore waits for the report, or for the response. A client without an ACK retransmits, which reveals it.
type newClients struct {
	worker   *worker
	timer    eventloop.Timer
	since    time.Time // when the timer was armed
	accepted int       // since then
	ends     []sweep.End
}

// add is called before a connection begins.
func (n *newClients) add(w *worker, ln *eventloop.Listener, report bool) {
	report = report && w.sweeper != nil
	ln.DelayAcks(report)
	if report && !n.timer.Armed() {
		n.worker, n.since, n.accepted = w, time.Now(), 0
		w.loop.Arm(&n.timer, 0, n)
	}
	n.accepted++
}

// reportOverdueAfter is the delay of the timer from which the process must have been paused.
const reportOverdueAfter = 100 * time.Millisecond

// reportIfOverdue is called before a reset. After a pause, the virtual IP may be gone, so that the client misses the reset.
func (n *newClients) reportIfOverdue() {
	if n.timer.Armed() && time.Since(n.since) > reportOverdueAfter {
		n.worker.loop.Disarm(&n.timer)
		n.Expired(nil)
	}
}

// Expired reports the connections that are still open.
func (n *newClients) Expired(*eventloop.Timer) {
	n.ends = n.ends[:0]
	for c, left := n.worker.openConns, n.accepted; c != nil && left > 0; c, left = c.next, left-1 {
		if c.start.Before(n.since) || !c.settings.ReportClients {
			continue
		}
		n.ends = append(n.ends, sweep.ClientEnd(c.client.Local(), c.peer()))
		c.client.Acknowledge()
	}
	n.worker.sweeper.Accepted(n.ends)
}
