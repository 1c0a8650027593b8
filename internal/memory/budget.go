// Package memory keeps the memory that traffic occupies within one budget for the process.
//
// Code that allocates on behalf of a peer charges the budget, so that the level rises as fast as the memory does. The
// charges are estimates. Measurements of the process correct them, and determine how much room traffic has.
package memory

import (
	"cmp"
	"sync/atomic"
)

// Level is how far the budget has filled. Each level includes the measures of the levels below it.
type Level int32

// The values of Level.
const (
	Normal      Level = iota
	Shrink            // windows do not grow, and buffered bodies go to disk
	CloseIdle         // idle HTTP connections are closed
	DropStalled       // the largest stalled connections are reset
	Refuse            // new work is refused
)

var levelNames = [...]string{"normal", "shrink", "close-idle", "drop-stalled", "refuse"}

func (l Level) String() string { return levelNames[l] }

// thresholds are the percentages of the room at which the levels begin.
var thresholds = [...]int{Shrink: 50, CloseIdle: 60, DropStalled: 70, Refuse: 90}

// Threshold returns the percentage of the room at which the level begins.
func (l Level) Threshold() int { return thresholds[l] }

// CongestedPercent is the percentage of the room at which Congested begins.
const CongestedPercent = 80

// postponePercent is the percentage of the room at which PostponesInput begins.
const postponePercent = 85

// hysteresis is how many percentage points below its threshold a level ends.
const hysteresis = 5

// defaultReservable bounds the reservations of a budget without a limit.
const defaultReservable = 1 << 30

// Budget is the memory of a process. It is safe for concurrent use. The zero value has no limit.
type Budget struct {
	Spills Spills

	room      atomic.Int64 // bytes that traffic may occupy; zero means no limit
	charged   atomic.Int64
	measured  atomic.Int64 // added to charged; see Adjust
	reserved  atomic.Int64
	level     atomic.Int32
	mayRefuse atomic.Bool
	sockets   atomic.Bool
	tcpScarce atomic.Bool
	congested atomic.Bool
	onRise    atomic.Pointer[func()]
	actions   [numActions]atomic.Uint64
}

// Level returns the current level.
func (b *Budget) Level() Level { return Level(b.level.Load()) }

// Charge counts n bytes that were allocated for a peer. A negative n counts freed bytes. Event loops use an Account.
func (b *Budget) Charge(n int) {
	b.charged.Add(int64(n))
	b.updateLevel()
}

// Charged returns the sum of all charges.
func (b *Budget) Charged() int64 { return b.charged.Load() }

// Reserve asks for permission to promise a peer n more bytes, such as a larger flow-control window. Reservations are
// granted only at the level Normal, and up to a quarter of the room. The bytes are charged only when they arrive.
func (b *Budget) Reserve(n int) bool {
	if b.Level() != Normal {
		return false
	}
	if b.reserved.Add(int64(n)) > b.reservable() {
		b.reserved.Add(-int64(n))
		return false
	}
	return true
}

func (b *Budget) reservable() int64 { return cmp.Or(b.room.Load()/4, defaultReservable) }

// ReservationsScarce reports whether unused reservations should be returned: half are taken, or memory is short.
func (b *Budget) ReservationsScarce() bool {
	return b.Level() != Normal || b.Reserved() > b.reservable()/2
}

// Unreserve returns bytes that Reserve has granted.
func (b *Budget) Unreserve(n int) { b.reserved.Add(-int64(n)) }

// Reserved returns the sum of all reservations.
func (b *Budget) Reserved() int64 { return b.reserved.Load() }

// Adjust sets the room for traffic, and how many bytes traffic occupies beyond the charges, which may be negative.
func (b *Budget) Adjust(room, uncharged int64) {
	b.room.Store(room)
	b.measured.Store(uncharged)
	b.updateLevel()
}

// Usage returns how many bytes traffic occupies, and how many it may occupy. A room of zero means no limit.
func (b *Budget) Usage() (used, room int64) {
	return max(0, b.charged.Load()+b.measured.Load()), b.room.Load()
}

