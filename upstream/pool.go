package upstream

import (
	"errors"
	"net/netip"
	"sync/atomic"
	"time"
)

var (
	// ErrNoBackend means that no backend is usable, or that all usable ones were tried.
	ErrNoBackend = errors.New("no usable backend")
	// ErrFull means that every usable backend is at its connection limit, that other connections already wait for a
	// slot, that the first health check of a new backend is pending, or that connections are held. The caller should call
	// Pool.Wait.
	ErrFull = errors.New("all backends are at their connection limit")
	// ErrQueueFull means that the queue has reached its limit.
	ErrQueueFull = errors.New("queue for a backend is full")
)

// Pool has the backends of one service and chooses among them.
//
// It uses the failover tier with the lowest priority number that has a usable backend: one that is not Down, not
// ejected, not draining and has a weight. If fewer than Options.PanicThreshold percent of that tier are usable, and no
// other tier has a usable backend, the pool is in panic mode: it ignores health and uses the whole tier. If no backend
// of any tier is usable, it uses the whole first tier, or returns ErrNoBackend if the threshold is 0. Backends that are
// draining or have weight 0 get no new connections in panic mode either, because an operator decided that. A new
// backend with health checks gets none before the first one (Options.Probed). Without health checks, a connection that
// the whole tier has refused continues with the next tier.
//
// Only the owner of the topology may call Update. Everything else may be called from any goroutine.
type Pool struct {
	service        atomic.Pointer[string]
	onEjectionDue  func(*Backend)
	onFirstFailure func(*Backend) // set by OnFirstFailure; may be nil
	onOverdue      func(*Backend) // set by OnOverdue; may be nil
	onHold         func()         // set by OnHold; may be nil

	snapshot    atomic.Pointer[snapshot]  // writer: Update
	rebalance   atomic.Pointer[Rebalance] // nil = none
	succeededAt atomic.Int64              // like Backend.succeededAt, for all backends
	_           [cacheLine]byte

	cursor atomic.Uint64 // position of the round robin; kept across snapshots, so that an update does not favour the first backend
	_      [cacheLine - 8]byte

	budget retryBudget
	_      [cacheLine]byte

	queue queue
}

// NewPool returns the pool of a service. It has no backends before the first Update. notify is called on the data path
// when a backend has so many consecutive failures that it should be ejected, once until the next Update. It must not
// block, and should cause a call of Update. It may be nil.
func NewPool(service string, notify func(*Backend)) *Pool {
	p := &Pool{onEjectionDue: notify}
	p.SetService(service)
	p.snapshot.Store(emptySnapshot)
	return p
}

// Service returns the name of the service.
func (p *Pool) Service() string { return *p.service.Load() }

// SetService changes the result of Service, after the service has been renamed.
func (p *Pool) SetService(service string) { p.service.Store(&service) }

// InUse returns the backends that get new connections, with their shares. The caller must not change the slice.
func (p *Pool) InUse() []WeightedBackend { return p.snapshot.Load().weighted }

// Options returns the options of the last Update.
func (p *Pool) Options() Options { return *p.snapshot.Load().options }

// Source returns the local address for a socket to a backend. If it is invalid, the kernel chooses one.
func (p *Pool) Source(b *Backend) netip.Addr {
	return SourceFor(p.snapshot.Load().options.Source, b.Addr())
}

// Backends returns all backends as passed to the last Update. The caller must not change the slice.
func (p *Pool) Backends() []*Backend { return p.snapshot.Load().all }

