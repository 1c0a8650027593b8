package middleware_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/upstream"
)

// respondInTurn responds with one status after the other and then stays at the last one; 0 closes the connection. The body has the number
// of requests and the last one.
func respondInTurn(statuses ...int) http.HandlerFunc {
	asked := 0
	var mu sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		status := statuses[min(asked, len(statuses)-1)]
		asked++
		body, _ := io.ReadAll(r.Body)
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, "asked %d: %s %s %s", asked, r.Method, r.RequestURI, body)
	}
}

func statusSet(statuses ...int) (s Statuses) {
	for _, status := range statuses {
		s.Add(status, status)
	}
	return s
}

func TestRetry(t *testing.T) {
	post := "POST /p HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"
	get := "GET /g HTTP/1.1\r\nHost: a\r\n\r\n"
	for _, tt := range []struct {
		name    string
		o       middleware.RetryOptions
		backend []int
		request string
		want    string // status and body
	}{
		{"answers are answers", middleware.RetryOptions{Attempts: 3}, []int{500, 200}, get, "500 asked 1: GET /g "},
		{"a status", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500)}, []int{500, 500, 200}, get, "200 asked 3: GET /g "},
		{"not that often", middleware.RetryOptions{Attempts: 2, Statuses: statusSet(500)}, []int{500, 500, 200}, get, "500 asked 2: GET /g "},
		{"once is no retry", middleware.RetryOptions{Attempts: 1, Statuses: statusSet(500)}, []int{500, 200}, get, "500 asked 1: GET /g "},
		{"another status", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(503)}, []int{500, 200}, get, "500 asked 1: GET /g "},
		{"a method that may have had an effect", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), MaxBody: -1}, []int{500, 200}, post, "500 asked 1: POST /p hello"},
		{"such a method all the same", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), MaxBody: -1, AnyMethod: true}, []int{500, 200}, post, "200 asked 2: POST /p hello"},
		{"a body that is not kept", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), MaxBody: 4, AnyMethod: true}, []int{500, 200}, post, "500 asked 1: POST /p hello"},
		{"the server goes away", middleware.RetryOptions{Attempts: 3}, []int{0, 0, 200}, get, "200 asked 3: GET /g "},
		{"the server goes away, which does not matter", middleware.RetryOptions{Attempts: 3, IgnoreNetworkErrors: true}, []int{0, 0, 0, 200}, get, "502 Bad Gateway\n"},
		{"the server goes away from one that may have had an effect", middleware.RetryOptions{Attempts: 3, MaxBody: -1}, []int{0, 200}, post, "502 Bad Gateway\n"},
		{"for ever", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), Timeout: time.Nanosecond}, []int{500, 200}, get, "500 asked 1: GET /g "},
		{"with a pause", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), InitialInterval: time.Millisecond}, []int{500, 500, 200}, get, "200 asked 3: GET /g "},
		{"no longer than there is time", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(500), InitialInterval: time.Hour, Timeout: time.Minute}, []int{500, 200}, get, "500 asked 1: GET /g "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(tt.backend...))}, Middlewares: []*Middleware{middleware.Retry("retry", tt.o)},
				Pool: upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience}, Passive: Passive.Passive}})
			text := b.Exchange(strings.Replace(tt.request, "\r\n\r\n", "\r\nConnection: close\r\n\r\n", 1))
			status, body, _ := strings.Cut(tt.want, " ")
			if !strings.HasPrefix(text, "HTTP/1.1 "+status+" ") || !strings.HasSuffix(text, "\r\n\r\n"+body) {
				t.Errorf("%s, want %s", text, tt.want)
			}
		})
	}
}

// A request that was never sent is sent again whatever its method.
func TestRetryOfWhatWasNotSent(t *testing.T) {
	for _, attempts := range []int{1, 3} {
		b := newTestServer(t, setup{Backends: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}, Middlewares: []*Middleware{middleware.Retry("retry", middleware.RetryOptions{Attempts: attempts, MaxBody: -1})},
			Pool: upstream.Options{Connect: upstream.ConnectOptions{Timeout: Patience}, Passive: Passive.Passive}})
		Has(t, b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello"), "HTTP/1.1 502 ")
		if n := b.Pool.Backends()[0].Stats().ConnectFailures; n != uint64(attempts) {
			t.Errorf("%d connections were tried, want %d", n, attempts)
		}
		if got := b.Svc.Stats().Requests[5]; got != int64(attempts) {
			t.Errorf("%d attempts are counted", got)
		}
	}
}

// The retry budget of the pool limits the middleware, too.
func TestRetryBudget(t *testing.T) {
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, respondInTurn(500))}, Middlewares: []*Middleware{middleware.Retry("retry", middleware.RetryOptions{Attempts: 100, Statuses: statusSet(500)})}})
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 500 ")
	if s := b.Pool.Stats(); s.Retries < 10 || s.Retries > 30 || s.RetriesRefused == 0 {
		t.Errorf("%d retries, %d refused", s.Retries, s.RetriesRefused)
	}
}

func TestAttemptTimeout(t *testing.T) {
	for path, want := range map[string]struct{ status, attempts, unanswered int }{
		"/": {504, 3, 3}, "/second": {200, 2, 1}, "/half": {200, 1, 0},
	} {
		t.Run(path, func(t *testing.T) {
			var asked atomic.Int32
			backend := Backend(t, func(w http.ResponseWriter, r *http.Request) {
				n := asked.Add(1)
				switch {
				case r.URL.Path == "/half":
					_, _ = io.WriteString(w, "half")
					_ = http.NewResponseController(w).Flush()
				case r.URL.Path == "/second" && n > 1:
					return
				}
				<-r.Context().Done()
			})
			b := newTestServer(t, setup{Backends: []netip.AddrPort{backend}, Middlewares: []*Middleware{
				middleware.Retry("retry", middleware.RetryOptions{Attempts: 3, Statuses: statusSet(504), AttemptTimeout: Long})}})
			c := b.Dial()
			Send(t, c, "GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n")
			for n := range want.unanswered {
				weirtest.Eventually(t, Patience, func() bool { return int(asked.Load()) > n }, "the server is asked")
				b.Elapse(Long + time.Second)
			}
			resp, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			b.Elapse(Long + time.Second)
			_, err = io.ReadAll(resp.Body)
			attempts := b.Entries(1)[0].RetryAttempts + 1
			if resp.StatusCode != want.status || attempts != want.attempts || int(asked.Load()) != attempts || (err != nil) != (path == "/half") {
				t.Errorf("status %d after %d attempts, the server was asked %d times; %v", resp.StatusCode, attempts, asked.Load(), err)
			}
		})
	}
}
