package upstream

import (
	"errors"
	"testing"
	"time"
)

// holding are options that hold connections for ten seconds.
var holding = Options{HoldFor: 10 * time.Second, Queue: QueueOptions{Limit: 2, Timeout: time.Second}}

func TestConnectionsWaitWhileNoBackendIsUsable(t *testing.T) {
	backends := backendsOf(1)
	p := poolOf(holding, backends...)
	backends[0].SetHealth(Down, start)
	p.Update(holding, backends, start)
	if _, err := p.Acquire(0, nil, start); !errors.Is(err, ErrFull) {
		t.Fatalf("Acquire with all backends down: %v", err)
	}
	if _, ok := p.Choose(0); !ok || p.HasUsable() {
		t.Error("choosers must take the pool, and prefer one with a usable backend")
	}
	var l waiterList
	l.wait(t, p)
	l.wait(t, p)
	if err := p.Wait(&Waiter{Grant: func(*Backend) { t.Error("granted although the queue was full") }}); !errors.Is(err, ErrQueueFull) {
		t.Errorf("the queue takes more than its limit: %v", err)
	}
	if got := p.Patience(start, start, start.Add(4*time.Second)); got != 6*time.Second {
		t.Errorf("patience after 4 s is %v", got)
	}
	backends[0].SetHealth(Up, start)
	p.Update(holding, backends, start)
	l.expect(t, 0, 1)
	if got := p.Patience(start, start, start.Add(4*time.Second)); got > 0 {
		t.Errorf("patience with a usable backend is %v", got)
	}
}

// What waits is bounded in bytes, too, and what has left the queue does not count.
func TestQueueIsBoundedInBytes(t *testing.T) {
	o := holding
	o.Queue = QueueOptions{Limit: 100, MaxBytes: 1000, Timeout: time.Second}
	p := poolOf(o)
	waiter := func(bytes int) *Waiter { return &Waiter{Bytes: bytes, Grant: func(*Backend) { t.Error("granted") }} }
	first := waiter(600)
	for _, step := range []struct {
		w    *Waiter
		want error
	}{{first, nil}, {waiter(500), ErrQueueFull}, {waiter(400), nil}, {waiter(1), ErrQueueFull}, {waiter(0), nil}} {
		if err := p.Wait(step.w); !errors.Is(err, step.want) {
			t.Errorf("%d bytes: %v, want %v", step.w.Bytes, err, step.want)
		}
	}
	p.Cancel(first)
	if err := p.Wait(waiter(600)); err != nil {
		t.Errorf("600 bytes after as many have left: %v", err)
	}
}

func TestSuspendedBackendsTakeNothing(t *testing.T) {
	backends := backendsOf(1, 1)
	limitAll(backends, 5)
	p := poolOf(holding, backends...)
	held := 0
	p.OnHold(func() { held++ })
	if !p.Suspend(backends, start) || held != 1 {
		t.Fatalf("not suspended, or OnHold called %d times", held)
	}
	edit(backends[0], func(e *Endpoint) { e.MaxConnections = 1 }) // a reload meanwhile
	if _, err := p.Acquire(0, nil, start); !errors.Is(err, ErrFull) {
		t.Fatalf("Acquire with all backends suspended: %v", err)
	}
	if p.AcquireBackend(backends[0], start) == nil {
		t.Error("a sticky session reaches a suspended backend")
	}
	var l waiterList
	l.wait(t, p)
	l.wait(t, p)
	p.Resume(backends[0])
	l.expect(t, 0)
	if l.from[0] != backends[0] {
		t.Error("granted a slot on the other backend")
	}
	backends[1].SetHealth(Up, start)
	p.Update(holding, backends, start)
	l.expect(t, 0, 1)
}

func TestOnlyPoolsThatHoldSuspend(t *testing.T) {
	backends := backendsOf(1)
	p := poolOf(holding, backends...)
	p.Suspend(backends, start)
	p.Update(Options{}, backends, start) // a reload without HoldFor
	mustAcquire(t, p, 0, start)
	if p.Suspend(backends, start) {
		t.Error("a pool without HoldFor has suspended a backend")
	}
	mustAcquire(t, p, 0, start)
}

func TestHeldPool(t *testing.T) {
	backends := backendsOf(1)
	until := start.Add(5 * time.Second)
	o := Options{HeldUntil: until, Queue: QueueOptions{Limit: 10, Timeout: time.Second}}
	p := NewPool("shop", nil)
	if next := p.Update(o, backends, start); !next.Equal(until) {
		t.Errorf("the next update is due at %v", next)
	}
	if _, err := p.Acquire(0, nil, start); !errors.Is(err, ErrFull) {
		t.Fatalf("Acquire of a held pool: %v", err)
	}
	if err := p.AcquireBackend(backends[0], start); !errors.Is(err, ErrFull) {
		t.Errorf("sticky session in a held pool: %v", err)
	}
	if !p.HasUsable() {
		t.Error("choosers must not leave a pool that an operator holds")
	}
	if got := p.Patience(start, start, start.Add(2*time.Second)); got != 4*time.Second {
		t.Errorf("patience 3 s before the end is %v", got)
	}
	var l waiterList
	l.wait(t, p)
	p.Update(o, backends, until)
	l.expect(t, 0)
}

// TestHoldCostsNothing checks that pools with HoldFor choose without allocations.
func TestHoldCostsNothing(t *testing.T) {
	backends := backendsOf(1, 1)
	p := poolOf(holding, backends...)
	if n := testing.AllocsPerRun(100, func() {
		_, _ = p.Choose(0)
		p.Release(mustAcquire(t, p, 0, start))
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestWaitingWithoutBackendsCallsOnHold(t *testing.T) {
	for _, tt := range []struct {
		name      string
		backends  []*Backend
		heldUntil time.Time
		want      bool
	}{
		{"no backend", nil, time.Time{}, true},
		{"a usable backend", backendsOf(1), time.Time{}, false},
		{"held by an operator", nil, time.Now().Add(time.Hour), false},
	} {
		p, called := NewPool("shop", nil), false
		p.OnHold(func() { called = true })
		p.Update(Options{HoldFor: time.Minute, HeldUntil: tt.heldUntil, Queue: QueueOptions{Limit: 1}}, tt.backends, time.Now())
		if err := p.Wait(&Waiter{Grant: func(*Backend) {}}); err != nil || called != tt.want {
			t.Errorf("%s: OnHold called = %t, want %t; error: %v", tt.name, called, tt.want, err)
		}
	}
}
