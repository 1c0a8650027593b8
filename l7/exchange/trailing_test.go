package exchange

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// answersFirst is a server that answers each request when it has its head, and takes the body then, which it gives to got.
func answersFirst(t testing.TB, answer string, got chan<- string) netip.AddrPort {
	return Serve(t, func(c net.Conn) {
		for {
			_, req := headOf(t, c)
			if req == nil {
				return
			}
			_, _ = io.WriteString(c, answer)
			if strings.Contains(answer, "Connection: close") {
				_ = c.(*net.TCPConn).CloseWrite()
			}
			body, err := io.ReadAll(req.Body)
			got <- fmt.Sprint(string(body), err)
		}
	})
}

// answersFirst2 is answersFirst for HTTP/2.
func answersFirst2(t testing.TB, got chan<- string) netip.AddrPort {
	return ServeH2(t, func(_ int, f *H2Server) {
		var body bytes.Buffer
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				return
			}
			switch v := frame.(type) {
			case *xhttp2.SettingsFrame:
				if !v.IsAck() {
					_ = f.WriteSettingsAck()
				}
			case *xhttp2.MetaHeadersFrame:
				f.RespondOK(v.StreamID, "ok")
			case *xhttp2.DataFrame:
				body.Write(v.Data())
				if v.StreamEnded() {
					got <- fmt.Sprint(body.String(), "<nil>")
					body.Reset()
				}
			case *xhttp2.RSTStreamFrame:
				got <- "reset: " + v.ErrCode.String()
			}
		}
	})
}

// A server may answer before it has taken the request. The client gets the answer at once, and the server all of the body;
// their connections live on.
func TestBodyBehindItsAnswer(t *testing.T) {
	const length = "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\nok"
	for _, tt := range []struct {
		name, answer string // empty = of HTTP/2
		status       int
		kept         bool // the client's connection of HTTP/1 is
	}{
		{"length", length, 202, true},
		{"chunks", "HTTP/1.1 202 Accepted\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", 202, true},
		{"no body", "HTTP/1.1 204 No Content\r\n\r\n", 204, true},
		{"close", "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok", 202, false},
		{"to the end", "HTTP/1.1 202 Accepted\r\nConnection: close\r\n\r\nok", 202, false},
		{"HTTP/2", "", 200, true},
	} {
		got := make(chan string, 1)
		transport, addr := upstreamconn.Transport{}, netip.AddrPort{}
		if tt.answer == "" {
			transport.HTTP2, addr = upstreamconn.OnlyHTTP2, answersFirst2(t, got)
		} else {
			addr = answersFirst(t, tt.answer, got)
		}
		wants := func(t *testing.T) {
			t.Helper()
			select {
			case body := <-got:
				if body != "hello world<nil>" {
					t.Errorf("the server got %q", body)
				}
			case <-time.After(Patience):
				t.Error("the server does not get the body")
			}
		}
		t.Run(tt.name+" to HTTP/1", func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: transport})
			c := b.Dial()
			for i := range 2 {
				Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 11\r\n\r\nhello ")
				end := "ok"
				if tt.status == 204 {
					end = "\r\n\r\n"
				}
				head := ReadUntil(t, c, end)
				if closes := strings.Contains(head, "Connection: close"); closes == tt.kept {
					t.Errorf("the client is told %q", head)
				}
				Send(t, c, "world")
				wants(t)
				b.Ended(i+1, tt.status, "weir", "done")
				if !tt.kept {
					Rest(t, c, false)
					return
				}
			}
		})
		t.Run(tt.name+" to HTTP/2", func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: transport})
			w := b.DialH2C()
			for id := uint32(1); id < 5; id += 2 {
				if err := w.SendHead(id, false, RequestFields("POST", "/")...); err != nil {
					t.Fatal(err)
				}
				_ = w.WriteData(id, false, []byte("hello "))
				if r := w.Response(id); r.Reset != nil || r.Status[0] != '2' {
					t.Errorf("stream %d: %+v", id, r)
				}
				_ = w.WriteData(id, true, []byte("world"))
				wants(t)
				if r := w.Responses[id]; r.Reset != nil {
					t.Errorf("stream %d is reset: %v", id, *r.Reset)
				}
			}
		})
	}
}

