package flow

import (
	"slices"
	"sync/atomic"
)

// Counters count the flows and datagrams of an entrypoint or a service on one loop. Only that loop writes; any
// goroutine may read. The padding keeps two loops off one cache line.
type Counters struct {
	opened, moved      atomic.Uint64
	inCount, inBytes   atomic.Uint64
	outCount, outBytes atomic.Uint64
	ended              [NumEndReasons]atomic.Uint64
	dropped            [NumDropReasons]atomic.Uint64
	failed, retried    atomic.Uint64
	joined             []*Counters // see Join
	_                  [64]byte
}

// Join returns Counters that only add to others, such as those of nested services.
func Join(all ...*Counters) *Counters { return &Counters{joined: all} }

// each yields the Counters that c adds to. c may be nil.
func (c *Counters) each(yield func(*Counters) bool) {
	for i := 0; c != nil && i < max(len(c.joined), 1); i++ {
		target := c
		if c.joined != nil {
			target = c.joined[i]
		}
		if !yield(target) {
			return
		}
	}
}

func (c *Counters) includes(other *Counters) bool {
	return c == other || (c != nil && slices.Contains(c.joined, other))
}

// transfer moves an open flow to other Counters. It continues in those that both add to.
func (c *Counters) transfer(to *Counters) {
	for old := range c.each {
		if !to.includes(old) {
			old.end(Removed)
		}
	}
	for next := range to.each {
		if !c.includes(next) {
			next.open()
		}
	}
}

// Fail counts a datagram for Stats.Failed.
func (c *Counters) Fail() {
	for c := range c.each {
		c.failed.Add(1)
	}
}

// Dropped counts a dropped datagram. The owner of the sockets calls it for datagrams it could not receive or send. On
// nil Counters it does nothing.
func (c *Counters) Dropped(why DropReason) { c.DroppedMany(why, 1) }

// DroppedMany counts n dropped datagrams.
func (c *Counters) DroppedMany(why DropReason, n uint64) {
	for c := range c.each {
		c.dropped[why].Add(n)
	}
}

// Open counts n flows that the kernel forwards; negative = another process counts them from now on.
func (c *Counters) Open(n int64) { c.opened.Add(uint64(n)) }

// Pass counts what the kernel has forwarded.
func (c *Counters) Pass(in, out Traffic) {
	c.inCount.Add(in.Datagrams)
	c.inBytes.Add(in.Bytes)
	c.outCount.Add(out.Datagrams)
	c.outBytes.Add(out.Bytes)
}

// End counts the end of a flow that the kernel forwarded.
func (c *Counters) End(why EndReason) { c.end(why) }

func (c *Counters) in(n int) {
	for c := range c.each {
		c.inCount.Add(1)
		c.inBytes.Add(uint64(n))
	}
}

func (c *Counters) out(n int) {
	for c := range c.each {
		c.outCount.Add(1)
		c.outBytes.Add(uint64(n))
	}
}

func (c *Counters) open() {
	for c := range c.each {
		c.opened.Add(1)
	}
}

func (c *Counters) move() {
	for c := range c.each {
		c.moved.Add(1)
	}
}

func (c *Counters) retry() {
	for c := range c.each {
		c.retried.Add(1)
	}
}

func (c *Counters) end(why EndReason) {
	for c := range c.each {
		c.ended[why].Add(1)
	}
}

// Traffic counts the datagrams of one direction.
type Traffic struct {
	Datagrams, Bytes uint64 // payload bytes
}

func (t *Traffic) add(n int) {
	t.Datagrams++
	t.Bytes += uint64(n)
}

// Stats are the counters of an entrypoint or a service since it was created. They are read one by one while datagrams
// continue, so they may be slightly inconsistent. With shared sockets a flow is one DNS query.
type Stats struct {
	Opened  uint64  // flows
	Active  uint64  // flows that have not ended
	Moved   uint64  // times that a flow moved to another backend, including Retried
	Retried uint64  // times that a DNS query was sent to another backend
	In      Traffic // from clients to backends
	Out     Traffic // from backends to clients
	Ended   [NumEndReasons]uint64
	Dropped [NumDropReasons]uint64 // datagrams in both directions

	// Failed counts datagrams that found no backend, were refused, or got no expected response. It excludes the flows
	// that ended as Unreachable.
	Failed uint64

	// LastPublicRecursion is the Unix time at which an entrypoint last refused DNS recursion to a public address, or
	// zero. The owner of the sockets sets it.
	LastPublicRecursion int64
}

// Sum adds up the counters of several loops.
func Sum(shares ...*Counters) Stats {
	var s Stats
	var ended uint64
	for _, c := range shares {
		for i := range c.ended {
			n := c.ended[i].Load()
			s.Ended[i] += n
			ended += n
		}
		for i := range c.dropped {
			s.Dropped[i] += c.dropped[i].Load()
		}
		s.Opened += c.opened.Load() // after ended: Active is never negative
		s.Failed += c.failed.Load()
		s.Moved += c.moved.Load()
		s.Retried += c.retried.Load()
		s.In.Datagrams += c.inCount.Load()
		s.In.Bytes += c.inBytes.Load()
		s.Out.Datagrams += c.outCount.Load()
		s.Out.Bytes += c.outBytes.Load()
	}
	s.Moved += s.Retried
	s.Active = s.Opened - ended
	return s
}