// Update replaces options and backends, applies the changes made to backends since the last call, starts and ends
// ejections, and grants free slots to waiting connections. It returns when it must be called again even if nothing
// changes, because of a slow start or the end of an ejection; zero = never. The backends must belong to this service
// and be unique. The first backends of a pool get no slow start, because there are no others to take the load.
func (p *Pool) Update(o Options, backends []*Backend, now time.Time) (next time.Time) {
	old := p.snapshot.Load()
	for _, b := range backends {
		if !b.seen && (len(old.all) > 0 || o.Probed || b.status.Load().Unproven) {
			b.change(func(s *Status) {
				if len(old.all) > 0 {
					s.Since = now
				}
				s.Unproven = o.Probed && s.Health == Unknown
			})
		}
		b.seen = true
	}
	if o.HoldFor <= 0 {
		for _, b := range backends {
			b.resume()
		}
	}
	next = updateEjections(&o, backends, old.epoch, now)
	s, step := buildSnapshot(old, o, backends, now, &p.cursor)
	p.snapshot.Store(s)
	p.serveQueue()
	return earlier(next, step)
}

// Acquire picks a backend that is not in tried for a connection with the given key (KeyOf), and counts the connection
// on it until Release. The errors are ErrNoBackend and ErrFull. It takes no lock and allocates nothing.
func (p *Pool) Acquire(key uint64, tried []*Backend, now time.Time) (*Backend, error) {
	s := p.snapshot.Load()
	if err := p.admit(s, tried, now); err != nil {
		return nil, err
	}
	return s.acquire(key, tried)
}

// Predict returns the backend that a strategy that hashes picks for a key, or nil for another strategy. It ignores stick
// tables and connection limits, and counts nothing.
func (p *Pool) Predict(key uint64) *Backend {
	s := p.snapshot.Load()
	if !s.options.Strategy.Hashes() {
		return nil
	}
	return s.groupFor(nil).balancer.Pick(key, ExcludedBackends{})
}

// admit returns an error if a connection cannot get a backend now.
func (p *Pool) admit(s *snapshot, tried []*Backend, now time.Time) error {
	if len(s.weighted) == 0 {
		if s.waits() {
			return ErrFull
		}
		return ErrNoBackend
	}
	if len(tried) == 0 {
		p.budget.connection(s.sinceEpoch(now))
	} else if s.exhausted(tried) {
		return ErrNoBackend
	}
	if p.queue.length.Load() > 0 && s.options.Queue.Limit > 0 {
		return ErrFull // a free slot belongs to the first connection in the queue
	}
	return nil
}

// Release ends a connection that Acquire or Grant has counted, and grants its slot to the connection that has waited
// longest.
func (p *Pool) Release(b *Backend) {
	// The order matters: a waiter that is not yet counted in length will find the slot.
	b.active.Add(-1)
	if p.queue.length.Load() == 0 {
		return
	}
	p.queue.mu.Lock()
	granted := p.queue.assignFreed(p.snapshot.Load(), b)
	p.queue.mu.Unlock()
	notifyGranted(granted)
}

// Wait adds w to the queue after Acquire returned ErrFull. If a slot has become free since, Grant is called before Wait
// returns. If the error is ErrQueueFull, Grant is not called.
func (p *Pool) Wait(w *Waiter) error {
	q := &p.queue
	o := p.snapshot.Load().options.Queue
	if o.Limit <= 0 {
		q.overflows.Add(1)
		return ErrQueueFull
	}
	q.mu.Lock()
	q.push(w)
	s := p.snapshot.Load()
	granted := q.assignFree(s, w)
	full := w.queued && (q.length.Load() > int64(o.Limit) || (o.MaxBytes > 0 && q.bytes > o.MaxBytes))
	if full {
		q.remove(w)
	}
	held := w.queued && len(s.weighted) == 0 && !s.held
	q.mu.Unlock()
	notifyGranted(granted)
	if held {
		p.held()
	}
	if full {
		q.overflows.Add(1)
		return ErrQueueFull
	}
	return nil
}

// Cancel removes w from the queue. It returns false if w is not queued: Grant was called, or is about to be called, and
// the connection must be released.
func (p *Pool) Cancel(w *Waiter) bool {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	if !w.queued {
		return false
	}
	p.queue.remove(w)
	return true
}