// What is left of a body behind its answer has the deadlines of every body, and ends with either side. The answer stays whole.
func TestBodyThatNeverEndsBehindItsAnswer(t *testing.T) {
	const answer = "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\nok"
	for _, tt := range []struct {
		name       string
		serve      func(net.Conn, *bufio.Reader)
		front      EntrypointOptions
		then       func(*testing.T, net.Conn)
		by, reason string
	}{
		{"silent client", func(_ net.Conn, r *bufio.Reader) { _, _ = io.Copy(io.Discard, r) }, EntrypointOptions{ReadTimeout: Long}, nil, "client", "request-timeout"},
		{"client that leaves", func(_ net.Conn, r *bufio.Reader) { _, _ = io.Copy(io.Discard, r) }, EntrypointOptions{},
			func(_ *testing.T, c net.Conn) { _ = c.(*net.TCPConn).CloseWrite() }, "client", "client-abort"},
		{"server that does not read", func(c net.Conn, _ *bufio.Reader) { waitClosed(c) }, EntrypointOptions{IdleTimeout: Long},
			func(_ *testing.T, c net.Conn) {
				go func() {
					for block := Pattern(1 << 20); ; {
						if _, err := c.Write(block); err != nil {
							return
						}
					}
				}()
			}, "backend", "idle-timeout"},
		{"server that leaves", func(c net.Conn, _ *bufio.Reader) { weirtest.Reset(c) }, EntrypointOptions{}, nil, "weir", "done"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			answered := make(chan struct{})
			o := weirtest.Serve(t, func(c net.Conn) {
				if r, req := headOf(t, c); req != nil {
					_, _ = io.WriteString(c, answer)
					<-answered
					tt.serve(c, r)
				}
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: tt.front})
			c := b.Dial()
			Send(t, c, fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\nhello", 1<<40))
			ReadUntil(t, c, "ok")
			close(answered)
			if tt.then != nil {
				tt.then(t, c)
			}
			if strings.HasSuffix(tt.reason, "timeout") {
				b.TimeOut(1)
			}
			if e := b.Ended(1, 202, tt.by, tt.reason); tt.reason == "done" && e.Detail != "unread-body" {
				t.Errorf("%+v", e)
			}
			weirtest.Eventually(t, Patience, func() bool { return o.Active() == 0 }, "the server's connection ends")
		})
	}
}

// A server of HTTP/2 may end the stream behind its whole answer, because it does not want the rest of the request. That is no
// fault of the answer.
func TestServerThatWantsNoMore(t *testing.T) {
	addr := ServeH2(t, func(_ int, f *H2Server) {
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				return
			}
			if v, ok := frame.(*xhttp2.MetaHeadersFrame); ok {
				f.RespondOK(v.StreamID, "no more")
				_ = f.WriteRSTStream(v.StreamID, xhttp2.ErrCodeNo)
			}
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}, Pool: Passive})
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nhello")
	Has(t, Rest(t, c, false), "HTTP/1.1 200 OK\r\n", "no more")
	b.Ended(1, 200, "weir", "done")
	w := b.DialH2C()
	if err := w.SendHead(1, false, RequestFields("POST", "/")...); err != nil {
		t.Fatal(err)
	}
	w.WantResponse(1, "200", "no more")
	for w.Responses[1].Reset == nil {
		if err := w.ReadEvent(true); err != nil {
			t.Fatal(err)
		}
	}
	if code := *w.Responses[1].Reset; code != xhttp2.ErrCodeNo {
		t.Errorf("the client's stream is reset with %v", code)
	}
	if n := b.Pool.Backends()[0].Stats().FailureStreak; n != 0 {
		t.Errorf("%d failures count against the server", n)
	}
}

// A client may wait for leave to send its body from a server that knows nothing of that, and waits for the body. weir gives it
// after a while; a client that sends nothing all the same is no fault of the server.
func TestLeaveThatNoServerGives(t *testing.T) {
	got := make(chan string, 2)
	o := Serve(t, func(c net.Conn) {
		if r, req := headOf(t, c); req != nil {
			body, err := io.ReadAll(req.Body)
			if len(body) == 0 {
				return // the silent client, which may time out before the others send their bodies
			}
			got <- fmt.Sprint(string(body), err)
			_, _ = io.WriteString(c, "HTTP/1.1 100 Continue\r\n\r\n"+OKResponse) // too late: the client has had one
			_, _ = io.Copy(io.Discard, r)
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o}, Front: EntrypointOptions{ReadTimeout: Short}, Transport: upstreamconn.Transport{ResponseTimeout: Patience}, Pool: Passive})
	const expecting = "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n"
	resume := b.PauseTimers()
	silent := b.Dial()
	Send(t, silent, expecting)
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "the request is at the server")
	set := b.Set
	set.ReadTimeout = Patience // for the clients that send their body when they are told to
	b.Front.Set(set)
	patient, wire := b.Dial(), b.DialH2C()
	Send(t, patient, expecting)
	if err := wire.SendHead(1, false, RequestFields("POST", "/", "expect", "100-continue", "content-length", "5")...); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 3 }, "all requests are at the server")
	b.Elapse(continueWait)
	resume()
	if text := ReadUntil(t, patient, "\r\n\r\n"); text != "HTTP/1.1 100 Continue\r\n\r\n" {
		t.Errorf("the client is told %q", text)
	}
	Send(t, patient, "hello")
	if text := ReadUntil(t, patient, "\r\n\r\n"); !strings.HasPrefix(text, "HTTP/1.1 200 ") {
		t.Errorf("then %q", text)
	}
	for wire.Responses[1] == nil || len(wire.Responses[1].Interims) == 0 {
		if err := wire.ReadEvent(true); err != nil {
			t.Fatal(err)
		}
	}
	_ = wire.WriteData(1, true, []byte("hello"))
	if r := wire.Response(1); r.Status != "200" || len(r.Interims) != 1 {
		t.Errorf("over HTTP/2: %+v", r)
	}
	for range 2 {
		if body := <-got; body != "hello<nil>" {
			t.Errorf("the server got %q", body)
		}
	}
	Has(t, Rest(t, silent, false), "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 408 ")
	if s := b.Pool.Backends()[0].Stats(); s.FailureStreak != 0 || b.Pool.Backends()[0].Status().Ejected() {
		t.Errorf("the server is blamed: %+v", s)
	}
}
