package exchange

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// hold reads a request's head, says something and waits for the end of the connection.
func hold(text string) func(net.Conn) {
	return func(c net.Conn) {
		r := bufio.NewReader(c)
		if _, err := http.ReadRequest(r); err != nil {
			return
		}
		_, _ = io.WriteString(c, text)
		_, _ = io.Copy(io.Discard, r)
	}
}

// Every wait has an end, an answer and a reason.
func TestTimeouts(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	for _, tt := range []struct {
		name, request string
		serve         func(net.Conn)
		front         EntrypointOptions
		transport     upstreamconn.Transport
		idle          time.Duration // of the service
		dripping      bool
		status        int
		by, reason    string
		reset, blamed bool
	}{
		{name: "half a head", request: "GET / HTTP/1.1\r\nHo", front: EntrypointOptions{ReadTimeout: Long}, status: 408, by: "client", reason: "request-timeout"},
		{name: "half a head, dripping", request: "GET / HTTP/1.1\r\nA: ", front: EntrypointOptions{ReadTimeout: Long}, dripping: true,
			status: 408, by: "client", reason: "request-timeout"},
		{name: "half a body", request: postText + "some", serve: hold(""), front: EntrypointOptions{ReadTimeout: Long},
			status: 408, by: "client", reason: "request-timeout"},
		{name: "half a body and an early response", request: postText + "some", serve: hold("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell"),
			front: EntrypointOptions{ReadTimeout: Long}, status: 200, by: "client", reason: "request-timeout", reset: true},
		{name: "no response", request: get, serve: hold(""), transport: upstreamconn.Transport{ResponseTimeout: Long},
			status: 504, by: "backend", reason: "response-timeout", blamed: true},
		{name: "no response and no timeout for that", request: get, serve: hold(""), front: EntrypointOptions{IdleTimeout: Long},
			status: 504, by: "backend", reason: "response-timeout", blamed: true},
		{name: "no response to a request, which has a limit of its own", request: get, serve: hold(""), front: EntrypointOptions{AnswerTimeout: Long},
			status: 504, by: "backend", reason: "response-timeout", blamed: true},
		{name: "half a response, which has none", request: get, serve: hold("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell"),
			front: EntrypointOptions{AnswerTimeout: Long, IdleTimeout: 2 * Long}, status: 200, by: "backend", reason: "idle-timeout", reset: true},
		{name: "half a response head", request: get, serve: hold("HTTP/1.1 200 OK\r\nA: "), transport: upstreamconn.Transport{ResponseTimeout: Long},
			status: 504, by: "backend", reason: "response-timeout", blamed: true},
		{name: "half a response", request: get, serve: hold("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell"), front: EntrypointOptions{IdleTimeout: Long},
			status: 200, by: "backend", reason: "idle-timeout", reset: true},
		{name: "half a response, with the service's timeout", request: get, idle: Long,
			serve: hold("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell"), front: EntrypointOptions{KeepAliveTimeout: Long},
			status: 200, by: "backend", reason: "idle-timeout", reset: true},
		{name: "tunnel, with the service's timeout", idle: Long, status: 101, by: "weir", reason: "idle-timeout",
			request: "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n",
			serve:   hold("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")},
		{name: "all together", request: get, serve: hold(""), front: EntrypointOptions{WriteTimeout: Short}, status: 504, by: "weir", reason: "response-timeout"},
		{name: "tunnel", request: "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n",
			serve: hold("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"), front: EntrypointOptions{IdleTimeout: Long},
			status: 101, by: "weir", reason: "idle-timeout"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.serve == nil {
				tt.serve = hold("")
			}
			o := weirtest.Serve(t, tt.serve)
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: tt.front, Transport: tt.transport, Pool: Passive})
			if tt.idle > 0 {
				own := *b.Lb
				own.IdleTimeout = tt.idle
				b.Svc.Set(&own)
			}
			c := b.Dial()
			began := time.Now()
			Send(t, c, tt.request)
			if tt.front.WriteTimeout == 0 { // which is measured by the clock, not by timers
				weirtest.Eventually(t, Patience, func() bool {
					switch {
					case tt.status == 101:
						return b.inPhase(switched) == 1
					case tt.status == 200:
						return b.inPhase(answering) == 1
					case !strings.Contains(tt.request, "\r\n\r\n"):
						return b.inState(downstreamconn.Reading) == 1
					}
					return b.inPhase(waiting) == 1
				}, "the request waits")
				if tt.status == 200 {
					ReadUntil(t, c, "hell")
				}
				limit := max(Long, tt.front.IdleTimeout)
				for range 9 {
					if tt.dripping {
						Send(t, c, "a")
						b.Sync()
					}
					b.Elapse(limit / 10)
				}
				if early := b.Records(0); len(early) > 0 {
					t.Errorf("ended before its timeout: %s", early)
				}
				if tt.dripping {
					b.Elapse(limit / 2) // less than the timeout since the last byte
				} else {
					b.Elapse(2 * limit)
				}
			}
			e := b.Ended(1, tt.status, tt.by, tt.reason)
			if took := time.Since(began); took < tt.front.WriteTimeout {
				t.Errorf("took %v", took)
			}
			switch {
			case tt.reset:
				Rest(t, c, true)
			case tt.status != 101:
				Has(t, ReadUntil(t, c, "\r\n\r\n"), fmt.Sprintf("HTTP/1.1 %d ", tt.status))
			}
			if failed := b.Pool.Backends()[0].Stats().FailureStreak > 0; failed != tt.blamed {
				t.Errorf("blamed on the server: %v (%+v)", failed, e)
			}
			_ = c.Close()
			b.idle(0)
		})
	}
}

