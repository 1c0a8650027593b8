package downstreamconn

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
)

const (
	RenewalStep = 10 * time.Millisecond // between two clients, on all loops together
	renewalTime = 10 * time.Minute      // limit of the whole renewal
)

// StartRenewal is called before Renew is on the loops: it tells connections whose handshake is in progress.
func (e *Entrypoint) StartRenewal() { e.renewals.Add(1) }

// Renew closes the connections of an entrypoint that are outdated, because another certificate or other TLS options hold for them
// now. They close one after the other, so that not all clients come back at once: HTTP/2 ones, which browsers keep for hours, by a
// GOAWAY, HTTP/1.1 ones with their next request. No request is lost.
func (w *Conns) Renew(e *Entrypoint, outdated func(*Info, *eventloop.Conn) bool) {
	var sessions []*H2Conn
	var conns []*Conn
	w.EachH2(func(s *H2Conn) {
		if s.entrypoint == e && s.renewAt.IsZero() && outdated(&s.Info, s.Stream) {
			sessions = append(sessions, s)
		}
	})
	w.Each(func(c *Conn) {
		if c.entrypoint == e && c.virtual == nil && c.state != Securing && c.state != Tunnelling && c.renewAfter == 0 && outdated(&c.Info, c.Stream) {
			conns = append(conns, c)
		}
	})
	step := RenewalPace(len(sessions)+len(conns), len(e.counters))
	now, wait := time.Now(), time.Duration(0)
	for _, s := range sessions {
		s.renewAt = now.Add(wait)
		if wait == 0 {
			s.retire(goAwayCertificate) // with few connections there is no need to wait for a timer
		} else {
			s.arm()
		}
		wait += step
	}
	for _, c := range conns {
		c.renewAfter = max(now.Sub(c.Began)+wait, 1)
		wait += step
	}
}

// RenewalPace is the time between two of a loop's n connections.
func RenewalPace(n, loops int) time.Duration {
	return min(RenewalStep*time.Duration(loops), renewalTime/time.Duration(max(n, 1)))
}

// RenewalDue reports whether the connection is to close with its next request.
func (c *Conn) RenewalDue(now time.Time) bool {
	return c.renewAfter > 0 && now.Sub(c.Began) >= c.renewAfter
}

// due reports whether the connection is to close now.
func (s *H2Conn) due(now time.Time) bool {
	return s.goAway == goAwayNone && !s.renewAt.IsZero() && !now.Before(s.renewAt)
}

// arm sets the timer to the next tick, or to the renewal if that is earlier.
func (s *H2Conn) arm() {
	wait := s.Settings.Tick
	if s.goAway == goAwayNone && !s.renewAt.IsZero() {
		wait = min(wait, max(time.Until(s.renewAt), 0))
	}
	s.conns.Loop.Arm(&s.Stream.Timer, wait, s)
}
