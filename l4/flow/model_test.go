package flow

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/upstream"
)

// These tests hold the forwarders to the rules in docs/reference/udp.md.

// world has three servers behind a network that delays and reorders datagrams. The first server is the one that fails.
// The seed decides whether the others are backups, and whether all pass a health check.
type world struct {
	*testing.T
	*rand.Rand
	fault    string
	backends []*upstream.Backend
	pool     *upstream.Pool
	options  upstream.Options
	now      time.Time
	events   map[time.Time][]func()
}

const worldStep = 20 * time.Millisecond

func eachWorld(t *testing.T, faults []string, test func(*world)) {
	for _, fault := range faults {
		for seed := range random.Seeds(t, 60) {
			t.Run(fmt.Sprint(fault, "/", seed), func(t *testing.T) { test(newWorld(t, fault, seed)) })
		}
	}
}

func newWorld(t *testing.T, fault string, seed uint64) *world {
	w := &world{
		T: t, Rand: rand.New(rand.NewPCG(seed, 0)), fault: fault, backends: backendsOf(3), options: retries,
		now: start, events: map[time.Time][]func(){},
	}
	w.options.Datagrams = true
	w.options.Probed = w.IntN(2) == 0
	w.options.Passive = upstream.PassiveOptions{
		MaxFailedAttempts: 5, FailureWindow: 10 * time.Second, EjectionTime: 10 * time.Second, MaxEjectionPercent: 50,
	}
	backups := w.IntN(2)
	if fault == "broken" || fault == "lossy" { // the server stays usable, so backups get nothing
		backups = 0
	}
	for i, b := range w.backends {
		b.SetEndpoint(upstream.Endpoint{Weight: 1, Priority: min(i, backups)})
		if w.options.Probed {
			b.SetHealth(upstream.Up, start)
		}
	}
	w.pool = upstream.NewPool("dns", func(*upstream.Backend) { w.after(0, w.update) })
	w.pool.OnOverdue(func(b *upstream.Backend) {
		if w.faultOf(b) == "frozen" {
			w.after(time.Second, func() { w.pool.Stalled(b, w.now) })
		}
	})
	w.update()
	return w
}

func (w *world) update() {
	if next := w.pool.Update(w.options, w.backends, w.now); !next.IsZero() {
		w.after(next.Sub(w.now), w.update)
	}
}

// after schedules an event, with a random further delay.
func (w *world) after(d time.Duration, event func()) {
	at := w.now.Add(d.Truncate(worldStep) + time.Duration(1+w.IntN(4))*worldStep)
	w.events[at] = append(w.events[at], event)
}

// run calls step and then the events that are due, for a time.
func (w *world) run(d time.Duration, step func()) {
	for range d / worldStep {
		w.now = w.now.Add(worldStep)
		step()
		for _, event := range w.events[w.now] {
			event()
		}
		delete(w.events, w.now)
	}
}

// faultOf returns the fault of a server, which begins after three seconds.
func (w *world) faultOf(b *upstream.Backend) string {
	if b != w.backends[0] || w.now.Sub(start) < 3*time.Second {
		return ""
	}
	return w.fault
}

// expectEjected checks that the first n servers, and no others, have been ejected.
func (w *world) expectEjected(n int) {
	w.Helper()
	for i, b := range w.backends {
		if got := b.Stats().Ejections > 0; got != (i < n) {
			w.Errorf("server %d: got ejected %t, want %t", i, got, i < n)
		}
	}
}

// resolve is a server's reaction to a query.
func (w *world) resolve(r *retrier, q sentQuery) {
	fault, name, response := w.faultOf(q.to.Backend), string(q.msg[dnswire.HeaderSize:]), answerTo(q.msg)
	var delay time.Duration
	switch {
	case fault == "closed":
		w.after(0, func() { r.shared.Unreachable(q.to, w.now) })
		return
	case fault == "frozen", fault == "lossy" && w.IntN(10) == 0:
		return
	case fault == "broken", strings.Contains(name, "bogus"):
		response[3] = serverFailure
	case strings.Contains(name, "slow"):
		delay = time.Duration(600+w.IntN(6000)) * time.Millisecond
	}
	w.after(delay, func() {
		if to, why := r.shared.FromBackend(q.to, response, w.now); why == NotDropped {
			r.shared.options.Reply(to, response)
		}
	})
}

