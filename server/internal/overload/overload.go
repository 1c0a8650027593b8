// Package overload keeps the process within its memory limit. It measures the process, tells the memory budget how
// much room traffic has, and sheds load in steps as that room fills.
package overload

import (
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// The interval between measurements is the time in which traffic could fill the room at fillRate bytes a second.
	fillRate    = 2 << 30
	minInterval = 10 * time.Millisecond
	maxInterval = time.Second
)

// Manager sheds load when memory is short. Its methods are safe on any goroutine once Open has returned.
type Manager struct {
	control.Stateless // each process measures itself
	loop              *control.Loop
	topology          *topology.Topology
	limit             atomic.Pointer[limit]
	budget            atomic.Pointer[memory.Budget] // nil before Start
	processes         atomic.Int64                  // see ShareMemory
	wake              chan struct{}                 // capacity 1

	measuring    sync.Mutex // guards the fields below
	watcher      limitWatcher
	meter        meter
	floor        heapFloor
	reporter     reporter
	runtimeLimit int64 // as last set
	nextTCP      time.Time
}

// New returns a manager without a limit.
func New(loop *control.Loop, t *topology.Topology) *Manager {
	m := &Manager{loop: loop, topology: t, wake: make(chan struct{}, 1), reporter: reporter{loop: loop}}
	m.processes.Store(1)
	return m
}

// Open finds the memory limit. configured is engine.maxMemoryBytes. Call it before the first plan is applied.
func (m *Manager) Open(configured int64, log *slog.Logger) {
	m.watcher.find = func() limit { return findLimit("/", configured, environmentLimit()) }
	l := m.watcher.find()
	m.setLimit(l)
	m.floor.disabled = os.Getenv("GOGC") != ""
	m.setRuntimeLimit(l.bytes) // nothing is measured while the first plan is applied
	if l.source != hostMemory {
		log.Info("memory is limited", "bytes", l.bytes, "source", l.source)
	}
}

func (m *Manager) setLimit(l limit) {
	m.limit.Store(&l)
	m.meter.limit = l
}

func (m *Manager) countsSockets() bool { return m.limit.Load().countsSockets() }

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
	if m.meter.limit.bytes == 0 {
		return
	}
	budget := m.topology.Engine().EventLoops()[0].Memory().Budget
	budget.SetCountsSockets(m.countsSockets())
	budget.OnRise(m.signal)
	m.meter.measure(budget)
	m.budget.Store(budget)
	s := &shedder{
		topology: m.topology, log: m.loop.Log, budget: budget, countsSockets: m.countsSockets,
		measure: func() { m.measure(budget) },
	}
	measured := make(chan struct{}, 1)
	m.loop.Go(func() { m.run(budget, measured) })
	m.loop.Go(func() {
		for range measured {
			s.shed()
			s.relieveTCP()
		}
	})
}

// run measures the process periodically, and signals each measurement.
func (m *Manager) run(budget *memory.Budget, measured chan<- struct{}) {
	defer close(measured)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-m.loop.Context().Done():
			return
		case <-m.wake:
		case <-timer.C:
		}
		m.measure(budget)
		select {
		case measured <- struct{}{}:
		default:
		}
		used, room := budget.Usage()
		untilShed := room*int64(memory.DropStalled.Threshold())/100 - used
		pause := min(max(time.Duration(float64(untilShed)/fillRate*float64(time.Second)), minInterval), maxInterval)
		timer.Reset(m.loop.Grid.Adjust(pause))
	}
}

// measure adjusts the budget and the garbage collector to the current state of the process and the host.
func (m *Manager) measure(budget *memory.Budget) {
	m.measuring.Lock()
	defer m.measuring.Unlock()
	now := time.Now()
	if l := m.watcher.poll(m.meter.limit, now); l != m.meter.limit {
		m.setLimit(l)
		budget.SetCountsSockets(l.countsSockets())
		m.loop.Log.Info("memory limit changed", "bytes", l.bytes, "source", l.source)
	}
	m.floor.update(m.meter.measure(budget), budget, now)
	m.setRuntimeLimit(m.meter.rest)
	m.reporter.update(budget, m.meter.limit, now)
	if !now.Before(m.nextTCP) {
		excess, _ := tcpExcess("/")
		budget.SetTCPScarce(excess > 0)
		m.nextTCP = now.Add(tcpInterval)
	}
}

// setRuntimeLimit tells the garbage collector how much memory it may use. rest is the live memory without traffic.
func (m *Manager) setRuntimeLimit(rest int64) {
	traffic := max(m.meter.charged-m.meter.overcharged, 0)
	n := m.meter.limit.runtimeLimit(traffic, rest, m.meter.sockets, m.processes.Load())
	if n == 0 && m.runtimeLimit > 0 { // the limit was lifted
		n = math.MaxInt64
	}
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
	level, l := b.Level(), m.limit.Load()
	out.Memory = admin.Memory{
		Limit: l.bytes, Source: l.source, Used: used, Room: room, Level: level.String(), Step: int(level),
		Spilled: b.Counted(memory.Spilled), ClosedIdle: b.Counted(memory.ClosedIdle),
		DroppedStalled: b.Counted(memory.DroppedStalled), Refused: b.Counted(memory.Refused),
	}
}
