package middleware

import (
	"sync"
	"testing"
	"time"
)

func TestNonces(t *testing.T) {
	start := time.Unix(1000, 0)
	n := newNonces()
	a := n.issue(start)
	for i, step := range []struct {
		count uint32
		after time.Duration
		want  bool
	}{
		{1, time.Second, true}, {1, time.Second, false}, {100, time.Second, true}, {37, time.Second, true}, {37, time.Second, false},
		{36, time.Second, false}, {99, time.Second, true}, {1000, time.Second, true}, {100, time.Second, false}, {1001, nonceTTL, false}, {1001, nonceTTL - 1, true},
		{1002, -1, false},
	} {
		if got := n.use(a, step.count, start.Add(step.after)); got != step.want {
			t.Errorf("step %d: %v", i, got)
		}
	}
	if newNonces().use(a, 5, start) || (n.use(a[:len(a)-1]+"_", 5000, start) && n.use(a[:len(a)-1]+"-", 5000, start)) {
		t.Error("a nonce with an invalid signature is accepted")
	}
	// No count is accepted twice, even when the table overflows.
	var all []string
	for i := range 3 * nonceSlots {
		all = append(all, n.issue(start.Add(time.Duration(i))))
	}
	now, taken := start.Add(time.Second), 0
	for _, nonce := range all {
		if n.use(nonce, 1, now) {
			taken++
		}
	}
	for _, nonce := range all {
		if n.use(nonce, 1, now) {
			t.Fatal("a count is accepted twice")
		}
	}
	if taken != len(all) {
		t.Errorf("%d of %d nonces accepted, want all", taken, len(all))
	}
	// Nor when several goroutines use it at the same time.
	fresh := n.issue(now)
	var wg sync.WaitGroup
	var mu sync.Mutex
	won := 0
	for range 8 {
		wg.Go(func() {
			if n.use(fresh, 1, now) {
				mu.Lock()
				won++
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if won != 1 {
		t.Errorf("%d goroutines could use one count", won)
	}
}

func FuzzDigest(f *testing.F) {
	f.Add(`Digest username="a", realm="b", nonce="c", uri="/", response="00000000000000000000000000000000", nc=00000001, cnonce="x\"y", qop=auth`)
	f.Add(`digest a=b,`)
	f.Fuzz(func(t *testing.T, value string) {
		var d digest
		if d.parse(value) && (d.user == "" || d.count == 0 || len(d.response) != 32) {
			t.Errorf("%q is parsed as %+v", value, d)
		}
	})
}
