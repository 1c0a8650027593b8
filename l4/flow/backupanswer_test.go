package flow

import (
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

func TestBackupAnswerWaitsForPreferredServer(t *testing.T) {
	for name, tt := range map[string]struct {
		records            byte
		padding            int
		busy, probed, down bool          // the preferred server
		want               time.Duration // until the client gets the backup's answer; 0 = it gets the other
	}{
		"negative, busy":   {busy: true},
		"negative, large":  {busy: true, padding: 900},
		"large, silent":    {padding: 900, want: upstream.BriefSilence},
		"negative, probed": {probed: true},
		"negative, silent": {want: upstream.BriefSilence},
		"negative, down":   {probed: true, down: true, want: 2 * defaultRetryDelay},
		"positive, busy":   {records: 1, busy: true, want: upstream.BriefSilence},
		"positive, silent": {records: 1, probed: true, want: defaultRetryDelay},
	} {
		r, o := newRetrier(t), passive
		o.Datagrams, o.ProbedByRequest = true, tt.probed
		for i, b := range r.backends {
			b.SetEndpoint(upstream.Endpoint{Weight: 1, Priority: i})
			b.SetHealth(upstream.Up, start)
		}
		r.pool.Update(o, r.backends, start)
		var got time.Duration
		r.shared.options.Reply = func(_ Key, msg []byte) {
			got = r.now.Sub(start)
			if len(msg) < tt.padding {
				t.Errorf("%s: got only %d bytes", name, len(msg))
			}
		}
		first := r.query(1, queryOf(7, "internal.test"))
		for range 8 {
			if tt.busy {
				r.pool.Succeeded(r.backends[0], r.now.Add(defaultRetryDelay))
			}
			for _, q := range r.wait(defaultRetryDelay) {
				answer := append(answerTo(q.msg), make([]byte, tt.padding)...)
				answer[7] = tt.records
				if to, why := r.shared.FromBackend(q.to, answer, r.now); why == NotDropped {
					r.shared.options.Reply(to, answer)
				}
			}
			if tt.down {
				r.backends[0].SetHealth(upstream.Down, r.now)
			}
		}
		if _, why := r.respond(first); got != tt.want || (why == NotDropped) != (tt.want == 0) {
			t.Errorf("%s: got the backup's answer after %v, want %v; the preferred answer is %v", name, got, tt.want, why)
		}
		if n := r.backends[1].Stats().ConnectFailures; n != 0 {
			t.Errorf("%s: got %d failures of the backup, want 0", name, n)
		}
		r.close()
		if r.charged != 0 {
			t.Errorf("%s: got %d charged bytes at the end, want 0", name, r.charged)
		}
	}
}
