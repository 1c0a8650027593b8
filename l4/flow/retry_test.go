package flow

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/upstream"
)

var passive = upstream.Options{
	Connect: retries.Connect,
	Passive: upstream.PassiveOptions{MaxFailedAttempts: 5, EjectionTime: 10 * time.Second, EjectLast: true},
}

// sentQuery is a query that a backend has received.
type sentQuery struct {
	to  *BackendSocket
	msg []byte
}

// retrier is a forwarder with retries and three backends.
type retrier struct {
	*sharedExecutor
	sent          []sentQuery
	charged, room int
}

func newRetrier(t tester) *retrier {
	r := &retrier{room: 1 << 30}
	r.sharedExecutor = newSharedExecutor(t, SharedOptions{Protocol: DNS, Charge: func(n int) bool {
		if r.charged+n > r.room {
			return false
		}
		r.charged += n
		return true
	}}, 3)
	r.shared.options.Resend = func(actions []Action, _ Key, msg []byte, _ time.Time) {
		_, to := r.run(actions)
		r.sent = append(r.sent, sentQuery{to, slices.Clone(msg)})
	}
	r.pool.Update(passive, r.backends, start)
	return r
}

func (r *retrier) query(client int, msg []byte) sentQuery {
	_, to := r.ask(client, msg)
	r.sent = append(r.sent, sentQuery{to, msg})
	return sentQuery{to, msg}
}

func (r *retrier) respond(q sentQuery) (Key, DropReason) {
	return r.shared.FromBackend(q.to, answerTo(q.msg), r.now)
}

// wait advances the time, and returns the retries.
func (r *retrier) wait(d time.Duration) []sentQuery {
	r.now = r.now.Add(d)
	before := len(r.sent)
	for {
		actions, _, msg := r.shared.Retry(r.now, nil)
		_, to := r.run(actions)
		if msg == nil {
			r.after(0)
			return r.sent[before:]
		}
		r.sent = append(r.sent, sentQuery{to, slices.Clone(msg)})
	}
}

func TestRetryFirstResponseWins(t *testing.T) {
	for winner, wantFailures := range []uint64{0, 1, 1} {
		r := newRetrier(t)
		r.query(1, queryOf(7, "a.test"))
		for i, want := range []int{0, 1, 0, 1, 0, 0} {
			if got := len(r.wait(defaultRetryDelay / 2)); got != want {
				t.Fatalf("step %d: got %d retries, want %d", i, got, want)
			}
		}
		for i, want := range []DropReason{NotDropped, Unsolicited, Unsolicited} {
			if _, got := r.respond(r.sent[(winner+i)%3]); got != want {
				t.Errorf("winner %d, response %d: got %v, want %v", winner, i, got, want)
			}
		}
		if got := r.backends[0].Stats().ConnectTimeouts; got != wantFailures {
			t.Errorf("winner %d: got %d failures of the first backend, want %d", winner, got, wantFailures)
		}
		r.close()
	}
}

func TestRetryOnlyOrdinaryQueries(t *testing.T) {
	with := func(at int, value byte) []byte {
		msg := queryOf(7, "a")
		msg[at] = value
		return msg
	}
	for name, tt := range map[string]struct {
		msg        []byte
		room, want int
	}{
		"query":     {queryOf(7, "a"), savedQueryBytes, 1},
		"no memory": {queryOf(7, "a"), 0, 0},
		"notify":    {with(2, 4<<3), savedQueryBytes, 0},
		"update":    {with(2, 5<<3), savedQueryBytes, 0},
		"transfer":  {with(16, 252), savedQueryBytes, 0},
	} {
		r := newRetrier(t)
		r.room = tt.room
		r.shared.Unreachable(r.query(1, tt.msg).to, r.now)
		if got := len(r.wait(0)); got != tt.want {
			t.Errorf("%s: got %d retries, want %d", name, got, tt.want)
		}
	}
}

func TestRefusalEndsTheWaitForTheBudget(t *testing.T) {
	r := newRetrier(t)
	for n := range 1000 {
		r.query(n, queryOf(7, "a.test"))
	}
	r.wait(defaultRetryDelay)
	r.shared.Unreachable(r.sent[0].to, r.now)
	if got := len(r.wait(0)); got == 0 {
		t.Error("got no retries, want them at once")
	}
}

func TestResponseMustArriveAtThePortOfItsQuery(t *testing.T) {
	r := newRetrier(t)
	r.shared.options.Ports = 4
	used := map[int]bool{}
	for range 200 {
		r.wait(time.Millisecond)
		q := r.query(1, queryOf(7, "a.test"))
		port := q.to.Port()
		used[port] = true
		_, wrong := r.shared.FromPort(q.to, port+1, answerTo(q.msg), r.now)
		_, right := r.shared.FromPort(q.to, port, answerTo(q.msg), r.now)
		if wrong != Unsolicited || right != NotDropped {
			t.Fatalf("got %v at another port and %v at port %d, want unasked and kept", wrong, right, port)
		}
	}
	if len(used) != 4 {
		t.Errorf("got the ports %v, want 4", used)
	}
}

func TestQueryRetryBudget(t *testing.T) {
	r := newRetrier(t)
	for n := range 1000 {
		r.query(n, queryOf(7, "a.test"))
	}
	if got := len(r.wait(defaultRetryDelay)); got != 200 {
		t.Errorf("got %d retries, want 200", got)
	}
	if next, _ := r.shared.Next(); next.Sub(r.now) != retryPoll {
		t.Errorf("got the next call after %v, want %v", next.Sub(r.now), retryPoll)
	}
}

// TestRetryProperty checks that no order of events gives a client two responses or leaks anything.
func TestRetryProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRetrier(t)
		r.query(0, queryOf(7, "a.test"))
		answered := map[Key]bool{}
		deliver := func(to Key, _ []byte) {
			if answered[to] {
				t.Fatalf("%v got two responses, want one", to)
			}
			answered[to] = true
		}
		r.shared.options.Reply = deliver
		for range 60 {
			q := r.sent[rapid.IntRange(0, len(r.sent)-1).Draw(t, "query")]
			switch rapid.IntRange(0, 7).Draw(t, "event") {
			case 0:
				for range rapid.IntRange(1, 100).Draw(t, "queries") {
					r.query(len(r.sent), queryOf(7, "a.test"))
				}
			case 1:
				r.shared.Unreachable(q.to, r.now)
			case 2:
				r.run(r.shared.EndBackend(q.to.Backend, Lost, r.now, nil))
			case 3:
				r.wait(defaultRetryDelay)
			default:
				response := answerTo(q.msg)
				response[3] = rapid.SampledFrom([]byte{0, 2}).Draw(t, "code")
				if to, why := r.shared.FromBackend(q.to, response, r.now); why == NotDropped {
					deliver(to, response)
				}
			}
		}
		r.close()
		if r.charged != 0 {
			t.Errorf("got %d charged bytes at the end, want 0", r.charged)
		}
	})
}

func TestBrokenNamesLeaveRetriesForFailingServer(t *testing.T) {
	n := newNameServers(t, 0)
	var lost int
	for range 100 {
		n.pass(20 * time.Millisecond)
		if answered, _ := n.resolve([3]byte{serverFailure, 0}); !answered {
			lost++
		}
		for range 1 + n.IntN(4) {
			n.resolve([3]byte{serverFailure, serverFailure})
		}
	}
	if lost != 0 {
		t.Errorf("got %d failed queries for working names, want 0", lost)
	}
}
