package nat

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"
)

// compareEvery is how often the books are compared with what the kernel knows. It is less often if that takes long: in the kernel's table,
// connections stay for two minutes after their end.
const compareEvery = 10 * time.Second

// compareShare is the share of a CPU that comparisons take at most.
const compareShare = 1. / 400

// readEvents starts to keep the books. Without the right to read events there are no flows either.
func (f *Forwarder) readEvents() {
	file, err := openEvents()
	if err != nil {
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer file.free()
		f.books.follow(file, func() {
			f.lost.Store(true)
			f.signal()
		}, f.settled, f.pins.observe)
	}()
	f.unread = func() {
		file.Close()
		<-ended
		f.unread = func() {}
	}
}

// endReading ends the reading of events with Run. After Remove the last ones are still to come.
func (f *Forwarder) endReading() {
	select {
	case <-f.removed:
	default:
		f.unread()
	}
}

// AfterCount has a function called once the rules of the last Set are loaded, and accounts know of all flows that began before.
func (f *Forwarder) AfterCount(do func()) {
	f.mu.Lock()
	f.waiting = append(f.waiting, do)
	f.mu.Unlock()
	f.signal()
}

func (f *Forwarder) counted() {
	for _, do := range f.uncounted {
		do()
	}
	f.uncounted = nil
}

// compareBooks compares the books with the kernel if that is due, and returns when it is next.
func (f *Forwarder) compareBooks(now time.Time) (pause time.Duration) {
	if f.loaded == nil {
		f.counted() // without rules there is nothing to wait for
		return checkEvery
	}
	if len(f.uncounted) > 0 || f.relist {
		f.compare = earlier(f.compare, f.countNext)
	}
	if f.lost.Swap(false) {
		f.compare = earlier(f.compare, now.Add(time.Second))
		f.warnOfLoss(now)
	}
	if now.Before(f.compare) {
		return f.compare.Sub(now)
	}
	f.books.compare()
	began, ports := time.Now(), make(portCount)
	if err := eachFlow(func(each *flow) { f.books.seen(each, now); f.pins.observe(each, false, began); ports.add(each) }); err == nil {
		f.pins.listed(began)
		f.books.done(now)
		f.settle()
		f.warnOfPorts(ports)
	}
	took := time.Since(began)
	if len(f.uncounted) > 0 || f.relist {
		f.counted()
		f.relist = false
		f.countNext = now.Add(listingShare * took)
	}
	pause = max(compareEvery, time.Duration(float64(took)/compareShare))
	f.compare = now.Add(pause)
	return pause
}

// settle flushes the records that a listing or a stop has produced. The event reader flushes its own.
func (f *Forwarder) settle() {
	f.books.mu.Lock()
	defer f.books.mu.Unlock()
	f.settled()
}

// warnOfLoss logs once a minute that events are lost.
func (f *Forwarder) warnOfLoss(now time.Time) {
	if now.Sub(f.warned) >= time.Minute {
		f.warned = now
		f.log.Warn("the kernel reports connections faster than weir reads; all are forwarded, but the access log and the metrics lack some",
			"mend", "more CPU time for weir, or conntrackEvents: false at the entrypoint")
	}
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// Close ends some flows. It returns how many there still were.
func (f *Forwarder) Close(flows []Flow) (closed int, err error) {
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	var errs []error
	var resets []reset
	for _, each := range flows {
		protocol := byte(unix.IPPROTO_TCP)
		if each.UDP {
			protocol = unix.IPPROTO_UDP
		}
		f.books.expect(each.number, time.Now())
		err := conn.Delete(tupleOf(protocol, each.Client, each.Local))
		if err == nil && each.keeps && !each.UDP {
			err = refuse(conn, each.Client, each.Local)
		}
		switch {
		case err == nil:
			closed++
			for _, r := range each.resets {
				r.forget = r.forget && !each.keeps // the entry is that of refuse
				resets = append(resets, r)
			}
		case !errors.Is(err, unix.ENOENT):
			errs = append(errs, err)
		}
	}
	f.mu.Lock()
	f.closed = append(f.closed, resets...)
	f.mu.Unlock()
	f.signal()
	return closed, errors.Join(errs...)
}

// refusedFor is how long a client whose connection has been closed may be silent before it hears of that.
const refusedFor = time.Hour

// refuse lets this machine itself get what a client sends next in a connection that has been deleted. It answers with a reset. Without that, the
// rules for services with KeepClient, which take up connections in the middle, would lead the client to the same server again.
func refuse(conn *conntrack.Conn, client, local netip.AddrPort) (err error) {
	f := tupleOf(unix.IPPROTO_TCP, client, local)
	f.Status, f.Timeout = conntrack.StatusConfirmed|conntrack.StatusAssured, uint32(refusedFor/time.Second)
	f.ProtoInfo.TCP = &conntrack.ProtoInfoTCP{State: established}
	for range 10 {
		if err = conn.Create(f); !errors.Is(err, unix.EEXIST) {
			return err
		}
		if err := conn.Delete(f); err != nil && !errors.Is(err, unix.ENOENT) { // the client was faster
			return err
		}
	}
	return err
}

func tupleOf(protocol byte, from, to netip.AddrPort) conntrack.Flow {
	return conntrack.NewFlow(protocol, 0, from.Addr(), to.Addr(), from.Port(), to.Port(), 1, 0)
}
