package flow

import (
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

// The first of two servers responds to the first datagrams of a client, and then to none.
func TestFlowLeavesFrozenServer(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		answered, burst      int // datagrams that get responses, and further responses to each
		gap                  time.Duration
		twoWay, busy, probed bool
		wireGuard, invalid   bool
		proven               bool // another client finds the server frozen
		moved, ejected       bool
	}{
		"session":              {answered: 10, gap: s, proven: true, moved: true, ejected: true},
		"turns one-way":        {answered: 10, gap: s},
		"new client":           {gap: 5 * s, twoWay: true, moved: true, ejected: true},
		"idle WireGuard":       {answered: 1, gap: 5 * s, wireGuard: true, moved: true, ejected: true},
		"invalid requests":     {gap: s, twoWay: true, invalid: true, moved: true},
		"syslog":               {gap: s},
		"syslog over DTLS":     {answered: 4, burst: 5, gap: s, proven: true, ejected: true},
		"keepalives":           {answered: 10, gap: 25 * s, proven: true, ejected: true},
		"brief pause":          {answered: 10, gap: s / 5, proven: true, ejected: true},
		"others get responses": {answered: 10, gap: s, wireGuard: true, busy: true},
		"probes get responses": {answered: 10, gap: s, wireGuard: true, probed: true},
	} {
		o, backends := passive, backendsOf(2)
		o.Strategy, o.Datagrams, o.ProbedByRequest = upstream.First, true, tt.probed
		frozen := backends[0]
		frozen.SetHealth(upstream.Up, start)
		pool := poolOf(o, backends...)
		if tt.twoWay {
			pool.Succeeded(frozen, start)
		}
		x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
		datagram := make([]byte, 148)
		if tt.wireGuard {
			datagram[0] = 1
		}
		for n := range 60 {
			x.after(tt.gap)
			x.client(1, len(datagram))
			x.flow(1).Inspect(datagram)
			if n < tt.answered || (x.flow(1).Backend() != frozen && !tt.invalid) {
				for range 1 + tt.burst {
					x.backend(1, 10)
				}
			}
			if tt.proven && n == tt.answered {
				pool.Stalled(frozen, x.now)
			}
			if tt.busy {
				pool.Responded(frozen, x.now)
			}
			pool.Update(o, backends, x.now)
		}
		moved, ejected := x.flow(1).moves > 0, frozen.Stats().Ejections > 0
		if moved != tt.moved || ejected != tt.ejected || backends[1].Stats().Ejections > 0 {
			t.Errorf("%s: got moved %t and ejected %t, want %t and %t", name, moved, ejected, tt.moved, tt.ejected)
		}
		x.after(idle)
		x.checkEmpty(backends)
	}
}

func TestStalledClientDoesNotMoveOneWaySession(t *testing.T) {
	o, backends := passive, backendsOf(2)
	o.Strategy = upstream.First
	pool := poolOf(o, backends...)
	x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
	x.client(1, 10)
	x.backend(1, 10)
	for range 40 {
		x.after(time.Second)
		expect(t, "one-way session", x.client(1, 10), "backend")
		x.client(2, 10)
		if x.flow(2).Backend() != backends[0] {
			x.backend(2, 10)
		}
		pool.Update(o, backends, x.now)
	}
	if !backends[0].Ejected() {
		t.Error("the server is not ejected")
	}
}

// The second server was frozen earlier, and ignores a moved session until its client begins a handshake.
func TestSessionWaitsAtRecoveredServer(t *testing.T) {
	o, backends := passive, backendsOf(2)
	o.Strategy = upstream.First
	pool := poolOf(o, backends...)
	pool.Stalled(backends[1], start) // without an Update, it is not ejected
	x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
	for n := range minResponses + 22 {
		x.after(time.Second)
		x.client(1, 10)
		if n < minResponses {
			x.backend(1, 10)
		} else {
			pool.Stalled(backends[0], x.now)
		}
	}
	if f := x.flow(1); f.moves != 1 {
		t.Errorf("got %d moves, want 1", f.moves)
	}
}

// Each flow has one datagram. The first server responds to none of the flows 30 to 59.
func TestShortFlowsAvoidFrozenServer(t *testing.T) {
	for name, tt := range map[string]struct {
		gap         time.Duration
		every, want int // every n-th flow expects a response; flows that reach the second server
		busy        bool
	}{
		"requests":             {gap: time.Second, every: 1, want: 27},
		"brief pause":          {gap: 60 * time.Millisecond, every: 1},
		"occasional scans":     {gap: time.Minute, every: 1},
		"mostly one-way":       {gap: time.Second, every: 3},
		"one-way":              {gap: time.Second, every: 1000},
		"others get responses": {gap: time.Second, every: 1, busy: true},
	} {
		o, backends := passive, backendsOf(2)
		o.Strategy = upstream.First
		pool := poolOf(o, backends...)
		x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
		diverted := 0
		for n := 1; n < 90; n++ {
			x.after(tt.gap)
			x.client(n, 10)
			second := x.flow(n).Backend() == backends[1]
			if second {
				diverted++
			}
			if n%tt.every == 0 && (second || n < 30 || n >= 60) {
				x.backend(n, 10)
			}
			if tt.busy {
				pool.Responded(backends[0], x.now)
			}
			pool.Update(o, backends, x.now)
		}
		if ejections := backends[0].Stats().Ejections; diverted != tt.want || ejections > 0 {
			t.Errorf("%s: got %d diverted flows and %d ejections, want %d and 0", name, diverted, ejections, tt.want)
		}
	}
}

func TestUnanswered(t *testing.T) {
	for name, tt := range map[string]struct {
		datagrams                    int
		answered, busy, probed, want bool
	}{
		"silent server":        {datagrams: 4, want: true},
		"idle client":          {datagrams: 1},
		"responses":            {datagrams: 4, answered: true},
		"others get responses": {datagrams: 4, busy: true},
		"probes get responses": {datagrams: 4, probed: true},
	} {
		o, backends := passive, backendsOf(1)
		o.ProbedByRequest = tt.probed
		backends[0].SetHealth(upstream.Up, start)
		pool := poolOf(o, backends...)
		x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
		for n := range 4 {
			x.after(time.Second)
			if n < tt.datagrams {
				x.client(1, 10)
			}
			if tt.answered {
				x.backend(1, 10)
			}
			if tt.busy {
				pool.Responded(backends[0], x.now)
			}
		}
		if got := x.flow(1).Unanswered(x.now); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
