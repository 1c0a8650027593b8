package nat

import (
	"math"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// gradual says that the TCP connections to a server end one after the other, so that their clients do not all come back at once.
type gradual struct {
	last   time.Time // when some have ended; before that, when the first ones may
	until  time.Time
	listed bool
	open   []flow // if listed; some may have ended by themselves. There are no new ones.
}

// schedule is a call of EndOver.
type schedule struct {
	server server
	until  time.Time
}

// EndOver ends the TCP connections from a service to one of its servers one after the other until a time. Zero means that they go on after all, as
// they do if the server gets new ones again.
func (f *Forwarder) EndOver(service string, addr netip.AddrPort, until time.Time) {
	f.mu.Lock()
	f.schedules = append(f.schedules, schedule{server{encode(service), addr}, until})
	f.mu.Unlock()
	f.signal()
}

// endGradually sets when the connections to a server end.
func (f *Forwarder) endGradually(s server, from, until time.Time) {
	if until.IsZero() {
		delete(f.gradual, s)
		return
	}
	f.gradual[s] = gradual{last: from, until: until}
}

// listingShare is how much of the time the forwarder lists connections at most: one part of so many. Hundreds of thousands take it a second.
const listingShare = 10

// shortestPause is the least time between two steps, of which there are more towards the end.
const shortestPause = 50 * time.Millisecond

// endSome ends the share of connections that is due, and returns when it is to be called again. What is left at the end is up to others.
func (f *Forwarder) endSome(now time.Time) (pause time.Duration) {
	pause = checkEvery
	if err := f.listEnding(now); err != nil {
		f.report(err)
	}
	var ended []endpoints
	for s, g := range f.gradual {
		if !now.Before(g.until) {
			delete(f.gradual, s)
			continue
		}
		if g.listed && now.After(g.last) {
			share := float64(now.Sub(g.last)) / float64(g.until.Sub(g.last))
			if n := int(math.Round(share * float64(len(g.open)))); n > 0 {
				f.books.expect(f.marks.numbers[s], time.Now())
				for _, each := range g.open[:n] {
					ended, f.resets = append(ended, each.endpoints()), each.resets(f.resets)
				}
				g.last, g.open = now, g.open[n:]
				f.gradual[s] = g
			}
		}
		pause = min(pause, max(g.last.Sub(now), min(time.Second, g.until.Sub(now)/8), shortestPause))
	}
	if err := deleteFlows(ended); err != nil {
		f.report(err)
	}
	return pause
}

// listEnding lists the connections to servers where the first ones are due.
func (f *Forwarder) listEnding(now time.Time) error {
	due := make(map[uint32][]flow) // by the number of the server
	for s, g := range f.gradual {
		if !g.listed && now.After(g.last) && now.Before(g.until) {
			due[f.marks.numbers[s]] = nil
		}
	}
	if len(due) == 0 || now.Before(f.listNext) {
		return nil
	}
	began := time.Now()
	err := eachFlow(func(each *flow) {
		n := each.mark & numberMask
		if open, is := due[n]; is && each.protocol == unix.IPPROTO_TCP && each.state == established {
			due[n] = append(open, *each)
		}
	})
	f.listNext = now.Add(listingShare * time.Since(began))
	if err != nil {
		return err
	}
	for s, g := range f.gradual {
		if open, is := due[f.marks.numbers[s]]; is {
			g.listed, g.open = true, open
			f.gradual[s] = g
		}
	}
	return nil
}
