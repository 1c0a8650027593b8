package middleware

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/rule/expression"
)

// circuit is the state of one circuit breaker. Any loop may use it at any time: each loop writes its own counters, and
// the common state is replaced as one value. Times are durations since the circuit was created.
type circuit struct {
	condition *expression.Expression
	fallback  time.Duration // how long the breaker stays open
	recovery  time.Duration // how long it stays half-open, while the share of admitted requests grows
	period    time.Duration // between two evaluations of the condition

	calls  []breakerMetric
	ratios int // number of ResponseCodeRatio calls in the condition
	shares []circuitShare

	current    atomic.Pointer[breakerPeriod] // current state, never nil
	generation atomic.Int64                  // of the counters; those of an earlier generation are ignored
	nextCheck  atomic.Int64                  // time of the next evaluation
}

// circuitState says how a circuit treats requests.
type circuitState uint8

const (
	breakerClosed   circuitState = iota // all requests pass
	breakerOpen                         // no request passes
	breakerHalfOpen                     // a growing share passes
)

func (s circuitState) String() string { return [...]string{"standby", "tripped", "recovering"}[s] }

// breakerPeriod is the time that a circuit spends in one state.
type breakerPeriod struct {
	state          circuitState
	since, until   time.Duration
	passed, denied atomic.Int64 // requests while half-open
}

// breakerMetric is one function call in the condition, such as LatencyAtQuantileMS(50.0).
type breakerMetric struct {
	name     string
	codes    [4]int // arguments of ResponseCodeRatio: [from, to) divided by [from, to)
	ratio    int    // index of the ResponseCodeRatio call
	quantile float64
}

const (
	circuitSlots = 10 // window of the ratios, in seconds
	latencySlots = 6  // window of the latencies, in units of latencySpan
	latencySpan  = 10 * time.Second
)

// circuitShare holds the counters of one loop. Only that loop writes them.
type circuitShare struct {
	generation atomic.Int64
	slots      [circuitSlots]circuitSlot
	latencies  *[latencySlots]latencySlot // nil if the condition has no latency function
	_          [64]byte                   // padding: no two loops write to one cache line
}

// circuitSlot holds the counters of one second.
type circuitSlot struct {
	at            atomic.Int64 // the second; -1 = empty
	total, errors atomic.Int64
	codes         []atomic.Int64 // numerator and denominator of each ResponseCodeRatio
}

// latencySlot is a latency histogram of one latencySpan.
type latencySlot struct {
	at     atomic.Int64 // start in units of latencySpan; -1 = empty
	counts [latencyBuckets]atomic.Int64
}

func newCircuit(condition *expression.Expression, o CircuitBreakerOptions, loops int) *circuit {
	c := &circuit{condition: condition, fallback: o.FallbackDuration, recovery: o.RecoveryDuration, period: o.CheckPeriod}
	latencies := false
	for _, call := range condition.Calls() {
		f := breakerMetric{name: call.Name}
		switch call.Name {
		case "ResponseCodeRatio":
			for i, n := range call.Args {
				f.codes[i] = int(n)
			}
			f.ratio = c.ratios
			c.ratios++
		case "LatencyAtQuantileMS":
			f.quantile, latencies = call.Args[0], true
		}
		c.calls = append(c.calls, f)
	}
	c.shares = make([]circuitShare, loops)
	for i := range c.shares {
		s := &c.shares[i]
		for j := range s.slots {
			s.slots[j].codes = make([]atomic.Int64, 2*c.ratios)
		}
		if latencies {
			s.latencies = new([latencySlots]latencySlot)
		}
		s.reset(0)
	}
	c.current.Store(new(breakerPeriod))
	return c
}

// admit reports whether a request may pass now. changed is the new state if the call caused a transition, else nil.
func (c *circuit) admit(now time.Duration) (pass bool, changed *breakerPeriod) {
	for {
		s := c.current.Load()
		next := (*breakerPeriod)(nil)
		switch {
		case s.state == breakerClosed:
			return true, changed
		case s.state == breakerOpen && now < s.until:
			return false, changed
		case s.state == breakerOpen:
			next = &breakerPeriod{state: breakerHalfOpen, since: now, until: now + c.recovery}
		case now >= s.until:
			next = &breakerPeriod{state: breakerClosed, since: now}
		default:
			return s.admit(now), changed
		}
		if c.current.CompareAndSwap(s, next) {
			changed = next
		}
	}
}

// admit lets a share of the requests pass that grows linearly from 0 to one half until the recovery ends.
func (s *breakerPeriod) admit(now time.Duration) bool {
	target := 0.5 * float64(now-s.since) / float64(s.until-s.since)
	passed, denied := float64(s.passed.Load()+1), float64(s.denied.Load())
	if passed/(passed+denied) < target {
		s.passed.Add(1)
		return true
	}
	s.denied.Add(1)
	return false
}

// record counts a response on a loop and evaluates the condition if that is due. It returns the new state if the
// breaker opened, else nil.
func (c *circuit) record(loop int, now time.Duration, status int, latency time.Duration) *breakerPeriod {
	c.count(&c.shares[loop], now, status, latency)
	at := c.nextCheck.Load()
	if int64(now) < at || !c.nextCheck.CompareAndSwap(at, int64(now+c.period)) {
		return nil
	}
	s := c.current.Load()
	if s.state == breakerOpen || !c.condition.Holds(func(i int) expression.Value { return expression.Value{Number: c.value(&c.calls[i], now)} }) {
		return nil
	}
	next := &breakerPeriod{state: breakerOpen, since: now, until: now + c.fallback}
	if !c.current.CompareAndSwap(s, next) {
		return nil
	}
	c.generation.Add(1)
	return next
}

