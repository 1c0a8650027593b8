package nat

import (
	"math"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/backoff"
)

// drain closes a server's TCP connections or UDP sessions gradually, so that their clients do not all reconnect at once.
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

// drainer runs the drains of all servers.
type drainer struct {
	kernel   *kernel
	rules    *ruleset
	report   *reporter
	flows    *flowTable
	resetter *resetter
	dumpCost *backoff.Cost // shared with the reconciler

	drains   map[server]drain
	nextDump time.Time // earliest time of the next dump
}

func (dr *drainer) cancel(s server) { delete(dr.drains, s) }

func (dr *drainer) schedule(s server, from, until time.Time) {
	if until.IsZero() {
		delete(dr.drains, s)
		return
	}
	dr.drains[s] = drain{last: from, until: until}
}

// dumpAgain makes a server's drain, if there is one, list its flows again.
func (dr *drainer) dumpAgain(s server) {
	if d, ok := dr.drains[s]; ok {
		dr.schedule(s, d.last, d.until)
	}
}

// dumpPauseFactor limits dumps to a tenth of the time. Dumping several hundred thousand entries takes a second.
const dumpPauseFactor = 10

// minDrainInterval limits the rate of drain steps, which rises towards the deadline.
const minDrainInterval = 50 * time.Millisecond

// step closes the connections that are due, and returns the time until the next step. It does not close the
// connections that remain at the deadline.
func (dr *drainer) step(now time.Time) (wait time.Duration) {
	wait = checkInterval
	if err := dr.dumpDraining(now); err != nil {
		dr.report.logError(err)
	}
	var ended []tuple
	for s, d := range dr.drains {
		if !now.Before(d.until) {
			delete(dr.drains, s)
			continue
		}
		if d.dumped && now.After(d.last) {
			fraction := float64(now.Sub(d.last)) / float64(d.until.Sub(d.last))
			if n := int(math.Round(fraction * float64(len(d.open)))); n > 0 {
				dr.flows.expectDeletion(dr.rules.marks.numbers[s], time.Now())
				for _, fl := range d.open[:n] {
					ended = append(ended, fl.tuple())
					if fl.protocol == unix.IPPROTO_TCP {
						dr.resetter.queueFlow(&fl)
					}
				}
				d.last, d.open = now, d.open[n:]
				dr.drains[s] = d
			}
		}
		wait = min(wait, max(d.last.Sub(now), min(time.Second, d.until.Sub(now)/8), minDrainInterval))
	}
	if err := dr.kernel.deleteFlows(ended); err != nil {
		dr.report.logError(err)
	}
	return wait
}

// dumpDraining lists the connections of the servers whose drain has just started.
func (dr *drainer) dumpDraining(now time.Time) error {
	due := make(map[uint32][]flow) // by server number
	for s, d := range dr.drains {
		if !d.dumped && now.After(d.last) && now.Before(d.until) {
			due[dr.rules.marks.numbers[s]] = nil
		}
	}
	if len(due) == 0 || now.Before(dr.nextDump) {
		return nil
	}
	began := time.Now()
	err := dr.kernel.eachFlow(func(fl *flow) {
		n := fl.mark & numberMask
		if open, ok := due[n]; ok && (fl.protocol == unix.IPPROTO_UDP || fl.state == established) {
			due[n] = append(open, *fl)
		}
	})
	dr.nextDump = now.Add(dumpPauseFactor * dr.dumpCost.Observe(time.Since(began)))
	if err != nil {
		return err
	}
	for s, d := range dr.drains {
		if open, ok := due[dr.rules.marks.numbers[s]]; ok {
			d.dumped, d.open = true, open
			dr.drains[s] = d
		}
	}
	return nil
}
