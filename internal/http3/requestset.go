package http3

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// streamIDStep is the difference between the stream IDs of successive requests.
const streamIDStep = 4

// Clients discard the data that they have received but not read when a connection is closed, and QUIC does not report
// what they have read. So weir estimates how long they need.
const (
	slowReadRate   = 16              // bytes per millisecond
	minReadingTime = 2 * time.Second // a busy client may not run for a while
	maxReadingTime = 2 * time.Minute
)

// requestSet has the requests of a connection that are in flight. It is safe for concurrent use.
type requestSet struct {
	mutex     sync.Mutex
	open      map[quic.StreamID]*request
	next      quic.StreamID // after the last admitted request
	sealed    bool
	idleSince time.Time
	readBy    time.Time // when a slow client has read the responses that have ended
}

// add admits a request unless the set is sealed.
func (s *requestSet) add(q *request) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	id := q.quic.StreamID()
	if !s.sealed {
		s.open[id], s.next = q, id+streamIDStep
	}
	return !s.sealed
}

// remove reports whether q was the last request of a sealed set.
func (s *requestSet) remove(q *request) (drained bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if q.written > 0 {
		reading := time.Duration(q.written/slowReadRate) * time.Millisecond
		s.readBy = time.Now().Add(min(max(time.Until(s.readBy), minReadingTime)+reading, maxReadingTime))
	}
	delete(s.open, q.quic.StreamID())
	if len(s.open) > 0 {
		return false
	}
	s.idleSince = time.Now()
	return s.sealed
}

// seal refuses further requests, and returns the first stream ID that is affected.
func (s *requestSet) seal() quic.StreamID {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.sealed = true
	return s.next
}

func (s *requestSet) find(id quic.StreamID) *request {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.open[id]
}

func (s *requestSet) list() []*request {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Collect(maps.Values(s.open))
}

func (s *requestSet) count() int64 {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return int64(len(s.open))
}

// idle returns how long the set has been empty.
func (s *requestSet) idle() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if len(s.open) > 0 {
		return 0
	}
	return time.Since(s.idleSince)
}

// readingTime returns how much longer a slow client may need for the responses that have ended.
func (s *requestSet) readingTime() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return max(time.Until(s.readBy), 0)
}