func TestQueryModel(t *testing.T) {
	eachWorld(t, []string{"none", "lossy", "closed", "frozen", "broken"}, func(w *world) {
		r := newRetrier(w)
		r.backends, r.shared.options.Pick = w.backends, through(w.pool, 0, nil)
		pending := map[Key]string{}
		r.shared.options.Reply = func(to Key, msg []byte) {
			if name := pending[to]; name == "" || isServerError(msg) != (name == "bogus") || idOf(msg) != 7 {
				w.Errorf("after %v: got the response %x for the pending name %q", w.now.Sub(start), msg, name)
			}
			delete(pending, to)
		}
		step := func() {
			r.wait(worldStep)
			for _, q := range r.sent {
				w.resolve(r, q)
			}
			r.sent = nil
		}
		clients := 0
		for range 3 {
			w.run(8*time.Second, func() {
				step()
				if w.IntN(5) == 0 {
					clients++
					pending[keyOf(clients)] = []string{"slow", "bogus", "fast"}[min(w.IntN(25), 2)]
					r.query(clients, queryOf(7, pending[keyOf(clients)]))
				}
			})
			w.run(time.Duration(w.IntN(15))*time.Second, step)
		}
		w.run(defaultQueryTimeout+time.Second, step)
		if len(pending) > 0 {
			w.Errorf("got no responses for %v", pending)
		}
		w.expectEjected(map[string]int{"closed": 1, "frozen": 1, "broken": 1}[w.fault])
		r.close()
	})
}

func TestUnresolvableNameIsNoFailure(t *testing.T) {
	for _, evidence := range []string{"none", "response", "probe", "only the probe"} {
		w := newWorld(t, "", 0)
		w.options.ProbedByRequest = evidence == "probe" || evidence == "only the probe"
		w.backends[0].SetHealth(upstream.Up, start)
		w.update()
		r := newRetrier(t)
		r.shared.options.Pick = through(w.pool, 0, nil)
		var sample string
		r.shared.options.OnFailure = func(f Failure, _ time.Time) { sample = f.Query.Error() }
		q := r.query(1, queryOf(7, "a\n.test"))
		r.wait(time.Second)
		if evidence == "response" {
			w.pool.Succeeded(q.to.Backend, r.now)
		}
		if evidence != "only the probe" {
			w.pool.Succeeded(w.backends[2], r.now)
		}
		r.wait(defaultQueryTimeout - time.Second)
		want := evidence == "none" || evidence == "only the probe"
		if failed := Sum(r.shared.Counters()).Failed; (failed > 0) != want || sample != `query for "a\n.test." A` {
			t.Errorf("%s: got %d failures and the sample %q", evidence, failed, sample)
		}
	}
}

// refuseAtFirstServer has one client ask for a name that only the first server refuses, although that server passes its
// check. It returns the number of answers.
func (w *world) refuseAtFirstServer(priorityOfOthers int) (answers int) {
	w.options.ProbedByRequest = true
	for i, b := range w.backends {
		b.SetEndpoint(upstream.Endpoint{Weight: 1, Priority: min(i, priorityOfOthers)})
		b.SetHealth(upstream.Up, start)
	}
	w.update()
	r := newRetrier(w)
	r.backends, r.shared.options.Pick = w.backends, through(w.pool, 0, nil)
	r.shared.options.Reply = func(Key, []byte) {}
	for range 40 {
		w.run(200*time.Millisecond, func() { r.wait(worldStep) })
		for r.query(1, queryOf(7, "blocked")); len(r.sent) > 0; r.sent = r.sent[1:] {
			response := answerTo(r.sent[0].msg)
			if r.sent[0].to.Backend == w.backends[0] {
				response[3] |= 5 // REFUSED
			} else {
				answers++
			}
			r.shared.FromBackend(r.sent[0].to, response, r.now)
		}
	}
	return answers
}

func TestErrorsDoNotReachBackups(t *testing.T) {
	for priority, want := range []int{40, 0} {
		w := newWorld(t, "", 0)
		if got := w.refuseAtFirstServer(priority); got != want {
			t.Errorf("servers of priority %d have answered %d queries, want %d", priority, got, want)
		}
		w.expectEjected(0)
	}
}

func TestOverdueSessionLeavesServerThatIsDown(t *testing.T) {
	w := newWorld(t, "", 0)
	s := w.newTable()
	s.client(1, 10)
	s.backend(1, 10)
	first := s.flow(1).Backend()
	first.SetSuspect(true)
	first.SetHealth(upstream.Down, start)
	w.update()
	for _, stays := range []bool{true, false} {
		s.after(3 * time.Second)
		s.client(1, 10)
		if got := s.flow(1).Backend() == first; got != stays {
			t.Errorf("the session stays: %t, want %t", got, stays)
		}
	}
}

// exchange sends a datagram over a network that loses 5 %.
func (w *world) exchange(s *executor, client int) {
	s.client(client, 10)
	f := s.flow(client)
	sent, fault := f.Socket, w.faultOf(f.Backend())
	gap := fault == "gap" && w.now.Sub(start) < 4*time.Second
	w.after(0, func() {
		switch {
		case f.Socket != sent, fault == "frozen", w.IntN(20) == 0:
		case gap, fault == "unreachable":
			s.run(s.table.NoRoute(f, w.now, nil))
		case fault == "closed":
			s.unreachable(client)
		default:
			s.backend(client, 10)
		}
	})
}

