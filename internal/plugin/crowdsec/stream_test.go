package crowdsec

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// fakeAPI returns the response body for a query.
type fakeAPI func(query string) string

func (f fakeAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(f(r.URL.RawQuery)))}, nil
}

func (f fakeAPI) stream() *Stream { return NewStream(&Client{http: &http.Client{Transport: f}}) }

const sample = `{"new": [
	{"scope": "Ip", "type": "ban", "value": "192.0.2.1", "duration": "1h"},
	{"scope": "Range", "type": "ban", "value": "192.0.2.0/30", "duration": "3h"},
	{"scope": "Ip", "type": "captcha", "value": "2001:DB8::1", "duration": "1h"},
	{"scope": "Ip", "type": "ban", "value": "192.0.2.9", "duration": "1h", "simulated": true},
	{"scope": "user", "type": "ban", "value": "192.0.2.9", "duration": "1h"}]}`

var client = netip.MustParseAddr("192.0.2.1")

func TestDecisions(t *testing.T) {
	s := fakeAPI(func(string) string { return sample }).stream()
	if _, err := s.Banned(client, time.Now(), 5); err == nil {
		t.Error("a client is allowed before the first poll")
	}
	if err := s.poll(t.Context(), time.Minute, true); err != nil {
		t.Fatal(err)
	}
	for addr, hours := range map[string]time.Duration{"192.0.2.1": 3, "192.0.2.3": 3, "192.0.2.9": 0, "2001:db8::1": 1} {
		for later := range time.Duration(5) {
			if got, _ := s.Banned(netip.MustParseAddr(addr), time.Now().Add(later*time.Hour), 0); got != (later < hours) {
				t.Errorf("%s after %d hours: banned is %t", addr, later, got)
			}
		}
	}
	if n := weirtest.AllocsPerRun(100, func() { _, _ = s.Banned(client, time.Time{}, 0) }); n != 0 {
		t.Errorf("a lookup allocates %v times", n)
	}
}

func TestPolling(t *testing.T) {
	const empty = `{"new": null, "deleted": []}`
	steps := []struct {
		response             string
		full, banned, failed bool
	}{
		{sample, true, true, false},
		{strings.Replace(sample, "new", "deleted", 1), false, false, false},
		{sample, false, true, false},
		{"broken", false, true, false},
		{"broken", true, false, true},
		{"panic", true, false, true},
		{"{}", true, false, true},
		{`{"new": [`, true, false, true},
		{empty, true, true, false}, // as after a failed database query
		{sample, true, true, false},
		{sample, true, true, false}, // the tenth poll
		{"broken", false, true, false},
		{empty, true, true, false},
		{empty, true, false, false},
		{sample, true, true, false},
	}
	s := fakeAPI(func(query string) string {
		if (query == "startup=true") != steps[0].full {
			t.Errorf("%d steps before the end: query %s", len(steps), query)
		}
		if steps[0].response == "panic" {
			panic("a bug")
		}
		return steps[0].response
	}).stream()
	weirtest.Bubble(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		s.Run(ctx, Schedule{time.Second, time.Minute}, slog.New(slog.DiscardHandler), func() {
			if banned, err := s.Banned(client, time.Now(), 1); banned != steps[0].banned || (err != nil) != steps[0].failed {
				t.Errorf("%d steps before the end: banned is %t, error %v", len(steps), banned, err)
			}
			if steps = steps[1:]; len(steps) == 0 {
				stop()
			}
		})
	})
}

func FuzzPoll(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, response string) {
		s := fakeAPI(func(string) string { return response }).stream()
		failed := s.poll(t.Context(), time.Minute, true)
		if _, err := s.Banned(client, time.Now(), 0); (err == nil) != (failed == nil) {
			t.Errorf("the poll returned %v, the lookup %v", failed, err)
		}
	})
}
