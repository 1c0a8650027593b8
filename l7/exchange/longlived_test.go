package exchange

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// endNow ends everything that lasts within an instant.
func endNow(b *TestServer) {
	now := time.Now()
	b.Server.EndLasting(Lasting{Entrypoint: b.Front, Reason: accesslog.Shutdown, From: now, Until: now})
}

const askForWebSocket = "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n"

// A WebSocket is told to connect anew by a Close frame, after the server's last frame, and what its client then still says reaches the server.
func TestWebSocketEndsWithGoingAway(t *testing.T) {
	heard := make(chan string, 2)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
		_, _ = c.Write(frame(3))
		all, _ := io.ReadAll(r)
		heard <- string(all)
	})}})
	want := string(frame(3)) + string(goingAway)

	c := b.Dial()
	Send(t, c, askForWebSocket)
	ReadUntil(t, c, string(frame(3)))
	endNow(b)
	if got := ReadUntil(t, c, string(goingAway)); got != string(goingAway) {
		t.Errorf("over HTTP/1.1 the client gets %q", got)
	}
	Send(t, c, "closed, too")
	_ = c.Close()
	if got := <-heard; got != "closed, too" {
		t.Errorf("the server hears %q", got)
	}
	if e := b.Ended(1, 101, "weir", "shutdown"); e.RequestContentSize != int64(len("closed, too")) {
		t.Errorf("%+v", e)
	}

	w := b.DialH2C()
	w.SendHead(1, false, WebSocketConnect("/")...)
	w.WantBody(1, string(frame(3)))
	endNow(b)
	w.WantResponse(1, "200", want)
	_ = w.WriteData(1, true, []byte("closed, too"))
	if got := <-heard; got != "closed, too" {
		t.Errorf("the server hears %q over HTTP/2", got)
	}
}

// In the middle of a frame, no other one can be sent: the client must not take one for a part of the other.
func TestWebSocketEndsWithinAFrame(t *testing.T) {
	part := frame(100)[:50]
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
		_, _ = c.Write(part)
		_, _ = io.Copy(io.Discard, r)
	})}})
	c := b.Dial()
	Send(t, c, askForWebSocket)
	ReadUntil(t, c, string(part))
	endNow(b)
	if rest, err := io.ReadAll(c); len(rest) > 0 || err == nil {
		t.Errorf("the client gets %q, %v", rest, err)
	}
	b.Ended(1, 101, "weir", "shutdown")
}

// Event streams end, other responses do not.
func TestEventStreamsEnd(t *testing.T) {
	finish := make(chan struct{})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		req, err := http.ReadRequest(bufio.NewReader(c))
		if err != nil {
			return
		}
		kind := strings.TrimPrefix(req.URL.Path, "/")
		_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Type: text/%s\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n", kind)
		<-finish
		_, _ = io.WriteString(c, "0\r\n\r\n")
	})}})
	stream, text := b.Dial(), b.Dial()
	Send(t, stream, "GET /event-stream HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, stream, "hello\r\n")
	Send(t, text, "GET /plain HTTP/1.1\r\nHost: a\r\n\r\n")
	ReadUntil(t, text, "hello\r\n")
	endNow(b)
	if rest, err := io.ReadAll(stream); bytes.Contains(rest, []byte("0\r\n")) || err != nil {
		t.Errorf("the event stream must end without a last chunk and without a reset: %q, %v", rest, err)
	}
	close(finish)
	ReadUntil(t, text, "0\r\n\r\n")
}

// Many clients are told to connect elsewhere one after the other; each gets a last response, and HTTP/2 ones a GOAWAY.
func TestRetireOver(t *testing.T) {
	t.Parallel()
	const clients = 120
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hi") })}})
	closed := make(chan time.Time, clients)
	for i := range clients {
		if i%2 == 0 {
			c := b.Dial()
			Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
			ReadUntil(t, c, "hi")
			go func() { _, _ = io.ReadAll(c); _ = c.Close(); closed <- time.Now() }()
			continue
		}
		w := b.DialH2C()
		w.SendHead(1, true, RequestFields("GET", "/")...)
		w.WantResponse(1, "200", "hi")
		go func() { _ = w.ReadToEnd(); _ = w.Conn.Close(); closed <- time.Now() }()
	}

	// In the middle of the time, half of the clients have been told.
	const left = clients / 2
	b.Server.each(func(w *worker) {
		now := time.Now()
		w.clients.RetireUntil(w.clients.Retirees(b.Front.conns), now.Add(-Never), now.Add(Never), true)
	})
	for range clients - left {
		<-closed
	}
	weirtest.Eventually(t, Patience, func() bool { return b.open()+int(b.Front.SessionStats().Active) == left }, "the other half stays")

	begun := time.Now()
	took := b.Front.RetireOver(Patience, true)
	if took != left*10*time.Millisecond {
		t.Errorf("it is to take %v", took)
	}
	early := 0
	for range left {
		if at := <-closed; at.Sub(begun) < took/2 {
			early++
		}
	}
	if early > left*6/10 {
		t.Errorf("%d of %d clients have gone in the first half", early, left)
	}
}
