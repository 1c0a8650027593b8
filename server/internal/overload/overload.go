// Package overload keeps the process within its memory limit. It measures the process, tells the memory budget how
// much room traffic has, and sheds load in steps as that room fills.
package overload

import (
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// The interval between measurements is the time in which traffic could fill the room at fillRate bytes a second.
	fillRate    = 2 << 30
	minInterval = 10 * time.Millisecond
	maxInterval = time.Second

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

// Manager sheds load when memory is short. Its methods are safe on any goroutine once Open has returned.
type Manager struct {
	control.Stateless // each process measures itself
	loop              *control.Loop
	topology          *topology.Topology
	limit             limit
	budget            atomic.Pointer[memory.Budget] // nil before Start
	processes         atomic.Int64                  // see ShareMemory
	wake              chan struct{}                 // capacity 1

	// Owned by the goroutine of run.
	meter          meter
	floor          heapFloor
	reporter       reporter
	runtimeLimit   int64     // as last set
	congestedSince time.Time // zero unless the room is filled to memory.CongestedPercent
	nextRelief     time.Time // when bodies may be spilled and idle connections closed again
	nextDrop       time.Time
	nextTCP        time.Time
	tcpWarned      time.Time
}

// New returns a manager without a limit.
func New(loop *control.Loop, t *topology.Topology) *Manager {
	m := &Manager{loop: loop, topology: t, wake: make(chan struct{}, 1), reporter: reporter{loop: loop}}
	m.processes.Store(1)
	return m
}

// Open finds the memory limit. configured is engine.maxMemoryBytes. Call it before the first plan is applied.
func (m *Manager) Open(configured int64, log *slog.Logger) {
	m.limit = findLimit("/", configured, environmentLimit())
	m.meter.limit = m.limit
	m.floor.disabled = os.Getenv("GOGC") != ""
	m.setRuntimeLimit(m.limit.bytes) // nothing is measured while the first plan is applied
	if m.limit.source != hostMemory {
		log.Info("memory is limited", "bytes", m.limit.bytes, "source", m.limit.source)
	}
}

// ShareMemory divides the Go runtime's limit among the given number of processes, which share it during an upgrade.
func (m *Manager) ShareMemory(processes int) {
	m.processes.Store(int64(processes))
	m.signal()
}

func (m *Manager) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Start implements control.Starter.
func (m *Manager) Start() {
	if m.limit.bytes == 0 {
		return
	}
	budget := m.topology.Engine().EventLoops()[0].Memory().Budget
	budget.SetCountsSockets(m.limit.countsSockets())
	budget.OnRise(m.signal)
	m.meter.measure(budget)
	m.budget.Store(budget)
	m.loop.Go(func() { m.run(budget) })
}

func (m *Manager) run(budget *memory.Budget) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-m.loop.Context().Done():
			return
		case <-m.wake:
		case <-timer.C:
		}
		m.floor.update(m.meter.measure(budget), budget, time.Now())
		m.setRuntimeLimit(m.meter.rest)
		m.reporter.update(budget, m.limit, time.Now())
		m.shed(budget)
		m.relieveTCP(budget, time.Now())
		used, room := budget.Usage()
		untilShed := room*int64(memory.DropStalled.Threshold())/100 - used
		timer.Reset(min(max(time.Duration(float64(untilShed)/fillRate*float64(time.Second)), minInterval), maxInterval))
	}
}

// shed takes the measures of the current level that do not apply themselves.
func (m *Manager) shed(budget *memory.Budget) {
	now := time.Now()
	if budget.Percent() < memory.CongestedPercent {
		m.congestedSince = time.Time{}
	} else if m.congestedSince.IsZero() {
		m.congestedSince = now
	}
	budget.AllowRefusing(!m.congestedSince.IsZero() && now.Sub(m.congestedSince) >= refusalDelay)

	http := m.topology.HTTPServer()
	if level := budget.Level(); level >= memory.Shrink && !now.Before(m.nextRelief) {
		http.SpillBodies()
		if level >= memory.CloseIdle {
			http.CloseIdleFor(idleAfter)
		}
		m.nextRelief = now.Add(max(time.Second, (1+pauseFactor)*time.Since(now)))
	}
	if budget.Level() >= memory.DropStalled && (budget.Congested() || !now.Before(m.nextDrop)) {
		began := time.Now()
		m.dropStalled(budget)
		m.nextDrop = time.Now().Add(pauseFactor * time.Since(began))
	}
}

// dropStalled drops stalled connections until the usage is where the level CloseIdle begins.
func (m *Manager) dropStalled(budget *memory.Budget) {
	engine, stalls := m.topology.Engine(), m.stalled(leastStall(budget.Percent()))
	used, room := budget.Usage()
	eventloop.DropStalled(engine.EventLoops(), stalls, used-room*int64(memory.CloseIdle.Threshold())/100)
	m.meter.measure(budget)
}

// stalled returns, by loop, the connections and streams that have been stalled for at least d.
func (m *Manager) stalled(d time.Duration) [][]eventloop.Stall {
	stalls := m.topology.Engine().Stalled(d)
	for loop, more := range m.topology.HTTPServer().Stalled(d) {
		stalls[loop] = append(stalls[loop], more...)
	}
	return stalls
}

// leastStall returns how long a connection must have been stalled to be dropped when the room is filled to percent.
func leastStall(percent int) time.Duration {
	from, to := memory.DropStalled.Threshold(), memory.CongestedPercent
	return max(longStall*time.Duration(to-max(percent, from))/time.Duration(to-from), shortStall)
}

// setRuntimeLimit tells the garbage collector how much memory it may use. rest is the live memory without traffic.
func (m *Manager) setRuntimeLimit(rest int64) {
	n := m.limit.runtimeLimit(max(m.meter.charged-m.meter.overcharged, 0), rest, m.meter.sockets, m.processes.Load())
	if n > 0 && n != m.runtimeLimit {
		m.runtimeLimit = n
		debug.SetMemoryLimit(n)
	}
}

// Report implements status.Reporter.
func (m *Manager) Report(out *admin.State, _ *topology.View, _ admin.Part) {
	b := m.budget.Load()
	if b == nil {
		return
	}
	used, room := b.Usage()
	level := b.Level()
	out.Memory = admin.Memory{
		Limit: m.limit.bytes, Source: m.limit.source, Used: used, Room: room, Level: level.String(), Step: int(level),
		Spilled: b.Counted(memory.Spilled), ClosedIdle: b.Counted(memory.ClosedIdle),
		DroppedStalled: b.Counted(memory.DroppedStalled), Refused: b.Counted(memory.Refused),
	}
}
