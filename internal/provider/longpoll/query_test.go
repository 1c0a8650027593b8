package longpoll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func client(t *testing.T, handle http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	c, err := New(Options{Address: server.URL, Headers: http.Header{"X-Consul-Token": {"secret"}}, Username: "a", Password: "b", Wait: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// TestIndexes checks which index follows which.
func TestIndexes(t *testing.T) {
	var asked []string
	answers := []string{"7", "7", "9", "3", "3", "0", "12", "404"}
	c := client(t, func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.FormValue("index")+r.FormValue("wait"))
		index := answers[min(len(asked), len(answers))-1]
		if index == "404" {
			w.Header().Set("X-Consul-Index", "13")
			w.WriteHeader(http.StatusNotFound)
			return
		}
		w.Header().Set("X-Consul-Index", index)
		fmt.Fprint(w, `["x"]`)
	})
	q := c.Query("/v1/x", nil)
	for i := range answers {
		q.nextAllowed = time.Time{} // without limiting the rate
		var got []string
		err := q.Next(t.Context(), &got)
		if last := i == len(answers)-1; last != errors.Is(err, ErrNotFound) || (!last && (err != nil || len(got) != 1)) {
			t.Errorf("answer %d: %q, %v", i, got, err)
		}
	}
	want := " 72s 71m0s 92s  32s 12s 122s" // the first request after a change waits less
	if got := strings.Join(asked, " "); got != want || q.Index() != 13 {
		t.Errorf("asked with %q, want %q; the last index is %d", got, want, q.Index())
	}
}

// TestRestartWithoutData checks that a restart between two requests, after which the servers count from 1 again, is noticed soon.
func TestRestartWithoutData(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		index := 1000
		c := &Client{http: &http.Client{Transport: checkingTransport{roundTrip(func(r *http.Request) string {
			asked, _ := strconv.Atoi(r.URL.Query().Get("index"))
			if wait, err := time.ParseDuration(r.URL.Query().Get("wait")); err == nil && asked >= index {
				time.Sleep(wait)
			}
			return strconv.Itoa(index)
		})}}, options: Options{Wait: time.Minute}}
		q := c.Query("", nil)
		if _, err := q.changed(t.Context()); err != nil {
			t.Fatal(err)
		}
		index = 5
		began := time.Now()
		if changed, err := q.changed(t.Context()); err != nil || !changed || time.Since(began) > 5*time.Second {
			t.Errorf("changed: %t after %s, %v", changed, time.Since(began), err)
		}
	})
}

// roundTrip answers requests with an index.
type roundTrip func(*http.Request) string

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) {
	header := http.Header{"X-Consul-Index": {f(r)}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader("[]")), Request: r}, nil
}

func TestRateIsLimited(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c, err := New(Options{Address: "http://127.0.0.1:1"})
		if err != nil {
			t.Fatal(err)
		}
		q, began := c.Query("/", nil), time.Now()
		for range burst {
			if err := q.delay(t.Context()); err != nil || time.Since(began) > 0 {
				t.Fatalf("the first answers are delayed: %s, %v", time.Since(began), err)
			}
		}
		for range 10 {
			_ = q.delay(t.Context())
		}
		if took := time.Since(began); took < 9*defaultPace {
			t.Errorf("%d requests in %s", burst+10, took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if q.delay(ctx) == nil {
			t.Error("the wait does not end with its context")
		}
	})
}

func TestAnswersAreBounded(t *testing.T) {
	c := client(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Consul-Index", "1")
		text := []byte(strings.Repeat("a", 1<<20))
		for range maxResponse>>20 + 1 {
			if _, err := w.Write(text); err != nil {
				return
			}
		}
	})
	if err := c.Get(t.Context(), "/", nil, nil); err == nil || !strings.Contains(err.Error(), "more than 64 MiB") {
		t.Errorf("got %v", err)
	}
}

// TestTokenStaysWithItsServer checks that a redirect is not followed, and that the token is sent.
func TestTokenStaysWithItsServer(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect is followed") }))
	defer other.Close()
	c := client(t, func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); r.Header.Get("X-Consul-Token") != "secret" || user != "a" || password != "b" {
			t.Errorf("sent: %v", r.Header)
		}
		http.Redirect(w, r, other.URL, http.StatusFound)
	})
	var status *StatusError
	if err := c.Get(t.Context(), "/v1/x", nil, nil); !errors.As(err, &status) || status.Code != http.StatusFound {
		t.Errorf("got %v", err)
	}
}

func TestConnectionsAreUsedAgain(t *testing.T) {
	seen := make(map[string]bool)
	c := client(t, func(w http.ResponseWriter, r *http.Request) {
		seen[r.RemoteAddr] = true
		_, _ = io.WriteString(w, "[1, 2]\n\n")
	})
	for range 5 {
		var numbers []int
		if err := c.Get(t.Context(), "/", nil, &numbers); err != nil || len(numbers) != 2 {
			t.Fatal(numbers, err)
		}
	}
	if len(seen) != 1 {
		t.Errorf("%d connections for 5 requests", len(seen))
	}
}

func TestSilentServer(t *testing.T) {
	// If the request arrives before its timeout, the cleanup waits until it is cancelled.
	c := client(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	send := func(ctx context.Context) error { return c.plainRequest("/v1/x", nil)(ctx, 0, 0, nil) }
	if _, err := c.run(t.Context(), "/v1/x", 20*time.Millisecond, nil, send); err == nil || !strings.Contains(err.Error(), "no complete answer to /v1/x within 20ms") {
		t.Errorf("got %v", err)
	}
}
