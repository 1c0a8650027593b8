package nat

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// drain closes a server's TCP connections gradually, so that their clients do not all reconnect at once.
type drain struct {
	last   time.Time // when connections were last closed; initially the start of the drain
	until  time.Time
	dumped bool
	open   []flow // from the dump, so some may have closed since; the server gets no new ones
}

type drainRequest struct {
	server server
	until  time.Time
}

func (f *Forwarder) scheduleDrain(s server, from, until time.Time) {
	if until.IsZero() {
		delete(f.drains, s)
		return
	}
	f.drains[s] = drain{last: from, until: until}
}

// dumpPauseFactor limits dumps to a tenth of the time. Dumping several hundred thousand entries takes a second.
const dumpPauseFactor = 10

// minDrainInterval limits the rate of drain steps, which rises towards the deadline.
const minDrainInterval = 50 * time.Millisecond

// drainStep closes the connections that are due, and returns the time until the next step. It does not close the
// connections that remain at the deadline.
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
	if err := f.kernel.deleteFlows(ended); err != nil {
		f.logError(err)
	}
	return wait
}

// dumpDraining lists the connections of the servers whose drain has just started.
func (f *Forwarder) dumpDraining(now time.Time) error {
	due := make(map[uint32][]flow) // by server number
	for s, d := range f.drains {
		if !d.dumped && now.After(d.last) && now.Before(d.until) {
			due[f.marks.numbers[s]] = nil
		}
	}
	if len(due) == 0 || now.Before(f.nextDrainDump) {
		return nil
	}
	began := time.Now()
	err := f.kernel.eachFlow(func(fl *flow) {
		n := fl.mark & numberMask
		if open, ok := due[n]; ok && fl.protocol == unix.IPPROTO_TCP && fl.state == established {
			due[n] = append(open, *fl)
		}
	})
	f.nextDrainDump = now.Add(dumpPauseFactor * f.dumpCost.Observe(time.Since(began)))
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
