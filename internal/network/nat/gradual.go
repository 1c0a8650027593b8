package nat

import (
	"math"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// drain says that the TCP connections to a server end one after the other, so that their clients do not all come back at once.
type drain struct {
	last   time.Time // when some have ended; before that, when the first ones may
	until  time.Time
	dumped bool
	open   []flow // if listed; some may have ended by themselves. There are no new ones.
}

// drainRequest is a call of EndOver.
type drainRequest struct {
	server server
	until  time.Time
}

// EndOver ends the TCP connections from a service to one of its servers one after the other until a time. Zero means that they go on after all, as
// they do if the server gets new ones again.
func (f *Forwarder) EndOver(service string, addr netip.AddrPort, until time.Time) {
	f.mu.Lock()
	f.drainRequests = append(f.drainRequests, drainRequest{server{encode(service), addr}, until})
	f.mu.Unlock()
	f.signal()
}

// scheduleDrain sets when the connections to a server end.
func (f *Forwarder) scheduleDrain(s server, from, until time.Time) {
	if until.IsZero() {
		delete(f.drains, s)
		return
	}
	f.drains[s] = drain{last: from, until: until}
}

// dumpPauseFactor is how much of the time the forwarder lists connections at most: one part of so many. Hundreds of thousands take it a second.
const dumpPauseFactor = 10

// minDrainInterval is the least time between two steps, of which there are more towards the end.
const minDrainInterval = 50 * time.Millisecond

// drainStep ends the share of connections that is due, and returns when it is to be called again. What is left at the end is up to others.
func (f *Forwarder) drainStep(now time.Time) (wait time.Duration) {
	wait = checkInterval
	if err := f.dumpDraining(now); err != nil {
		f.logError(err)
	}
	var ended []tuple
	for s, d := range f.drains {
		if !now.Before(d.until) {
			delete(f.drains, s)
			continue
		}
		if d.dumped && now.After(d.last) {
			fraction := float64(now.Sub(d.last)) / float64(d.until.Sub(d.last))
			if n := int(math.Round(fraction * float64(len(d.open)))); n > 0 {
				f.flows.expectDeletion(f.marks.numbers[s], time.Now())
				for _, fl := range d.open[:n] {
					ended, f.resets = append(ended, fl.tuple()), fl.resets(f.resets)
				}
				d.last, d.open = now, d.open[n:]
				f.drains[s] = d
			}
		}
		wait = min(wait, max(d.last.Sub(now), min(time.Second, d.until.Sub(now)/8), minDrainInterval))
	}
	if err := deleteFlows(ended); err != nil {
		f.logError(err)
	}
	return wait
}

// dumpDraining lists the connections to servers where the first ones are due.
func (f *Forwarder) dumpDraining(now time.Time) error {
	due := make(map[uint32][]flow) // by the number of the server
	for s, d := range f.drains {
		if !d.dumped && now.After(d.last) && now.Before(d.until) {
			due[f.marks.numbers[s]] = nil
		}
	}
	if len(due) == 0 || now.Before(f.nextDrainDump) {
		return nil
	}
	began := time.Now()
	err := eachFlow(func(fl *flow) {
		n := fl.mark & numberMask
		if open, ok := due[n]; ok && fl.protocol == unix.IPPROTO_TCP && fl.state == established {
			due[n] = append(open, *fl)
		}
	})
	f.nextDrainDump = now.Add(dumpPauseFactor * time.Since(began))
	if err != nil {
		return err
	}
	for s, d := range f.drains {
		if open, ok := due[f.marks.numbers[s]]; ok {
			d.dumped, d.open = true, open
			f.drains[s] = d
		}
	}
	return nil
}
