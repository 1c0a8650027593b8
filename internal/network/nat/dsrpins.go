package nat

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	dsrPassInterval = 200 * time.Millisecond // minimum pause between two passes
	dsrPauseFactor  = 20                     // a pause is at least this many times as long as the last pass
	// dsrLinger is how long a client may be silent after its FIN before its pin ends. Only acknowledgments distinguish
	// a half-closed connection from a closed connection.
	dsrLinger = 5 * time.Second
	// dsrRoutineInterval is the minimum time between two calls of addRoutinePins, except for a move.
	dsrRoutineInterval = 2 * time.Second
	// moveWait outlasts the calls of Forwarder.Replicate for one move.
	moveWait = 2 * time.Second
)

// dsrPinner keeps the pins of direct server return in sync with the maps of connections, which have no events. Each pass
// looks up the pinned connections. It lists all of a service's connections only if more of them may need pins. That can
// take seconds, so passes have their own goroutine.
type dsrPinner struct {
	table    string
	pins     *pins
	loadPins func(*pins) error
	wake     chan struct{}       // ends a pause; capacity 1
	linger   time.Duration       // dsrLinger, except in tests
	wasLocal map[netip.Addr]bool // this host's addresses in the previous pass

	mu        sync.Mutex
	services  map[string]*pinService // by name; replaced, never changed
	listed    map[string]bool        // the services whose connections have all pins that they need
	requested time.Time              // a move waits for a pass that starts after this time
	passed    time.Time              // the start of the last finished pass
	routine   time.Time              // the start of the last pass that added routine pins
}

// setServices sets the services whose rules are loaded.
func (d *dsrPinner) setServices(all []*pinService) {
	d.mu.Lock()
	defer d.mu.Unlock()
	services, listed := make(map[string]*pinService), make(map[string]bool)
	for _, s := range all {
		if s.direct {
			before := d.services[s.name]
			services[s.name] = s
			listed[s.name] = before != nil && d.listed[s.name] && s.sameRoutes(before) && s.sameChoices(before)
		}
	}
	if len(d.services) == 0 && len(services) > 0 {
		wake(d.wake)
	}
	d.services, d.listed = services, listed
	d.requested = time.Time{}
}

// hurry reports whether a move has to wait for a pass, and starts that pass.
func (d *dsrPinner) hurry() (pending bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.requested) > moveWait {
		d.requested = time.Now()
		wake(d.wake)
	}
	return len(d.services) > 0 && d.passed.Before(d.requested)
}

func (d *dsrPinner) currentServices() map[string]*pinService {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.services
}

func (d *dsrPinner) swapListed(s *pinService, listed bool) (before bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before = d.listed[s.name]
	d.listed[s.name] = listed
	return before
}

func (d *dsrPinner) run(ctx context.Context, log *slog.Logger) {
	var warned time.Time
	var cost backoff.Cost
	for {
		var next <-chan time.Time
		if len(d.currentServices()) > 0 {
			start := time.Now()
			if err := d.pass(start); err != nil && start.Sub(warned) >= time.Minute {
				warned = start
				log.Warn("cannot replicate connections with direct server return", "error", firstLine(err))
			}
			next = time.After(max(dsrPassInterval, dsrPauseFactor*cost.Observe(time.Since(start))))
		}
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		case <-next:
		}
	}
}

func (d *dsrPinner) pass(now time.Time) error {
	defer d.finishPass(now)
	local, err := localAddrs()
	if err != nil {
		return err
	}
	maps := dsrReader{table: d.table}
	defer maps.close()
	services := d.currentServices()
	routine := d.beginRoutine(now)
	for _, s := range services {
		if local[s.ip] || d.wasLocal[s.ip] {
			err = errors.Join(err, d.addPins(&maps, s, now))
		}
		if left := d.wasLocal[s.ip] && !local[s.ip]; left || (routine && local[s.ip]) {
			err = errors.Join(err, d.addRoutinePins(&maps, s))
		}
	}
	d.wasLocal = local
	for s, flows := range d.pins.flowsOf(services) {
		if local[s.ip] {
			err = errors.Join(err, d.followPins(&maps, s, flows, now))
		} else {
			err = errors.Join(err, d.handOver(&maps, s, flows, now))
		}
	}
	return err
}

func (d *dsrPinner) finishPass(start time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.passed.Before(d.requested) {
		d.pins.beginBacklog()
	}
	d.passed = start
}

// addPins pins the open connections that need it. A listing skips entries if the map changes meanwhile, so it is
// repeated until it finds nothing new.
func (d *dsrPinner) addPins(maps *dsrReader, s *pinService, now time.Time) error {
	if d.swapListed(s, true) && !s.pinsNewFlows() {
		return nil
	}
	open, err := maps.list(s, math.MaxInt)
	again := err != nil
	for _, e := range open {
		if d.pins.observeDirect(e, now) {
			again = true
		}
	}
	if again {
		d.swapListed(s, false)
	}
	return err
}

// beginRoutine reports whether a pass has to add routine pins.
func (d *dsrPinner) beginRoutine(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	due := now.Sub(d.routine) >= dsrRoutineInterval || d.routine.Before(d.requested)
	if due {
		d.routine = now
	}
	return due
}

// addRoutinePins pins connections that the hash still places correctly. The next node learns of a connection only from
// the client's next packet, and the servers may have changed by then.
func (d *dsrPinner) addRoutinePins(maps *dsrReader, s *pinService) error {
	open, err := maps.list(s, maxRoutinePins)
	for _, e := range open {
		d.pins.addRoutine(e)
	}
	return err
}

// followPins takes over the pins of connections that have moved here, and ends the pins of closed connections.
func (d *dsrPinner) followPins(maps *dsrReader, s *pinService, flows []tuple, now time.Time) error {
	for _, flow := range flows {
		e, found, err := maps.find(s, flow)
		if err != nil {
			return err
		}
		if found {
			d.pins.observeDirect(e, now)
		}
		if !found || (e.stage == dsrClosing && e.idle >= d.linger) {
			d.pins.endDirect(flow)
		}
	}
	return nil
}

// handOver deletes the entries of pinned connections while another node has their address. This node does not see them
// end, so their entries would revive or override pins when the address returns. An entry stays if its pin cannot replace
// it, as for a server that fails its checks, because the address may have left only for a moment.
func (d *dsrPinner) handOver(maps *dsrReader, s *pinService, flows []tuple, now time.Time) error {
	d.pins.moved(flows, now)
	var stale []dsrEntry
	for _, flow := range flows {
		e, found, err := maps.find(s, flow)
		if err != nil {
			return err
		}
		if found && d.pins.hasRoute(flow) {
			stale = append(stale, e)
		}
	}
	if len(stale) == 0 {
		return nil
	}
	if err := d.loadPins(d.pins); err != nil { // first, because the address may be back
		return err
	}
	return deleteDSREntries(d.table, s, stale)
}
