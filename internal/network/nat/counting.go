package nat

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"
)

// reconcileInterval is the minimum time between regular reconciliations of the flow table with conntrack. The interval grows if dumps are slow: conntrack keeps connections for two minutes after they close.
const reconcileInterval = 10 * time.Second

// reconcileCPUShare is the largest fraction of a CPU that regular reconciliation may use.
const reconcileCPUShare = 1. / 400

// startReader feeds conntrack events to the flow table. A process that may not read events has no flows either.
func (f *Forwarder) startReader() {
	socket, err := openEventSocket()
	if err != nil {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer socket.free()
		f.flows.consume(socket, func() {
			f.eventsLost.Store(true)
			f.signal()
		}, f.flush, f.pins.observe)
	}()
	f.stopReader = func() {
		socket.Close()
		<-done
		f.stopReader = func() {}
	}
}

// finishReader stops the event reader when Run returns, unless Remove still needs the last events.
func (f *Forwarder) finishReader() {
	select {
	case <-f.removed:
	default:
		f.stopReader()
	}
}

// AfterCount calls fn once the rules of the last Set are loaded and the counters include all earlier flows.
func (f *Forwarder) AfterCount(fn func()) {
	f.mu.Lock()
	f.newCallbacks = append(f.newCallbacks, fn)
	f.mu.Unlock()
	f.signal()
}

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
	err := eachFlow(func(fl *flow) {
		f.flows.dumped(fl, now)
		f.pins.observe(fl, false, start)
		ports.add(fl)
	})
	if err == nil {
		f.pins.endUnseen(start)
		f.flows.endDump(now)
		f.flushRecords()
		f.warnPortExhaustion(ports)
	}
	took := time.Since(start)
	if len(f.callbacks) > 0 || f.needsDump {
		f.runCallbacks()
		f.needsDump = false
		f.nextEarlyDump = now.Add(dumpPauseFactor * took)
	}
	wait = max(reconcileInterval, time.Duration(float64(took)/reconcileCPUShare))
	f.nextReconcile = now.Add(wait)
	return wait
}

// flushRecords flushes the records produced by a dump or by Remove. The event reader flushes its own.
func (f *Forwarder) flushRecords() {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	f.flush()
}

// warnLostEvents logs at most once a minute.
func (f *Forwarder) warnLostEvents(now time.Time) {
	if now.Sub(f.lossWarned) >= time.Minute {
		f.lossWarned = now
		f.log.Warn("the kernel reports connections faster than weir reads; all are forwarded, but the access log and the metrics lack some",
			"mend", "more CPU time for weir, or conntrackEvents: false at the entrypoint")
	}
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// Close ends flows, and returns how many of them were still open.
func (f *Forwarder) Close(flows []Flow) (closed int, err error) {
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	var errs []error
	var resets []reset
	for _, fl := range flows {
		protocol := byte(unix.IPPROTO_TCP)
		if fl.UDP {
			protocol = unix.IPPROTO_UDP
		}
		f.flows.expectDeletion(fl.number, time.Now())
		err := conn.Delete(conntrackFlow(protocol, fl.Client, fl.Local))
		if err == nil && fl.keepClient && !fl.UDP {
			err = reject(conn, fl.Client, fl.Local)
		}
		switch {
		case err == nil:
			closed++
			for _, r := range fl.resets {
				r.deleteEntry = r.deleteEntry && !fl.keepClient // the entry belongs to reject
				resets = append(resets, r)
			}
		case !errors.Is(err, unix.ENOENT):
			errs = append(errs, err)
		}
	}
	f.mu.Lock()
	f.newResets = append(f.newResets, resets...)
	f.mu.Unlock()
	f.signal()
	return closed, errors.Join(errs...)
}

// rejectTimeout is how long the client of a closed connection may be idle and still get a reset.
const rejectTimeout = time.Hour

// reject makes this host receive the client's next segment of a deleted connection, and so reply with a reset. Otherwise the rules for KeepClient, which pick up connections midstream, would send the client to the same server.
func reject(conn *conntrack.Conn, client, local netip.AddrPort) (err error) {
	f := conntrackFlow(unix.IPPROTO_TCP, client, local)
	f.Status, f.Timeout = conntrack.StatusConfirmed|conntrack.StatusAssured, uint32(rejectTimeout/time.Second)
	f.ProtoInfo.TCP = &conntrack.ProtoInfoTCP{State: established}
	for range 10 {
		if err = conn.Create(f); !errors.Is(err, unix.EEXIST) {
			return err
		}
		if err := conn.Delete(f); err != nil && !errors.Is(err, unix.ENOENT) { // the client's packet came first
			return err
		}
	}
	return err
}

func conntrackFlow(protocol byte, from, to netip.AddrPort) conntrack.Flow {
	return conntrack.NewFlow(protocol, 0, from.Addr(), to.Addr(), from.Port(), to.Port(), 1, 0)
}
