package exchange

import (
	"sync/atomic"
	"time"
)

// DurationBounds are the upper bounds of the histogram of request durations, in seconds. One more bucket has the rest.
var DurationBounds = [...]float64{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}

// Counters count the requests of an entrypoint, a router, a service or a backend, separately for each loop.
type Counters struct {
	shares []atomic.Pointer[share] // by loop; nil until the loop counts something
}

// share has the counters of one loop. Only that loop writes them.
type share struct {
	requests [6]atomic.Int64 // by the first digit of the status; 0 = no complete response
	buckets  [len(DurationBounds) + 1]atomic.Int64
	duration atomic.Int64 // nanoseconds, sum of all requests
	in, out  atomic.Int64 // bytes of bodies
	retries  atomic.Int64
	idle     atomic.Int64 // idle connections to a backend
	dropped  atomic.Int64 // mirrored requests that were not sent
	calls    atomic.Pointer[calls]
	series   atomic.Pointer[seriesSet] // nil unless EntrypointOptions.Series selects the object
	_        [64]byte                  // keeps the loops on separate cache lines
}

// calls counts gRPC calls by status; the first counter is for those without one. Most services have no calls.
type calls [1 + grpcStatuses]atomic.Int64

func newCounters(loops int) *Counters { return &Counters{shares: make([]atomic.Pointer[share], loops)} }

// share returns the counters of a loop. Only that loop may call it. They are allocated at the first use, because most
// routers and services of a large configuration are idle.
func (c *Counters) share(loop int) *share {
	s := c.shares[loop].Load()
	if s == nil {
		s = new(share)
		c.shares[loop].Store(s)
	}
	return s
}

// bounds are DurationBounds in nanoseconds.
var bounds = nanoseconds() // constant

func nanoseconds() (ns [len(DurationBounds)]int64) {
	for i, s := range DurationBounds {
		ns[i] = int64(s * float64(time.Second))
	}
	return ns
}

func (s *share) add(status int, took time.Duration, in, out int64) {
	class := status / 100
	if class >= len(s.requests) || status == 499 {
		class = 0
	}
	i := 0
	for i < len(bounds) && int64(took) > bounds[i] {
		i++
	}
	s.buckets[i].Add(1)
	s.duration.Add(int64(took))
	if in > 0 {
		s.in.Add(in)
	}
	if out > 0 {
		s.out.Add(out)
	}
	s.requests[class].Add(1) // last, as Stats reads it first: what it has counted is in the other counters, too
}

// addCall counts a gRPC call. status is its status + 1; 0 = it has none.
func (s *share) addCall(status int) {
	c := s.calls.Load()
	if c == nil {
		c = new(calls)
		s.calls.Store(c)
	}
	c[status].Add(1)
}

// Stats are the counters of all loops together.
type Stats struct {
	Requests [6]int64 // by the first digit of the status; 0 = no complete response
	Buckets  [len(DurationBounds) + 1]int64
	Duration time.Duration // sum of all requests
	In, Out  int64         // bytes of bodies
	Retries  int64
	Idle     int64 // idle connections to a backend
	Dropped  int64 // mirrored requests that were not sent, because too many were in progress

	// Calls are gRPC calls by the name of their status, "none" for those without one; nil if there was no call.
	Calls map[string]int64
}

// Stats adds the counters of all loops. It may be called from any goroutine.
func (c *Counters) Stats() (t Stats) {
	for i := range c.shares {
		s := c.shares[i].Load()
		if s == nil {
			continue
		}
		for j := range s.requests {
			t.Requests[j] += s.requests[j].Load()
		}
		for j := range s.buckets {
			t.Buckets[j] += s.buckets[j].Load()
		}
		t.Duration += time.Duration(s.duration.Load())
		t.In += s.in.Load()
		t.Out += s.out.Load()
		t.Retries += s.retries.Load()
		t.Idle += s.idle.Load()
		t.Dropped += s.dropped.Load()
		t.addCalls(s.calls.Load())
	}
	return t
}

func (t *Stats) addCalls(c *calls) {
	if c == nil {
		return
	}
	if t.Calls == nil {
		t.Calls = make(map[string]int64, len(c))
	}
	t.Calls["none"] += c[0].Load()
	for i, name := range grpcNames {
		t.Calls[name] += c[1+i].Load()
	}
}
