package nat

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/backoff"
)

// reconcileInterval is the minimum time between regular reconciliations of the flow table with conntrack. The interval
// grows if dumps are slow: conntrack keeps connections for two minutes after they close.
const reconcileInterval = 10 * time.Second

// reconcileCPUShare is the largest fraction of a CPU that regular reconciliation may use, unless half-closed
// connections would expire between two dumps.
const reconcileCPUShare = 1. / 400

// reconciler corrects the flow table and the pins from conntrack dumps, because events can be lost or disabled.
type reconciler struct {
	log      *slog.Logger
	kernel   *kernel
	rules    *ruleset
	flows    *flowTable
	pins     *pins
	events   *eventFeed
	dumpCost *backoff.Cost // shared with the drainer

	next          time.Time        // of the next dump
	nextEarlyDump time.Time        // earliest time of a dump for callbacks or needsDump
	callbacks     []func()         // waiting for the next dump
	needsDump     bool             // open flows may need pins
	lossWarned    time.Time        // when lost events were last logged
	portsWarned   map[portKey]bool // servers that warnPortExhaustion has logged
	halfClosed    halfClosedKeeper
}

// requestPins requests an early dump, which finds the open flows that need pins.
func (r *reconciler) requestPins() { r.needsDump = true }

// skipPause lets the next early dump begin at once.
func (r *reconciler) skipPause(now time.Time) { r.nextEarlyDump = now }

// addCallbacks adds functions to call after an early dump.
func (r *reconciler) addCallbacks(all []func()) { r.callbacks = append(r.callbacks, all...) }

func (r *reconciler) runCallbacks() {
	for _, fn := range r.callbacks {
		fn()
	}
	r.callbacks = nil
}

// step updates the flow table from a conntrack dump if that is due, and returns the time until the next one.
func (r *reconciler) step(now time.Time) (wait time.Duration) {
	if r.rules.loaded == nil {
		r.runCallbacks() // without rules there is nothing to wait for
		return checkInterval
	}
	if len(r.callbacks) > 0 || r.needsDump {
		r.next = earliest(r.next, r.nextEarlyDump)
	}
	if r.events.takeLost() {
		r.next = earliest(r.next, now.Add(time.Second))
		r.warnLostEvents(now)
	}
	if now.Before(r.next) {
		return r.next.Sub(now)
	}
	r.flows.beginDump()
	r.halfClosed.beginDump(r.kernel.tcpTimeouts())
	start, ports := time.Now(), make(portCount)
	err := r.kernel.eachFlow(func(fl *flow) {
		r.flows.dumped(fl, now)
		r.pins.observe(fl, false, start)
		r.halfClosed.observe(fl, now)
		ports.add(fl)
	})
	if due := r.halfClosed.endDump(); len(due) > 0 {
		_ = r.kernel.prolongFlows(due, r.halfClosed.timeouts.established) // the next dump finds them again
	}
	if err == nil {
		r.events.catchUp() // otherwise a late event would count a flow again that endDump has ended
		r.pins.endUnseen(start)
		r.flows.endDump(now)
		r.events.flushRecords()
		r.warnPortExhaustion(ports)
	} else {
		r.flows.abortDump()
	}
	took := r.dumpCost.Observe(time.Since(start))
	if len(r.callbacks) > 0 || r.needsDump {
		r.runCallbacks()
		if r.needsDump && err != nil {
			wait = max(retryDelay, dumpPauseFactor*took)
			r.nextEarlyDump = now.Add(wait)
			r.next = r.nextEarlyDump
			return wait
		}
		if r.needsDump {
			r.pins.beginBacklog()
		}
		r.needsDump = false
		r.nextEarlyDump = now.Add(dumpPauseFactor * took)
	}
	wait = max(reconcileInterval, time.Duration(float64(took)/reconcileCPUShare))
	if slices.ContainsFunc(r.rules.loaded, func(s Service) bool { return s.Network == "tcp" && !s.Direct }) {
		wait = min(wait, r.halfClosed.maxDumpInterval())
	}
	r.next = now.Add(wait)
	return wait
}

// warnLostEvents logs at most once a minute.
func (r *reconciler) warnLostEvents(now time.Time) {
	if now.Sub(r.lossWarned) >= time.Minute {
		r.lossWarned = now
		r.log.Warn("the kernel reports connections faster than weir reads; all are forwarded, but the access log "+
			"and the metrics lack some",
			"mend", "more CPU time for weir, or conntrackEvents: false at the entrypoint")
	}
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// snatPorts is the number of source ports available for SNAT to one address and port of a server.
const snatPorts = 65536 - 1024

// portCount counts the SNAT ports in use, by server.
type portCount map[portKey]int

type portKey struct {
	protocol byte
	server   netip.AddrPort
}

func (c portCount) add(f *flow) {
	// ports of closed connections are reused
	if f.mark&keepClientFlag == 0 && (f.protocol != unix.IPPROTO_TCP || f.state < timeWait) {
		c[portKey{f.protocol, f.server}]++
	}
}

// warnPortExhaustion logs once for each server whose SNAT ports are nearly exhausted.
func (r *reconciler) warnPortExhaustion(c portCount) {
	for key, n := range c {
		switch {
		case n < snatPorts*7/10:
			delete(r.portsWarned, key)
		case n > snatPorts*8/10 && !r.portsWarned[key]:
			r.portsWarned[key] = true
			r.log.Warn("flows to a server use most ports that the kernel has for them; new ones are lost when none "+
				"is left", "server", key.server, "ports", n, "of", snatPorts,
				"mend", "keepClientAddress: true at the entrypoint, or further addresses or ports of the server")
		}
	}
}
