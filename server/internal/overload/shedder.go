package overload

import (
	"log/slog"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// idleAfter is how long a connection must have had no request to be closed. A client that is about to send its next
	// request would otherwise see an error.
	idleAfter = 2 * time.Second
	// A connection counts as stalled after longStall when the level DropStalled begins, and after shortStall when the
	// budget is congested.
	longStall  = time.Second
	shortStall = 20 * time.Millisecond
	// refusalDelay is how long new connections may wait for stalled ones to be dropped. After that they are accepted
	// again, and refused at the level Refuse.
	refusalDelay = time.Second
	// pauseFactor limits the time spent on searching connections to a fifth, unless the budget is congested.
	pauseFactor = 4
)

// shedder frees the memory of connections. It has its own goroutine, because it can wait for busy event loops for a
// second, and measurements must continue meanwhile.
type shedder struct {
	topology      *topology.Topology
	log           *slog.Logger
	budget        *memory.Budget
	countsSockets func() bool // see limit.countsSockets
	measure       func()      // updates the budget

	congestedSince time.Time // zero unless the room is filled to memory.CongestedPercent
	nextRelief     time.Time // when bodies may be spilled and idle connections closed again
	nextDrop       time.Time
	nextTCP        time.Time
	tcpWarned      time.Time
}

// shed takes the measures of the current level that do not apply themselves.
func (s *shedder) shed() {
	now := time.Now()
	if s.budget.Percent() < memory.CongestedPercent {
		s.congestedSince = time.Time{}
	} else if s.congestedSince.IsZero() {
		s.congestedSince = now
	}
	s.budget.AllowRefusing(!s.congestedSince.IsZero() && now.Sub(s.congestedSince) >= refusalDelay)

	http := s.topology.HTTPServer()
	if level := s.budget.Level(); level >= memory.Shrink && !now.Before(s.nextRelief) {
		http.SpillBodies()
		if level >= memory.CloseIdle {
			http.CloseIdleFor(idleAfter)
		}
		s.nextRelief = now.Add(max(time.Second, (1+pauseFactor)*time.Since(now)))
	}
	if s.budget.Level() >= memory.DropStalled && (s.budget.Congested() || !now.Before(s.nextDrop)) {
		began := time.Now()
		s.dropStalled()
		s.nextDrop = time.Now().Add(pauseFactor * time.Since(began))
	}
}

// dropStalled drops stalled connections until the usage is where the level CloseIdle begins.
func (s *shedder) dropStalled() {
	engine, stalls := s.topology.Engine(), s.stalled(leastStall(s.budget.Percent()))
	used, room := s.budget.Usage()
	eventloop.DropStalled(engine.EventLoops(), stalls, used-room*int64(memory.CloseIdle.Threshold())/100)
	s.measure()
}

// stalled returns, by loop, the connections and streams that have been stalled for at least d.
func (s *shedder) stalled(d time.Duration) [][]eventloop.Stall {
	stalls := s.topology.Engine().Stalled(d)
	for loop, more := range s.topology.HTTPServer().Stalled(d) {
		stalls[loop] = append(stalls[loop], more...)
	}
	return stalls
}

// leastStall returns how long a connection must have been stalled to be dropped when the room is filled to percent.
func leastStall(percent int) time.Duration {
	from, to := memory.DropStalled.Threshold(), memory.CongestedPercent
	return max(longStall*time.Duration(to-max(percent, from))/time.Duration(to-from), shortStall)
}
