package http2

import "time"

// Defaults of Options.
const (
	DefaultResetRate = 250 // requests per second
	DefaultFrameRate = 100 // frames per second
)

// A peer may not cause more work than its requests and their content justify. Floods are counted per period.
const (
	periodSeconds = 10

	perTransfer   = 8       // control frames allowed for each content frame and each request, in either direction
	transferBytes = 1 << 10 // sent content that counts as a further transfer: some peers acknowledge small reads
	lateFrameSize = 512     // smallest average size of the DATA frames that may be in flight when a stream is reset
	emptyCost     = 4       // cost of an empty DATA frame, which is never needed
	lateCost      = 1       // cost of a frame for a stream that this side has reset

	// A request that is cancelled within prematureAge was never meant to be served. The connection ends after
	// wastedFactor times Options.ResetRate of them in one period, plus one for each completed request.
	prematureAge = 10 * time.Millisecond
	wastedFactor = 20
	errorCost    = 10 // a malformed request or a stream error counts as this many
)

// budget counts what a peer has caused. Times are measured from the start of the connection.
type budget struct {
	start time.Time
	now   time.Duration

	maxWasted, maxFrames int           // per period, before credits
	began                time.Duration // start of the current period
	wasted, completed    int
	frames, transfers    int
	earlierTransfers     int // transfers of the last period that had any; their acknowledgments may come much later

	// Each abandoned request moves repaidAt into the future by interval. New requests wait while repaidAt is more than
	// burst ahead.
	interval, burst, repaidAt time.Duration
}

func newBudget(o Options, now time.Time) budget {
	interval := time.Second / time.Duration(o.ResetRate)
	return budget{
		start: now, maxWasted: wastedFactor * o.ResetRate, maxFrames: periodSeconds * o.FrameRate,
		interval: interval, burst: interval * time.Duration(max(o.ResetRate, o.MaxStreams)),
	}
}

// clock sets the time, and begins a new period when the current one is over.
func (b *budget) clock(now time.Time) {
	if b.now = now.Sub(b.start); b.now-b.began < periodSeconds*time.Second {
		return
	}
	if b.transfers > 0 {
		b.earlierTransfers = b.transfers
	}
	b.began, b.wasted, b.completed, b.frames, b.transfers = b.now, 0, 0, 0, 0
}

// frame counts a frame that carries no head or content.
func (b *budget) frame(cost int) error {
	b.frames += cost
	if excess := b.frames - b.maxFrames - perTransfer*b.transfers; excess > 0 {
		repaid := (excess + perTransfer - 1) / perTransfer
		if repaid > b.earlierTransfers {
			return errCalmFrames
		}
		b.earlierTransfers -= repaid
		b.frames -= repaid * perTransfer
	}
	return nil
}

// waste counts a stream that served no purpose.
func (b *budget) waste(cost int) error {
	if b.wasted += cost; b.wasted > b.maxWasted+b.completed {
		return errCalmResets
	}
	return nil
}

// complete counts a request that was served. It makes up for one that was abandoned or wasted.
func (b *budget) complete() {
	b.completed++
	b.repaidAt -= b.interval
}

// countReset counts a stream that the peer has reset, or that was reset because of its error. Servers need no limit:
// they cannot open streams.
func (c *Conn) countReset(s *Stream, isError bool) error {
	if c.client != nil {
		return nil
	}
	b := &c.budget
	if !s.responded && !s.refused && !s.Postponed {
		b.repaidAt = max(b.repaidAt, b.now) + b.interval
	}
	switch {
	case isError:
		return b.waste(errorCost)
	case !s.responded && b.now-s.opened < prematureAge:
		return b.waste(1)
	}
	return nil
}

// RequestDelay returns how long the caller should postpone a new request, because the peer has abandoned more requests
// than Options.ResetRate allows. A server may keep working on an abandoned request, so the limit of concurrent streams
// does not bound that work. See Stream.Postponed.
func (c *Conn) RequestDelay() time.Duration {
	b := &c.budget
	return max(b.repaidAt-b.now-b.burst, 0)
}
