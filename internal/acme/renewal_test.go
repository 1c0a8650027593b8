package acme

import (
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

func TestRenewAt(t *testing.T) {
	ca, from := newFakeCA(t), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	tests := []struct {
		name    string
		life    time.Duration
		renewal *Renewal
		want    time.Duration // after the beginning
	}{
		{"90 days", 90 * oneDay, nil, 60 * oneDay},
		{"45 days", 45 * oneDay, nil, 30 * oneDay},
		{"six days", 6 * oneDay, nil, 3 * oneDay},
		{"an hour", time.Hour, nil, 30 * time.Minute},
		{"as the CA says", 90 * oneDay, &Renewal{At: from.Add(20 * oneDay)}, 20 * oneDay},
		{"the CA does not say", 90 * oneDay, &Renewal{}, 60 * oneDay},
		{"the CA says too late", 90 * oneDay, &Renewal{At: from.Add(100 * oneDay)}, 90 * oneDay * 19 / 20},
		{"the CA says now, always", 90 * oneDay, &Renewal{At: from.Add(-oneDay)}, 2 * time.Hour},
	}
	for _, tt := range tests {
		r := ca.certificate("ca", from, from.Add(tt.life), "a.example")
		r.Renewal = tt.renewal
		if got := r.renewAt().Sub(from); got != tt.want {
			t.Errorf("%s: after %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestRetryAt(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	old := newFakeCA(t).certificate("ca", now.Add(-88*oneDay), now.Add(2*oneDay), "a.example")
	tests := []struct {
		name     string
		record   Record
		settings string
		want     time.Duration
	}{
		{"first failure", Record{Failures: 1}, "s", time.Minute},
		{"second", Record{Failures: 2}, "s", 10 * time.Minute},
		{"third", Record{Failures: 3}, "s", 100 * time.Minute},
		{"tenth", Record{Failures: 10}, "s", oneDay},
		{"the CA wants more", Record{Failures: 1, RetryAt: now.Add(3 * time.Hour)}, "s", 3 * time.Hour},
		{"the CA wants less", Record{Failures: 2, RetryAt: now.Add(time.Second)}, "s", 10 * time.Minute},
		{"other settings", Record{Failures: 10}, "other", -1},
		{"other settings, and the CA wants a pause", Record{Failures: 10, RetryAt: now.Add(time.Hour)}, "other", time.Hour},
		{"two days are left", Record{Failures: 10, pair: old.pair}, "s", 6 * time.Hour},
	}
	for _, tt := range tests {
		tt.record.FailedAt, tt.record.SettingsHash = now, "s"
		got := tt.record.retryAt(tt.settings)
		if (tt.want < 0 && !got.IsZero()) || (tt.want >= 0 && got.Sub(now) != tt.want) {
			t.Errorf("%s: %s, want %s later", tt.name, got, tt.want)
		}
	}
}

func TestRenewalWindow(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	window := func(from, until time.Duration) *lego.RenewalInfo {
		return &lego.RenewalInfo{SuggestedWindow: lego.Window{Start: now.Add(from), End: now.Add(until)}}
	}
	first := newRenewal("id", nil, window(oneDay, 2*oneDay), 6*time.Hour, now)
	if first.At.Before(now.Add(oneDay)) || first.At.After(now.Add(2*oneDay)) || !first.NextCheck.Equal(now.Add(6*time.Hour)) {
		t.Fatalf("%+v", first)
	}
	for range 20 { // a new random time at each question would be nearer each time
		if again := newRenewal("id", first, window(oneDay, 2*oneDay), 0, now); !again.At.Equal(first.At) {
			t.Fatalf("another time: %s, then %s", first.At, again.At)
		}
	}
	if silent := newRenewal("id", first, nil, 0, now); !silent.At.Equal(first.At) || !silent.NextCheck.Equal(now.Add(oneDay/2)) {
		t.Errorf("after a question without an answer: %+v", silent)
	}
	if other := newRenewal("other", first, nil, 0, now); !other.At.IsZero() {
		t.Errorf("the window of another certificate is used: %+v", other)
	}
	if past := newRenewal("id", first, window(-oneDay, -time.Hour), 100*oneDay, now); past.At.After(now) || !past.NextCheck.Equal(now.Add(oneDay)) {
		t.Errorf("revoked: %+v", past)
	}
	if wrong := newRenewal("id", nil, window(time.Hour, time.Hour), 0, now); !wrong.At.IsZero() || !wrong.NextCheck.Equal(now.Add(6*time.Hour)) {
		t.Errorf("an empty window: %+v", wrong)
	}
}

func TestParseRetryAfter(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"": 0, "0": 0, "120": 2 * time.Minute, "-5": 0, "soon": 0, "4000000000": 366 * oneDay,
		"Fri, 01 Jan 2027 01:00:00 GMT": time.Hour, "Thu, 31 Dec 2026 01:00:00 GMT": 0,
	} {
		if got := parseRetryAfter(value, now); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}
