package nat

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// answerWithin is how long a server may take to accept connections that clients have begun before it was taken out.
const answerWithin = time.Second

// noteUnresponsive notes that a server gets no new connections and may not respond to those that have just begun.
func (f *Forwarder) noteUnresponsive(s server, now time.Time) {
	if _, known := f.unresponsive[s]; !known {
		f.unresponsive[s] = now.Add(answerWithin)
	}
}

// endUnanswered deletes connections that such servers have not answered, and returns when it is due again. Clients repeat the first packet for
// minutes, and the next one leads them to another server then.
func (f *Forwarder) endUnanswered(now time.Time) (pause time.Duration) {
	pause = checkEvery
	due := make(map[uint32]bool) // by the number of the server
	for s, at := range f.unresponsive {
		switch {
		case at.IsZero():
		case now.Before(at):
			pause = min(pause, at.Sub(now))
		default:
			f.unresponsive[s] = time.Time{}
			due[f.marks.numbers[s]] = true
		}
	}
	if len(due) == 0 {
		return pause
	}
	var unanswered []endpoints
	err := eachFlow(func(each *flow) {
		if each.protocol == unix.IPPROTO_TCP && each.state == synSent && due[each.mark&numberMask] {
			unanswered = append(unanswered, each.endpoints())
		}
	})
	if err == nil {
		err = deleteFlows(unanswered)
	}
	if err != nil {
		f.report(fmt.Errorf("cannot lead clients away from servers that do not answer: %w", err))
	}
	return pause
}
