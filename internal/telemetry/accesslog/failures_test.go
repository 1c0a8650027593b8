package accesslog

import (
	"encoding/json"
	"testing"
	"time"
)

// TestFailures has two reasons at different rates: each is kept once a second, and the rest is counted.
func TestFailures(t *testing.T) {
	w := New(nil)
	defer w.Close(t.Context())
	b := w.NewBuffer()
	start := time.Unix(1_000_000, 0)
	for i := range 100 {
		r := Record{Start: start, Total: time.Duration(i) * 100 * time.Millisecond, Reason: NoRoute, ServerName: "a\x00\xff</script>"}
		b.Append(&r)
		r.Reason = Done
		b.Append(&r)
		r.Reason = Refused
		if i%50 == 0 {
			b.Append(&r)
		}
	}
	kept := w.Failures()
	byReason := map[Reason]int{}
	for i, f := range kept {
		byReason[f.Reason]++
		if f.ID != uint64(len(kept)-i) {
			t.Errorf("failure %d has ID %d", i, f.ID)
		}
		if f.Reason == NoRoute && f.Skipped != 9 && f.ID > 2 {
			t.Errorf("%d skipped, want 9", f.Skipped)
		}
		if !json.Valid(f.Line) {
			t.Errorf("not JSON: %q", f.Line)
		}
	}
	if byReason[NoRoute] != 10 || byReason[Refused] != 2 || byReason[Done] != 0 {
		t.Errorf("kept %v, want 10 without a route and 2 refused", byReason)
	}
}

func TestFailuresKeepTheLatest(t *testing.T) {
	var w Writer
	for range maxFailures + 5 {
		w.failures.add(Failure{})
	}
	if kept := w.Failures(); len(kept) != maxFailures || kept[0].ID != maxFailures+5 || kept[maxFailures-1].ID != 6 {
		t.Errorf("%d kept, from %d", len(kept), kept[0].ID)
	}
}

func TestNeeds(t *testing.T) {
	w := New(nil)
	defer w.Close(t.Context())
	b := w.NewBuffer()
	for _, tt := range []struct {
		reason Reason
		status int
		want   bool
	}{{Done, 0, false}, {Done, 200, false}, {Done, 502, true}, {Refused, 0, true}, {ClientAbort, 0, false}, {Drain, 0, false}} {
		if got := b.Needs(tt.reason, tt.status); got != tt.want {
			t.Errorf("%s with status %d: %v", tt.reason, tt.status, got)
		}
	}
	if (*Buffer)(nil).Needs(Refused, 0) {
		t.Error("a nil buffer needs nothing")
	}
}

func TestMalformedRequestsDoNotHideLimits(t *testing.T) {
	w := New(nil)
	defer w.Close(t.Context())
	b := w.NewBuffer()
	for _, detail := range []string{"bad-host", "bare-lf", "long-head", "long-head", "many-fields"} {
		b.Append(&Record{Reason: BadRequest, Detail: detail})
	}
	if n := len(w.Failures()); n != 3 {
		t.Errorf("%d failures are kept", n)
	}
}

func TestLimitsDoNotHideEachOther(t *testing.T) {
	w := New(nil)
	defer w.Close(t.Context())
	b := w.NewBuffer()
	for _, r := range []Record{{Entrypoint: "a"}, {Entrypoint: "a"}, {Entrypoint: "b"}, {Entrypoint: "a", Router: "r"}} {
		r.Reason = Limit
		b.Append(&r)
	}
	if n := len(w.Failures()); n != 3 {
		t.Errorf("%d failures are kept, want 3", n)
	}
}