func (w *world) newTable() *executor {
	return newExecutor(w, Options{Pick: func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error) {
		c, err := through(w.pool, 0, nil)(key, tried, now)
		c.ResponseTimeout = time.Second
		return c, err
	}})
}

func TestSessionModel(t *testing.T) {
	eachWorld(t, []string{"none", "gap", "drain", "panic", "closed", "frozen", "unreachable"}, func(w *world) {
		s := w.newTable()
		sockets := make([]any, 1+w.IntN(6))
		for n := range sockets {
			s.client(n, 10)
			s.backend(n, 10)
			sockets[n] = s.flow(n).Socket
		}
		w.backends[0].SetDraining(w.fault == "drain", start)
		if w.fault == "panic" {
			w.options.PanicThreshold = 1
			for _, b := range w.backends {
				b.SetHealth(upstream.Down, start)
			}
		}
		w.update()
		newcomer := len(sockets)
		for range 3 {
			w.run(8*time.Second, func() {
				s.after(worldStep)
				if n := w.IntN(10); n < len(sockets) {
					w.exchange(s, n)
				} else if w.fault == "gap" { // new flows eject the server
					newcomer++
					w.exchange(s, newcomer)
				}
			})
			w.run(time.Duration(w.IntN(15))*time.Second, func() { s.after(worldStep) })
		}
		dead := w.fault == "closed" || w.fault == "frozen" || w.fault == "unreachable"
		for n, before := range sockets {
			want := dead && before.(*socket).to == w.backends[0]
			if got := s.flow(n).Socket != before; got != want {
				w.Errorf("session %d: got moved %t, want %t", n, got, want)
			}
		}
		if !dead && w.fault != "gap" {
			w.expectEjected(0)
		}
	})
}

func TestSessionLeavesRemovedServerThatIsSilent(t *testing.T) {
	backends := backendsOf(2)
	pool := poolOf(retries, backends...)
	s := newExecutor(t, Options{Pick: through(pool, 0, nil)})
	s.client(1, 10)
	s.backend(1, 10)
	backends[0].SetDraining(true, start)
	pool.Update(retries, backends[1:], start)
	for range 4 {
		s.after(time.Second)
		expect(t, "brief silence", s.client(1, 10), "backend")
	}
	expect(t, "long silence", s.client(1, 10), "close", "open 2", "backend")
}

// All servers ignore one client, while only the last server has other clients.
func TestIgnoredClientEjectsNothing(t *testing.T) {
	eachWorld(t, []string{"none"}, func(w *world) {
		s := w.newTable()
		w.run(10*time.Second, func() {
			s.after(worldStep)
			w.pool.Succeeded(w.backends[2], w.now)
			key := Key{netip.AddrPortFrom(keyOf(1).Client.Addr(), uint16(1+w.IntN(100))), local}
			s.run(s.table.FromClient(key, 10, w.now, nil))
		})
		w.expectEjected(0)
	})
}

// Only the last server has an open port.
func TestOneWayModel(t *testing.T) {
	eachWorld(t, []string{"one pool", "failover"}, func(w *world) {
		var service upstream.Chooser = w.pool
		working := w.backends[2]
		if w.fault == "failover" {
			service = upstream.Failover{Service: w.pool, Fallback: poolOf(w.options, working)}
			w.backends = w.backends[:2]
			w.update()
		}
		d := newSharedExecutor(w, SharedOptions{}, 0)
		d.shared.options.Pick = func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error) {
			pool, b, err := Choose(service, key.Client, tried, now)
			return Assignment{Backend: b, Pool: pool}, err
		}
		w.run(9*time.Second, func() {
			d.after(worldStep)
			switch _, to := d.ask(1, nil); {
			case to.Backend == working:
			case w.now.Sub(start) > 2*time.Second:
				w.Fatalf("after %v: a message went to a closed port", w.now.Sub(start))
			case w.IntN(5) > 0:
				w.after(0, func() { d.shared.Unreachable(to, w.now) })
			}
		})
	})
}

func TestFailureNamesTheResponseCode(t *testing.T) {
	for code, name := range errorNames {
		w := newWorld(t, "", 0)
		w.update()
		r := newRetrier(t)
		r.shared.options.Pick = through(w.pool, 0, nil)
		r.shared.options.Reply = func(Key, []byte) {}
		var sample string
		r.shared.options.OnFailure = func(f Failure, _ time.Time) { sample = f.Query.Error() }
		for r.query(1, queryOf(7, "a.test")); len(r.sent) > 0; r.sent = r.sent[1:] {
			response := answerTo(r.sent[0].msg)
			response[3] |= code
			r.shared.FromBackend(r.sent[0].to, response, r.now)
		}
		if want := name + ` for the query for "a.test." A`; sample != want {
			t.Errorf("got %q, want %q", sample, want)
		}
	}
}
