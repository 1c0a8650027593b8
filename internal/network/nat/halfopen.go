package nat

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// handshakeGrace is how long a server may take to accept connections that started before it was taken out.
const handshakeGrace = time.Second

// halfOpenCleaner moves clients away from servers that do not complete their handshakes.
type halfOpenCleaner struct {
	kernel *kernel
	rules  *ruleset
	report *reporter

	unresponsive map[server]time.Time // when half-open connections are deleted; zero once done
}

func (c *halfOpenCleaner) forget(s server) { delete(c.unresponsive, s) }

// markUnresponsive records that a server gets no new connections and may not respond to pending handshakes.
func (c *halfOpenCleaner) markUnresponsive(s server, now time.Time) {
	if _, known := c.unresponsive[s]; !known {
		c.unresponsive[s] = now.Add(handshakeGrace)
	}
}

// step deletes connections that unresponsive servers have not accepted, and returns the time until the next
// call. Clients retransmit a SYN for minutes, and the next one then reaches another server.
func (c *halfOpenCleaner) step(now time.Time) (wait time.Duration) {
	wait = checkInterval
	due := make(map[uint32]bool) // by server number
	for s, at := range c.unresponsive {
		switch {
		case at.IsZero():
		case now.Before(at):
			wait = min(wait, at.Sub(now))
		default:
			c.unresponsive[s] = time.Time{}
			due[c.rules.marks.numbers[s]] = true
		}
	}
	if len(due) == 0 {
		return wait
	}
	var unanswered []tuple
	err := c.kernel.eachFlow(func(fl *flow) {
		if fl.protocol == unix.IPPROTO_TCP && fl.state == synSent && due[fl.mark&numberMask] {
			unanswered = append(unanswered, fl.tuple())
		}
	})
	if err == nil {
		err = c.kernel.deleteFlows(unanswered)
	}
	if err != nil {
		c.report.logError(fmt.Errorf("cannot move clients away from unresponsive servers: %w", err))
		for n := range due {
			if s, known := c.rules.marks.servers[n]; known {
				c.unresponsive[s] = now.Add(retryDelay)
			}
		}
		return min(wait, retryDelay)
	}
	return wait
}
