package http2

import (
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/l7/head"
)

// canceller is a client that opens streams and cancels them later.
type canceller struct {
	*peer
	now  time.Time
	next uint32
}

func newCanceller(t *testing.T) *canceller {
	return &canceller{peer: newPeer(t, Options{}).greet(), now: epoch, next: 1}
}

func (c *canceller) wait(d time.Duration) {
	c.now = c.now.Add(d)
	c.conn.Clock(c.now)
}

// cancel opens n streams, calls prepare for each, and resets them after 100 ms.
func (c *canceller) cancel(n int, prepare func(*Stream)) {
	c.t.Helper()
	first := c.next
	for ; n > 0; n, c.next = n-1, c.next+2 {
		c.ask(c.next, true, get...)
	}
	c.run()
	c.wait(100 * time.Millisecond)
	for id := first; id < c.next; id += 2 {
		prepare(c.streams[id])
		_ = c.WriteRSTStream(id, xhttp2.ErrCodeCancel)
	}
	c.run()
	if c.err != nil {
		c.t.Fatal(c.err)
	}
}

func TestRequestDelay(t *testing.T) {
	for _, tt := range []struct {
		name    string
		each    int // streams per 100 ms
		prepare func(*Conn, *Stream)
		want    time.Duration
	}{
		{"within the rate", 25, func(*Conn, *Stream) {}, 0},
		{"twice the rate", 50, func(*Conn, *Stream) {}, 2100 * time.Millisecond},
		{"postponed", 250, func(_ *Conn, s *Stream) { s.Postponed = true }, 0},
		{"after the response has begun", 250, func(c *Conn, s *Stream) {
			c.Head(s, response(200, head.Framing{Kind: head.UntilClose}), false)
		}, 0},
		{"as many are completed", 100, func(c *Conn, s *Stream) {
			if s.ID%4 == 1 {
				c.Head(s, response(204, head.Framing{}), true)
			}
		}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCanceller(t)
			for range 30 {
				c.cancel(tt.each, func(s *Stream) { tt.prepare(c.conn, s) })
			}
			if got := c.conn.RequestDelay(); got != tt.want {
				t.Errorf("the delay is %v, want %v", got, tt.want)
			}
			c.wait(tt.want)
			if c.conn.RequestDelay() != 0 {
				t.Error("the delay does not end")
			}
		})
	}
}

// A client with large windows acknowledges a response long after it was sent, and in small steps.
func TestLateWindowUpdatesAreNoFlood(t *testing.T) {
	const size = 1 << 20
	p := newPeer(t, Options{}).greet(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: size})
	_ = p.WriteWindowUpdate(0, size)
	p.ask(1, true, get...)
	p.run()
	p.conn.Data(p.streams[1], make([]byte, size))
	p.conn.Clock(epoch.Add(time.Minute))
	p.conn.Clock(epoch.Add(2 * time.Minute))
	update := func() {
		for range size / 512 {
			_ = p.WriteWindowUpdate(0, 512)
			_ = p.WriteWindowUpdate(1, 512)
		}
		p.run()
	}
	update()
	if p.err != nil {
		t.Fatal(p.err)
	}
	update()
	update()
	if p.err != errCalmFrames {
		t.Errorf("the response justifies any number of frames: %v", p.err)
	}
}

func TestAcceptsHead(t *testing.T) {
	request := func(n int) *head.Head {
		return parseRequest(t, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+strings.Repeat("a", n)+"\r\n\r\n")
	}
	p := newServer(t, Options{})
	if !p.conn.AcceptsHead(request(8000)) {
		t.Error("refused without a limit")
	}
	_ = p.WriteSettings(xhttp2.Setting{ID: xhttp2.SettingMaxHeaderListSize, Val: 4096})
	p.run()
	if !p.conn.AcceptsHead(request(3800)) || p.conn.AcceptsHead(request(4096)) {
		t.Error("the limit is not applied")
	}
}