// OnRise sets a function that is called when the level rises. It must not block.
func (b *Budget) OnRise(fn func()) { b.onRise.Store(&fn) }

// Percent returns how full the room is. It may exceed 100.
func (b *Budget) Percent() int {
	used, room := b.Usage()
	if room == 0 {
		return 0
	}
	return int(used * 100 / room)
}

// AllowRefusing sets whether the level Refuse begins at its threshold. Otherwise it begins only when the room is full,
// which leaves time to drop stalled connections before any other client is refused.
func (b *Budget) AllowRefusing(allowed bool) {
	b.mayRefuse.Store(allowed)
	b.updateLevel()
}

// Congested reports whether new connections should wait in the kernel's queue until stalled ones have been dropped.
func (b *Budget) Congested() bool {
	return b.congested.Load() || (b.Level() >= DropStalled && b.waitsAt(CongestedPercent))
}

// PostponesInput reports whether input of open connections should wait too, if it would be buffered.
func (b *Budget) PostponesInput() bool { return b.Level() >= DropStalled && b.waitsAt(postponePercent) }

func (b *Budget) waitsAt(percent int) bool { return !b.mayRefuse.Load() && b.Percent() >= percent }

// SetCongested sets whether Congested reports true at any level.
func (b *Budget) SetCongested(congested bool) { b.congested.Store(congested) }

// Exhausted reports whether there is no room even to refuse a client politely.
func (b *Budget) Exhausted() bool {
	return b.Level() == Refuse && b.mayRefuse.Load() && b.Percent() >= 100
}

// SetCountsSockets sets whether the kernel's socket buffers count toward the limit.
func (b *Budget) SetCountsSockets(counts bool) { b.sockets.Store(counts) }

// CountsSockets returns what SetCountsSockets has set.
func (b *Budget) CountsSockets() bool { return b.sockets.Load() }

// SetTCPScarce sets whether the host is running out of memory for TCP buffers.
func (b *Budget) SetTCPScarce(scarce bool) { b.tcpScarce.Store(scarce) }

// ShrinksSockets reports whether sockets should get small kernel buffers.
func (b *Budget) ShrinksSockets() bool { return b.Level() >= Shrink || b.tcpScarce.Load() }

// Action is a measure against overload.
type Action int

// The values of Action.
const (
	Spilled        Action = iota // a request body was written to disk
	ClosedIdle                   // an idle connection was closed
	DroppedStalled               // a stalled connection or stream was reset
	Refused                      // a connection or request was refused
	numActions
)

// Count records that an action was taken once.
func (b *Budget) Count(a Action) { b.actions[a].Add(1) }

// Counted returns how often an action was taken.
func (b *Budget) Counted(a Action) uint64 { return b.actions[a].Load() }

func (b *Budget) updateLevel() {
	percent, old := b.Percent(), b.Level()
	level := old
	for level < Refuse && percent >= thresholds[level+1] {
		level++
	}
	for level > Normal && percent < thresholds[level]-hysteresis {
		level--
	}
	if level == Refuse && percent < 100 && !b.mayRefuse.Load() {
		level = DropStalled
	}
	if level != old && b.level.CompareAndSwap(int32(old), int32(level)) && level > old {
		if fn := b.onRise.Load(); fn != nil {
			(*fn)()
		}
	}
}

// accountBatch is how many bytes an Account collects before it touches the shared counter.
const accountBatch = 256 << 10

// Account charges a Budget in batches, so that event loops do not contend for it. It belongs to one goroutine.
type Account struct {
	*Budget
	pending int
}

// Charge is Budget.Charge, delayed until the charges add up to accountBatch.
func (a *Account) Charge(n int) {
	if a.pending += n; a.pending >= accountBatch || a.pending <= -accountBatch {
		a.Flush()
	}
}

// Flush passes the collected charges to the budget.
func (a *Account) Flush() {
	a.Budget.Charge(a.pending)
	a.pending = 0
}
