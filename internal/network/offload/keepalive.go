package offload

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop"
)

// silence is the keep-alive state of a peer.
type silence struct {
	probeAt time.Time
	probes  int // without a response
}

// silences has the client's and the server's state.
type silences [2]silence

// keepAlive sends the probes that are due. It returns an error if a peer has ignored too many.
func (c *Conn) keepAlive(now time.Time) eventloop.End {
	var heard [2]bool
	for side := range heard {
		heard[side] = c.flow.Peers[side].Heard.Swap(0) != 0
	}
	due, end := c.silence.advance(now, heard, c.handler)
	for side := range due {
		if due[side] {
			c.worker.kernel.probe(c.flow, side)
		}
	}
	return end
}

// advance returns the peers to probe, or an error.
func (s *silences) advance(now time.Time, heard [2]bool, d eventloop.ProbeDelayer) (due [2]bool, _ eventloop.End) {
	for side := range s {
		switch p := &s[side]; {
		case heard[side]:
			*p = silence{probeAt: now.Add(probeAfter)}
		case now.Before(p.probeAt):
		case side == client && p.probes == 0 && now.Sub(p.probeAt) < d.ProbeDelay():
		case p.probes == maxProbes:
			return [2]bool{}, eventloop.End{By: relaySides[side], Err: unix.ETIMEDOUT}
		default:
			*p = silence{now.Add(checkInterval), p.probes + 1}
			due[side] = true
		}
	}
	// If another node has seen the FINs, both peers may be in TIME_WAIT. They then respond to probes, and each probe
	// restarts both timers. Only probes at the same time leave a gap in which the timers expire.
	due[server] = due[server] || due[client]
	return due, eventloop.End{}
}
