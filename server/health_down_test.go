package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// checkedServer is an HTTP server whose health check, at /health, answers as set. Other requests wait for the test.
type checkedServer struct {
	*weirtest.Backend
	mu     sync.Mutex
	health string // status of the health check; empty = no answer
	asked  chan string
	answer chan struct{}
}

func serveChecked(t *testing.T, name string) *checkedServer {
	a := &checkedServer{health: "200 OK", asked: make(chan string, 8), answer: make(chan struct{})}
	a.Backend = weirtest.Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		for {
			req, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			status := "200 OK"
			if req.URL.Path == "/health" {
				a.mu.Lock()
				status = a.health
				a.mu.Unlock()
			} else {
				a.asked <- req.Method
				<-a.answer
			}
			if status == "" {
				_, _ = io.Copy(io.Discard, r) // until the client gives up
				return
			}
			_, _ = fmt.Fprintf(c, "HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s", status, len(name), name)
		}
	})
	t.Cleanup(func() { close(a.answer) })
	return a
}

func (a *checkedServer) setHealth(health string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.health = health
}

// Requests leave a backend whose health check times out. If the check fails or is refused, the backend may be shutting down and
// finishes its requests, unless onUnhealthy is close.
func TestRequestsOfServersThatGoDown(t *testing.T) {
	t.Parallel()
	const post = "POST / HTTP/1.1\r\nHost: a.example\r\nContent-Length: 0\r\n\r\n"
	for _, tt := range []struct {
		name, keys string
		timeout    string // of a check
		fall       func(a *checkedServer)
		get, post  string // expected responses
	}{
		{"frozen", "", "500ms", func(a *checkedServer) { a.setHealth("") }, "200 b", "504 Gateway Timeout\n"},
		{"frozen, closed", ", onUnhealthy: close", "500ms", func(a *checkedServer) { a.setHealth("") }, "200 b", "504 Gateway Timeout\n"},
		{"failing", "", "1m", func(a *checkedServer) { a.setHealth("503 No") }, "200 a", "200 a"},
		{"failing, closed", ", onUnhealthy: close", "1m", func(a *checkedServer) { a.setHealth("503 No") }, "200 b", "502 Bad Gateway\n"},
		{"refusing", "", "1m", func(a *checkedServer) { a.Refuse() }, "200 a", "200 a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a, b := serveChecked(t, "a"), serveChecked(t, "b")
			check := ", healthCheck: { path: /health, interval: 20ms, fastInterval: 10ms, fall: 2, rise: 1, timeout: " + tt.timeout + " }"
			r := start(t, httpConfig("", check+tt.keys, a.Addr, b.Addr))
			r.eventually(func() bool { return r.backend(a.Addr).Health == "up" && r.backend(b.Addr).Health == "up" }, "both are up")
			var get, posted *lineClient
			for get == nil || posted == nil { // one of each at a
				l := dial(t, r.addr("web"))
				method := "GET"
				if get == nil {
					l.ask("/")
				} else {
					method = "POST"
					_, _ = io.WriteString(l, post)
				}
				select {
				case <-b.asked:
					b.answer <- struct{}{}
					l.answer()
				case <-a.asked:
					if method == "GET" {
						get = l
					} else {
						posted = l
					}
				}
			}
			tt.fall(a)
			r.eventually(func() bool { return r.backend(a.Addr).Health == "down" }, "a is down")
			if tt.get == "200 b" {
				<-b.asked
				b.answer <- struct{}{}
			} else {
				a.answer <- struct{}{}
				a.answer <- struct{}{}
			}
			for _, want := range []struct {
				l    *lineClient
				text string
			}{{get, tt.get}, {posted, tt.post}} {
				status, body := want.l.answer()
				if got := fmt.Sprintf("%d %s", status, body); got != want.text {
					t.Errorf("%q, want %q", got, want.text)
				}
			}
		})
	}
}
