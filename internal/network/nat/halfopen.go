package nat

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// handshakeGrace is how long a server may take to accept connections that started before it was taken out.
const handshakeGrace = time.Second

// markUnresponsive records that a server gets no new connections and may not respond to pending handshakes.
func (f *Forwarder) markUnresponsive(s server, now time.Time) {
	if _, known := f.unresponsive[s]; !known {
		f.unresponsive[s] = now.Add(handshakeGrace)
	}
}

// endHalfOpen deletes connections that unresponsive servers have not accepted, and returns the time until the next
// call. Clients retransmit a SYN for minutes, and the next one then reaches another server.
func (f *Forwarder) endHalfOpen(now time.Time) (wait time.Duration) {
	wait = checkInterval
	due := make(map[uint32]bool) // by server number
	for s, at := range f.unresponsive {
		switch {
		case at.IsZero():
		case now.Before(at):
			wait = min(wait, at.Sub(now))
		default:
			f.unresponsive[s] = time.Time{}
			due[f.marks.numbers[s]] = true
		}
	}
	if len(due) == 0 {
		return wait
	}
	var unanswered []tuple
	err := f.kernel.eachFlow(func(fl *flow) {
		if fl.protocol == unix.IPPROTO_TCP && fl.state == synSent && due[fl.mark&numberMask] {
			unanswered = append(unanswered, fl.tuple())
		}
	})
	if err == nil {
		err = f.kernel.deleteFlows(unanswered)
	}
	if err != nil {
		f.logError(fmt.Errorf("cannot move clients away from unresponsive servers: %w", err))
		for n := range due {
			if s, known := f.marks.servers[n]; known {
				f.unresponsive[s] = now.Add(retryDelay)
			}
		}
		return min(wait, retryDelay)
	}
	return wait
}