// A client that does not take the response is cut off.
func TestClientThatDoesNotRead(t *testing.T) {
	o := weirtest.Serve(t, func(c net.Conn) {
		if _, req := headOf(t, c); req != nil {
			_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", 1<<30)
			for block := Pattern(1 << 20); ; {
				if _, err := c.Write(block); err != nil {
					return
				}
			}
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{ReadTimeout: Long}, SendBuffer: 16 << 10})
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(answering) == 1 }, "the response begins")
	b.TimeOut(1)
	b.Ended(1, 200, "client", "request-timeout")
	b.idle(0)
}

// A connection between requests ends after its time, without a record and without a reset.
func TestKeepAliveTimeout(t *testing.T) {
	o := weirtest.Serve(t, RespondWith(OKResponse))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{KeepAliveTimeout: Long}})
	c := b.Dial()
	b.idle(1)
	b.Elapse(2 * Long)
	Rest(t, c, false)
	c = b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, c, "\r\n\r\nok")
	b.Elapse(2 * Long)
	if text := Rest(t, c, false); text != "" {
		t.Errorf("%q", text)
	}
	b.Entries(1)
}

// How many requests a connection may serve, and for how long, is said with the last of them.
func TestConnectionsWearOut(t *testing.T) {
	for name, front := range map[string]EntrypointOptions{"requests": {KeepAliveRequests: 2}, "time": {KeepAliveTime: time.Nanosecond}} {
		t.Run(name, func(t *testing.T) {
			o := weirtest.Serve(t, RespondWith(OKResponse, OKResponse))
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: front})
			want := 1
			if front.KeepAliveRequests > 0 {
				want = front.KeepAliveRequests
			}
			text := b.Exchange(strings.Repeat("GET / HTTP/1.1\r\nHost: a\r\n\r\n", 5))
			if n := strings.Count(text, "HTTP/1.1 200"); n != want || strings.Count(text, "Connection: close") != 1 {
				t.Errorf("%d answers: %q", n, text)
			}
		})
	}
}

func TestConnectTimeout(t *testing.T) {
	o := Passive
	o.Connect = upstream.ConnectOptions{Timeout: Short}
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{netip.MustParseAddrPort(weirtest.Unanswered(t))}, Pool: o})
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), "HTTP/1.1 504 Gateway Timeout\r\n")
	b.Ended(1, 504, "backend", "connect-timeout")
	if b.Pool.Backends()[0].Stats().FailureStreak == 0 {
		t.Error("no failure was counted")
	}
}

// With all slots taken requests wait, not for ever, and not more than may.
func TestQueue(t *testing.T) {
	goOn := make(chan struct{})
	o := weirtest.Serve(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		for {
			if _, err := http.ReadRequest(r); err != nil {
				return
			}
			<-goOn
			_, _ = io.WriteString(c, OKResponse)
		}
	})
	options := upstream.Options{Queue: upstream.QueueOptions{Limit: 1, Timeout: Patience}}
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Pool: options})
	b.limit(1)
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	first := b.Dial()
	Send(t, first, get)
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "one is served")
	second := b.Dial()
	Send(t, second, get)
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(queueing) == 1 }, "one waits")
	Has(t, b.Exchange(get), "HTTP/1.1 503 ")
	b.Ended(1, 503, "weir", "queue-full")
	_ = second.Close()
	b.Ended(2, 499, "client", "client-abort")

	wait := func(d time.Duration) {
		options := b.Pool.Options()
		options.Queue.Timeout = d
		b.Pool.Update(options, b.Pool.Backends(), time.Now())
	}
	wait(Short)
	Has(t, b.Exchange(get), "HTTP/1.1 503 ")
	b.Ended(3, 503, "weir", "queue-timeout")

	wait(Patience)
	third := b.Dial()
	Send(t, third, get)
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(queueing) == 1 }, "one waits")
	close(goOn)
	Has(t, Rest(t, first, false), "HTTP/1.1 200 ")
	Has(t, Rest(t, third, false), "HTTP/1.1 200 ")
}

