package nat

import (
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// reconcileInterval is the minimum time between regular reconciliations of the flow table with conntrack. The interval
// grows if dumps are slow: conntrack keeps connections for two minutes after they close.
const reconcileInterval = 10 * time.Second

// reconcileCPUShare is the largest fraction of a CPU that regular reconciliation may use.
const reconcileCPUShare = 1. / 400

func (f *Forwarder) runCallbacks() {
	for _, fn := range f.callbacks {
		fn()
	}
	f.callbacks = nil
}

// reconcile updates the flow table from a conntrack dump if that is due, and returns the time until the next one.
func (f *Forwarder) reconcile(now time.Time) (wait time.Duration) {
	if f.loaded == nil {
		f.runCallbacks() // without rules there is nothing to wait for
		return checkInterval
	}
	if len(f.callbacks) > 0 || f.needsDump {
		f.nextReconcile = earliest(f.nextReconcile, f.nextEarlyDump)
	}
	if f.eventsLost.Swap(false) {
		f.nextReconcile = earliest(f.nextReconcile, now.Add(time.Second))
		f.warnLostEvents(now)
	}
	if now.Before(f.nextReconcile) {
		return f.nextReconcile.Sub(now)
	}
	f.flows.beginDump()
	start, ports := time.Now(), make(portCount)
	err := f.kernel.eachFlow(func(fl *flow) {
		f.flows.dumped(fl, now)
		f.pins.observe(fl, false, start)
		ports.add(fl)
	})
	if err == nil {
		f.reader.catchUp() // otherwise a late event would count a flow again that endDump has ended
		f.pins.endUnseen(start)
		f.flows.endDump(now)
		f.flushRecords()
		f.warnPortExhaustion(ports)
	} else {
		f.flows.abortDump()
	}
	took := f.dumpCost.Observe(time.Since(start))
	if len(f.callbacks) > 0 || f.needsDump {
		f.runCallbacks()
		if f.needsDump && err != nil {
			wait = max(retryDelay, dumpPauseFactor*took)
			f.nextEarlyDump = now.Add(wait)
			f.nextReconcile = f.nextEarlyDump
			return wait
		}
		if f.needsDump {
			f.pins.beginBacklog()
		}
		f.needsDump = false
		f.nextEarlyDump = now.Add(dumpPauseFactor * took)
	}
	wait = max(reconcileInterval, time.Duration(float64(took)/reconcileCPUShare))
	f.nextReconcile = now.Add(wait)
	return wait
}

// warnLostEvents logs at most once a minute.
func (f *Forwarder) warnLostEvents(now time.Time) {
	if now.Sub(f.lossWarned) >= time.Minute {
		f.lossWarned = now
		f.log.Warn("the kernel reports connections faster than weir reads; all are forwarded, but the access log "+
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
func (f *Forwarder) warnPortExhaustion(c portCount) {
	for key, n := range c {
		switch {
		case n < snatPorts*7/10:
			delete(f.portsWarned, key)
		case n > snatPorts*8/10 && !f.portsWarned[key]:
			f.portsWarned[key] = true
			f.log.Warn("flows to a server use most ports that the kernel has for them; new ones are lost when none "+
				"is left", "server", key.server, "ports", n, "of", snatPorts,
				"mend", "keepClientAddress: true at the entrypoint, or further addresses or ports of the server")
		}
	}
}
