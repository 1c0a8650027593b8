package flow

import (
	"testing"
	"time"
)

func TestSilentSessionIsReported(t *testing.T) {
	for name, tt := range map[string]struct {
		responses    int
		others, want bool
	}{
		"frozen server":        {responses: minResponses, want: true},
		"only a handshake":     {responses: 3},
		"others get responses": {responses: minResponses, others: true},
	} {
		backends := backendsOf(1)
		pool := poolOf(retries, backends...)
		s := newExecutor(t, Options{Pick: through(pool, 0, nil)})
		for n := range 40 {
			s.after(time.Second)
			s.client(1, 10)
			if n < tt.responses {
				s.backend(1, 10)
			} else if tt.others {
				pool.Responded(backends[0], s.now)
			}
		}
		if got := Sum(s.table.Counters()).Failed > 0; got != tt.want {
			t.Errorf("%s: got failures %t, want %t", name, got, tt.want)
		}
	}
}

func TestOnlyErrorResponsesAreReported(t *testing.T) {
	r := newRetrier(t)
	r.wait(time.Second)
	r.respond(r.query(1, queryOf(7, "a.test")))
	for want := range uint64(2) {
		q := r.query(1, queryOf(7, "b.test"))
		response := answerTo(q.msg)
		response[3] = serverFailure
		r.shared.FromBackend(q.to, response, r.now)
		if got := Sum(r.shared.Counters()).Failed; got != want {
			t.Errorf("after %v: got %d failures, want %d", r.now.Sub(start), got, want)
		}
		r.wait(defaultQueryTimeout)
	}
}

func TestUnansweredFlowFailsIfEarlierOnesHadResponses(t *testing.T) {
	for answered, want := range map[int]bool{1: false, minResponses: true} {
		failed := false
		pick := through(poolOf(retries, backendsOf(1)...), 0, nil)
		x := newExecutor(t, Options{Pick: pick, OnFailure: func(Failure, time.Time) { failed = true }})
		for n := range answered {
			x.client(n, 10)
			x.backend(n, 10)
		}
		x.after(time.Second)
		x.client(answered, 10)
		x.after(idle)
		if failed != want {
			t.Errorf("after %d answered flows: got failed %t, want %t", answered, failed, want)
		}
	}
}