// Draining lets requests end, whatever they are at, and their connections with them.
func TestDrain(t *testing.T) {
	goOn := make(chan struct{})
	o := weirtest.Serve(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		for {
			req, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			if req.URL.Path == "/slow" {
				<-goOn
			}
			_, _ = io.WriteString(c, OKResponse)
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	fresh, used, half, slow := b.Dial(), b.Dial(), b.Dial(), b.Dial()
	Send(t, used, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, used, "\r\n\r\nok")
	Send(t, half, "GET / HTTP/1.1\r\n")
	Send(t, slow, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
	weirtest.Eventually(t, Patience, func() bool { return b.inState(downstreamconn.Reading) == 1 && b.inPhase(waiting) == 1 && b.open() == 4 }, "all are there")
	b.Server.Drain()
	Rest(t, fresh, false)
	Rest(t, used, false)
	Send(t, half, "Host: a\r\n\r\n")
	Has(t, Rest(t, half, false), "HTTP/1.1 200 ", "Connection: close\r\n")
	close(goOn)
	Has(t, Rest(t, slow, false), "HTTP/1.1 200 ", "Connection: close\r\n")
	b.idle(0)
	if n := b.Server.Idle(b.Pool.Backends()[0]); n != 0 {
		t.Errorf("%d connections are kept", n)
	}
}

// A backend that is taken away gives its requests to another one where they may be sent again, and else ends them.
func TestCloseBackend(t *testing.T) {
	for _, s := range stages() {
		t.Run(s.name, func(t *testing.T) {
			first := weirtest.Serve(t, func(c net.Conn) {
				r, req := headOf(t, c)
				if req == nil {
					return
				}
				if s.serve != nil {
					s.serve(c, r, req)
				}
				_, _ = io.Copy(io.Discard, r)
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{first.AddrPort()}})
			c := b.Dial()
			Send(t, c, s.request)
			ReadUntil(t, c, s.want)
			weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting)+b.inPhase(answering)+b.inPhase(switched) == 1 }, "it is there")
			second := weirtest.Serve(t, RespondWith(OKResponse))
			gone := b.Pool.Backends()[0]
			b.Pool.Update(b.Pool.Options(), []*upstream.Backend{upstream.NewBackend("svc", upstream.Endpoint{Addr: second.AddrPort(), Weight: 1})}, time.Now())
			b.Server.CloseBackend(gone, accesslog.BackendDown)
			switch status := statusOf(s.want); {
			case s.name == "waiting for a response":
				ReadUntil(t, c, "\r\n\r\nok")
				if e := b.Ended(1, 200, "weir", "done"); e.RetryAttempts != 1 {
					t.Errorf("%d retries", e.RetryAttempts)
				}
			case status == 499:
				ReadUntil(t, c, "HTTP/1.1 502 ")
				b.Ended(1, 502, "weir", "backend-down")
			default:
				Rest(t, c, true)
				b.Ended(1, status, "weir", "backend-down")
			}
			if n := gone.Active(); n != 0 {
				t.Errorf("%d requests count on it", n)
			}
		})
	}
}

// New settings hold from the next request on, on connections that are open too, and no request notices the change itself.
func TestSetUnderTraffic(t *testing.T) {
	o := weirtest.Serve(t, func(c net.Conn) { RespondWith(repeat(OKResponse, 10_000)...)(c) })
	b := NewTestServer(t, Setup{loops: 2, Backends: []netip.AddrPort{o.AddrPort()}})
	stop := make(chan struct{})
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			client := &http.Client{Timeout: Patience, Transport: &http.Transport{}}
			defer client.CloseIdleConnections()
			for {
				select {
				case <-stop:
					return
				default:
				}
				resp, err := client.Get("http://" + b.Addr + "/")
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				if resp.StatusCode != 200 {
					t.Errorf("status %d", resp.StatusCode)
				}
			}
		})
	}
	for range 200 {
		set := b.Set
		b.Route("main", "PathPrefix(`/`)", nil, nil)
		set.Table = b.Set.Table
		b.Front.Set(set)
	}
	close(stop)
	clients.Wait()

	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, c, "\r\n\r\nok")
	set := b.Set
	set.Limits.Line = 64
	b.Front.Set(set)
	Send(t, c, "GET /"+strings.Repeat("a", 100)+" HTTP/1.1\r\nHost: a\r\n\r\n")
	Has(t, Rest(t, c, false), "HTTP/1.1 414 ")
}

func repeat(text string, n int) (all []string) {
	for range n {
		all = append(all, text)
	}
	return all
}