// count adds a response to a loop's counters.
func (c *circuit) count(s *circuitShare, now time.Duration, status int, latency time.Duration) {
	if g := c.generation.Load(); s.generation.Load() != g {
		s.reset(g)
	}
	slot := s.slot(now)
	slot.total.Add(1)
	if status == 502 || status == 504 {
		slot.errors.Add(1)
	}
	for i := range c.calls {
		f := &c.calls[i]
		if f.name != "ResponseCodeRatio" {
			continue
		}
		if f.codes[0] <= status && status < f.codes[1] {
			slot.codes[2*f.ratio].Add(1)
		}
		if f.codes[2] <= status && status < f.codes[3] {
			slot.codes[2*f.ratio+1].Add(1)
		}
	}
	if s.latencies != nil {
		s.latencySlot(now).counts[latencyBucket(latency)].Add(1)
	}
}

// reset discards the counters.
func (s *circuitShare) reset(generation int64) {
	for i := range s.slots {
		s.slots[i].at.Store(-1)
	}
	if s.latencies != nil {
		for i := range s.latencies {
			s.latencies[i].at.Store(-1)
		}
	}
	s.generation.Store(generation)
}

// slot returns the counters of the current second.
func (s *circuitShare) slot(now time.Duration) *circuitSlot {
	second := int64(now / time.Second)
	slot := &s.slots[second%circuitSlots]
	if slot.at.Load() != second {
		slot.at.Store(-1) // readers skip the slot until it is consistent
		slot.total.Store(0)
		slot.errors.Store(0)
		for i := range slot.codes {
			slot.codes[i].Store(0)
		}
		slot.at.Store(second)
	}
	return slot
}

func (s *circuitShare) latencySlot(now time.Duration) *latencySlot {
	at := int64(now / latencySpan)
	slot := &s.latencies[at%latencySlots]
	if slot.at.Load() != at {
		slot.at.Store(-1)
		for i := range slot.counts {
			slot.counts[i].Store(0)
		}
		slot.at.Store(at)
	}
	return slot
}

// value evaluates a function of the condition over all loops.
func (c *circuit) value(f *breakerMetric, now time.Duration) float64 {
	switch f.name {
	case "NetworkErrorRatio":
		return c.ratio(now, func(s *circuitSlot) (numerator, denominator int64) { return s.errors.Load(), s.total.Load() })
	case "ResponseCodeRatio":
		return c.ratio(now, func(s *circuitSlot) (numerator, denominator int64) {
			return s.codes[2*f.ratio].Load(), s.codes[2*f.ratio+1].Load()
		})
	}
	return float64(c.latency(now, f.quantile) / time.Millisecond)
}

// ratio divides two sums over the window; it is 0 if the denominator is.
func (c *circuit) ratio(now time.Duration, of func(*circuitSlot) (numerator, denominator int64)) float64 {
	second, generation := int64(now/time.Second), c.generation.Load()
	var numerator, denominator int64
	for i := range c.shares {
		s := &c.shares[i]
		for j := range s.slots {
			at := s.slots[j].at.Load()
			if s.generation.Load() == generation && at >= 0 && at > second-circuitSlots && at <= second {
				a, b := of(&s.slots[j])
				numerator, denominator = numerator+a, denominator+b
			}
		}
	}
	if denominator == 0 {
		return 0
	}
	return float64(numerator) / float64(denominator)
}

// latency returns the given percentile of the latencies, 0 if there are none.
func (c *circuit) latency(now time.Duration, percent float64) time.Duration {
	span, generation := int64(now/latencySpan), c.generation.Load()
	var counts [latencyBuckets]int64
	var total int64
	for i := range c.shares {
		s := &c.shares[i]
		for j := range s.latencies {
			slot := &s.latencies[j]
			if at := slot.at.Load(); s.generation.Load() != generation || at < 0 || at <= span-latencySlots || at > span {
				continue
			}
			for k := range counts {
				n := slot.counts[k].Load()
				counts[k] += n
				total += n
			}
		}
	}
	rank, seen := max(int64(percent/100*float64(total)+0.5), 1), int64(0)
	for k, n := range counts {
		if seen += n; seen >= rank {
			return latencyOf(k)
		}
	}
	return 0
}

// latencyBuckets is the number of histogram buckets, in microseconds: exact up to 63, then 32 buckets for each power of
// two, which is within 3 percent, up to more than an hour.
const latencyBuckets = 64 + 27*32

func latencyBucket(d time.Duration) int {
	v := uint64(max(d.Microseconds(), 0))
	if v < 64 {
		return int(v)
	}
	shift := bits.Len64(v) - 6
	return min(64+(shift-1)*32+int(v>>shift)-32, latencyBuckets-1)
}

// latencyOf returns the upper bound of a bucket.
func latencyOf(bucket int) time.Duration {
	if bucket < 64 {
		return time.Duration(bucket) * time.Microsecond
	}
	shift, mantissa := (bucket-64)/32+1, (bucket-64)%32+32
	return time.Duration((mantissa+1)<<shift-1) * time.Microsecond
}
