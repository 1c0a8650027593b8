package reload

import (
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
)

// The Go runtime lets the heap grow to twice the live memory, and keeps freed memory for minutes. During a reload, two
// configurations are live. For a large configuration, weir therefore collects more often during a load, and returns the
// free memory to the system afterwards. A memory limit applies in addition: see package overload.
const (
	largePlan        = 10_000 // routers and services, which take about 25 MB
	hugePlan         = 40_000 // below this size, collecting more often costs much CPU time and saves little memory
	defaultGCPercent = 100
	loadGCPercent    = 30
	startGCPercent   = 300         // most of what the first plan allocates stays live, and the release collects the rest
	releaseDelay     = time.Second // loads that follow each other more closely share one release
)

func isLarge(p *plan.Plan) bool { return sizeOf(p) >= largePlan }

// sizeOf returns the number of routers and services in a plan, which may be nil.
func sizeOf(p *plan.Plan) int {
	if p == nil {
		return 0
	}
	return len(p.Routers) + len(p.UDPRouters) + len(p.HTTP.Routers) + len(p.Services) + len(p.HTTP.Services)
}

// gcPacer adapts the garbage collector to loads of large configurations. Its methods are safe for concurrent use.
type gcPacer struct {
	mu        sync.Mutex
	loads     int       // in progress
	changed   bool      // the percentage is not the default
	releaseAt time.Time // zero if no release is scheduled
}

// begin notes that a load begins, and sets the percentage unless GOGC or the program has chosen one.
func (g *gcPacer) begin(percent int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.loads++
	if os.Getenv("GOGC") != "" {
		return
	}
	previous := debug.SetGCPercent(percent)
	if g.changed = g.changed || previous == defaultGCPercent; !g.changed {
		debug.SetGCPercent(previous)
	}
}

// end notes that a load has ended, successfully or not.
func (g *gcPacer) end(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.loads, g.releaseAt = g.loads-1, now.Add(releaseDelay)
}

// schedule schedules a release, or postpones it.
func (g *gcPacer) schedule(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.releaseAt = now.Add(releaseDelay)
}

// poll reports whether the caller should release the memory now, and then restores the percentage. Otherwise next is
// when to call poll again, or zero if that depends on a further call of end or schedule.
func (g *gcPacer) poll(now time.Time) (release bool, next time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.loads > 0 || g.releaseAt.IsZero():
		return false, time.Time{}
	case now.Before(g.releaseAt):
		return false, g.releaseAt
	}
	g.releaseAt = time.Time{}
	if g.changed {
		debug.SetGCPercent(defaultGCPercent)
		g.changed = false
	}
	return true, time.Time{}
}

// paceGC is called at the start of each phase of a load, and its result at the end. It is safe on any goroutine.
func (r *Reloader) paceGC() (done func()) {
	active := r.topology.View().Plan
	if sizeOf(active) < hugePlan {
		return r.pace(active, defaultGCPercent)
	}
	return r.pace(active, loadGCPercent)
}

// PaceStart is called before the first plan is applied, and its result afterwards. The memory limit must be set by
// then.
func (r *Reloader) PaceStart(first *plan.Plan) (done func()) { return r.pace(first, startGCPercent) }

func (r *Reloader) pace(p *plan.Plan, percent int) (done func()) {
	if !isLarge(p) {
		return func() {}
	}
	r.gc.begin(percent)
	return func() {
		r.gc.end(time.Now())
		r.loop.Wake()
	}
}

// releaseMemory returns free memory to the system if that is due, unless GOGC turns collections off. Otherwise it
// returns when that is due, or the zero time.
func (r *Reloader) releaseMemory(now time.Time) time.Time {
	release, next := r.gc.poll(now)
	if release && os.Getenv("GOGC") != "off" {
		r.loop.Go(debug.FreeOSMemory)
	}
	return next
}