// serveQueue grants all free slots to waiting connections.
func (p *Pool) serveQueue() {
	if p.queue.length.Load() == 0 {
		return
	}
	p.queue.mu.Lock()
	granted := p.queue.assignFree(p.snapshot.Load(), nil)
	p.queue.mu.Unlock()
	notifyGranted(granted)
}

// Failed records that a connection to the backend failed, or ended in a way that counts against it. Lock-free.
func (p *Pool) Failed(b *Backend, now time.Time) {
	s := p.snapshot.Load()
	at := s.sinceEpoch(now)
	first := b.recordFailure(at)
	if b.extendStreak(s.options.Passive, at) && p.onEjectionDue != nil {
		p.onEjectionDue(b)
	}
	if first && p.onFirstFailure != nil {
		p.onFirstFailure(b)
	}
}

// Succeeded records a successful connection to the backend, which resets its consecutive failures. Lock-free.
func (p *Pool) Succeeded(b *Backend, now time.Time) {
	b.resetStreak()
	at := p.snapshot.Load().sinceEpoch(now)
	b.recordSuccess(at)
	advance(&p.succeededAt, at)
}

// AllowRetry counts a retry, or returns false if the retry budget is exhausted. In the last 10 seconds there may be one
// retry for five first attempts. In addition, ten retries in each second are always allowed. Lock-free.
func (p *Pool) AllowRetry(now time.Time) bool {
	return p.budget.retry(&p.budget.ring, p.snapshot.Load().sinceEpoch(now), budgetDivisor)
}

// AllowRetryAfterRefusal is AllowRetry after a backend has refused the connection: there may be one retry for each first attempt. Many backends may
// refuse at once during a rolling update. There is no limit while the pool has backups.
func (p *Pool) AllowRetryAfterRefusal(now time.Time) bool {
	return p.retryOnBackup() || p.budget.retry(&p.budget.free, p.snapshot.Load().sinceEpoch(now), refusedDivisor)
}

// AllowReconnect is AllowRetry after a backend could not be reached. There is no limit while the pool has backups.
func (p *Pool) AllowReconnect(now time.Time) bool { return p.retryOnBackup() || p.AllowRetry(now) }

// retryOnBackup counts a retry if the pool has backups for it. They exist to take all connections, so no budget applies.
func (p *Pool) retryOnBackup() bool {
	if !p.snapshot.Load().hasBackups {
		return false
	}
	p.budget.granted.Add(1)
	return true
}

// PoolStats are the state and the counters of a pool.
type PoolStats struct {
	Backends       int    // all
	Usable         int    // usable backends of all tiers: not down, ejected, draining or without weight
	InUse          int    // backends that get new connections
	Tier           int    // priority of the backends in use
	Panic          bool   // panic mode: health is ignored
	Waiting        int64  // connections in the queue
	QueueOverflows uint64 // total number of connections refused because the queue was full
	Retries        uint64 // total number of retries allowed by the retry budget
	RetriesRefused uint64 // total number of retries refused by the retry budget
	Switching      bool   // connections wait for an active backend; see Options.ActiveStandby
	Refusing       bool   // all backends in use are suspended; see Suspend
}

// Stats returns the pool's state and counters.
func (p *Pool) Stats() PoolStats {
	s := p.snapshot.Load()
	return PoolStats{
		Backends:       len(s.all),
		Usable:         s.usable,
		InUse:          len(s.weighted),
		Tier:           s.tier,
		Panic:          s.panicked,
		Waiting:        p.queue.length.Load(),
		QueueOverflows: p.queue.overflows.Load(),
		Retries:        p.budget.granted.Load(),
		RetriesRefused: p.budget.refused.Load(),
		Refusing:       len(s.weighted) > 0 && !s.accepts(nil),
		Switching:      s.options.ActiveStandby && !s.awaitingSince.IsZero(),
	}
}
