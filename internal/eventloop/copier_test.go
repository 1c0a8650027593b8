package eventloop

import (
	"errors"
	"io"
	"net"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// copyTest copies between two connections of a loop, with an ordinary socket at the other end of each.
type copyTest struct {
	Copier
	src, dst  *Conn
	from, to  *net.TCPConn
	limit     int64 // bytes left to copy
	moved     int64
	done      chan error
	exhausted bool
	bulky     bool // splice from the start
}

func newThrough(t testing.TB, l *Loop, limit int64) *copyTest {
	t.Helper()
	f := &copyTest{limit: limit, done: make(chan error, 1)}
	f.src, f.from = accepted(t, l, nil)
	f.dst, f.to = accepted(t, l, nil)
	on(t, l, func() {
		f.Open(f.src, f.dst)
		f.src.SetHandler(f)
		f.dst.SetHandler(f)
		f.Ready(f.src)
	})
	return f
}

// Ready copies as long as there are bytes and the destination has room.
func (f *copyTest) Ready(*Conn) {
	for !f.exhausted {
		if f.limit == 0 {
			f.end(nil)
			return
		}
		if !f.dst.HasRoom() {
			return
		}
		if f.bulky {
			f.largeReads = bulkReads
		}
		n, err := f.Move(f.limit)
		f.moved += int64(n)
		f.limit -= int64(n)
		switch {
		case err == ErrAgain:
			return
		case err != nil:
			f.end(err)
			return
		case f.dst.Failed() != nil:
			f.end(f.dst.Failed())
			return
		}
	}
}

func (f *copyTest) end(err error) {
	f.exhausted = true
	f.done <- err
}

// A copier moves exactly as many bytes as it is asked to, buffered ones first, and leaves the rest in the source.
func TestCopierByLength(t *testing.T) {
	for _, tt := range []struct {
		name string
		size int
		held int // bytes that the source has buffered before
	}{
		{"nothing held", 1000, 0},
		{"some held", 1000, 10},
		{"all held", 1000, 1000},
		{"more held than wanted", 1000, 1500},
		{"bulk", 5 << 20, 0},
		{"bulk of which some is held", 5<<20 + 3, 100},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			f := &copyTest{limit: int64(tt.size), done: make(chan error, 1)}
			ready, h := readyEvents()
			f.src, f.from = accepted(t, l, h)
			f.dst, f.to = accepted(t, l, nil)
			const more = "behind it"
			data := append(pattern(max(tt.size, tt.held), 1), more...)
			go func() { _, _ = f.from.Write(data) }()
			if tt.held > 0 {
				if err := fillTo(t, l, f.src, ready, tt.held, tt.held); err != nil && err != ErrPeekFull {
					t.Fatal(err)
				}
			}
			on(t, l, func() {
				f.Open(f.src, f.dst)
				f.src.SetHandler(f)
				f.dst.SetHandler(f)
				f.Ready(f.src)
			})
			got := make([]byte, tt.size)
			if _, err := io.ReadFull(f.to, got); err != nil {
				t.Fatal(err)
			}
			if err := await(t, f.done, "the flow's end"); err != nil {
				t.Fatal(err)
			}
			expectBytes(t, "moved", got, data[:tt.size])
			ready2, h2 := readyEvents()
			on(t, l, func() { f.src.SetHandler(h2) })
			left := data[tt.size:]
			if err := fillTo(t, l, f.src, ready2, len(left), len(left)); err != nil && err != ErrPeekFull {
				t.Fatal(err)
			}
			on(t, l, func() {
				expectBytes(t, "left", f.src.Peeked(), left)
				if f.Held() {
					t.Error("a pipe is held with nothing in it")
				}
			})
		})
	}
}

// Large transfers go through a pipe, which is reused.
func TestCopierSplices(t *testing.T) {
	l := startLoop(t, nil)
	const size = 24 << 20
	f := newThrough(t, l, size)
	on(t, l, func() { f.largeReads = bulkReads }) // TestRelaySplicesBulk tests the switch from copying
	data := pattern(size, 2)
	go func() { _, _ = f.from.Write(data) }()
	got := make([]byte, size)
	if _, err := io.ReadFull(f.to, got); err != nil {
		t.Fatal(err)
	}
	if err := await(t, f.done, "the flow's end"); err != nil {
		t.Fatal(err)
	}
	expectBytes(t, "moved", got, data)
	on(t, l, func() {
		if f.moved != size || len(l.pipes.idle) == 0 {
			t.Errorf("%d bytes, and %d pipes were used", f.moved, len(l.pipes.idle))
		}
	})
}

// Close drops the bytes in the pipe and closes it, so that the next copier cannot get them.
func TestCopierCloseDropsHeldBytes(t *testing.T) {
	l := startLoop(t, nil)
	f := newThrough(t, l, 1<<40)
	on(t, l, func() { f.bulky = true })
	go func() { _, _ = f.from.Write(pattern(32<<20, 3)) }() // the receiver does not read
	before := descriptors(t)
	closeIfHeld := func() bool { // in one task, because the socket may get room again and empty the pipe
		if !f.Held() {
			return false
		}
		f.exhausted = true
		f.Close()
		f.Close()
		if f.Held() || len(l.pipes.idle) != 0 {
			t.Errorf("held %v, %d pipes are kept, one with bytes of this flow", f.Held(), len(l.pipes.idle))
		}
		return true
	}
	for !ask(t, l, closeIfHeld) {
		runtime.Gosched() // until the receiving socket is full
	}
	waitDescriptors(t, before)
	_ = f.from.Close()
}

// Move returns the EOF and the errors of the source. Errors of the destination stay with the destination.
func TestCopierErrors(t *testing.T) {
	for _, size := range []int{0, 100, 2 << 20} {
		l := startLoop(t, nil)
		f := newThrough(t, l, 1<<40)
		go func() {
			_, _ = f.from.Write(pattern(size, 4))
			_ = f.from.CloseWrite()
		}()
		if n, err := io.CopyN(io.Discard, f.to, int64(size)); err != nil {
			t.Fatalf("%d bytes, %v", n, err)
		}
		if err := await(t, f.done, "the flow's end"); err != io.EOF {
			t.Errorf("after %d bytes: %v", size, err)
		}
	}

	l := startLoop(t, nil)
	f := newThrough(t, l, 1<<40)
	abort(f.from)
	if err := await(t, f.done, "the flow's end"); !isReset(err) {
		t.Errorf("after a reset of the source: %v", err)
	}

	f = newThrough(t, l, 1<<40)
	abort(f.to)
	go func() {
		for block := pattern(1<<10, 5); ; {
			if _, err := f.from.Write(block); err != nil {
				return
			}
		}
	}()
	if err := await(t, f.done, "the flow's end"); !isReset(err) && !errors.Is(err, unix.EPIPE) {
		t.Errorf("after a reset of the destination: %v", err)
	}
	on(t, l, func() {
		if f.dst.Failed() == nil || f.src.Failed() != nil {
			t.Errorf("destination %v, source %v", f.dst.Failed(), f.src.Failed())
		}
		f.Close()
	})
	_ = f.from.Close()
}

// received returns a copy of what Receive returns.
func received(s *Conn, limit int) (string, error) {
	b, err := s.Receive(limit)
	return string(b), err
}

// Receive returns the buffered and the new bytes. Unread keeps a part of them.
func TestReceiveAndUnread(t *testing.T) {
	l := startLoop(t, nil)
	ready, h := readyEvents()
	s, c := accepted(t, l, h)
	receive := func(limit int) (text string, err error) {
		t.Helper()
		for {
			on(t, l, func() { text, err = received(s, limit) })
			if err != ErrAgain || text != "" {
				return text, err
			}
			await(t, ready, "bytes")
		}
	}
	expect := func(limit int, want string, hold int) {
		t.Helper()
		text, err := receive(limit)
		if text != want || (err != nil && err != ErrAgain && err != ErrPeekFull) {
			t.Fatalf("%q, %v, want %q", text, err, want)
		}
		on(t, l, func() {
			if s.in == nil {
				s.Unread(l.buf[len(text)-hold : len(text)]) // where bytes are that were not buffered
			} else {
				s.Unread(s.in[len(s.in)-hold:])
			}
			if got := string(s.Peeked()); got != text[len(text)-hold:] {
				t.Fatalf("%q is held, want %q", got, text[len(text)-hold:])
			}
			if hold == 0 && s.in != nil {
				t.Fatal("a buffer is held with nothing in it")
			}
		})
	}
	send := func(text string) {
		t.Helper()
		if _, err := c.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	on(t, l, func() {
		if text, err := received(s, 10); text != "" || err != ErrAgain {
			t.Errorf("with nothing there: %q, %v", text, err)
		}
		s.Unread(nil)
	})
	send("hello")
	expect(3, "hel", 0)
	expect(10, "lo", 2)
	send(" world")
	for held := 0; held < 8; { // both the buffered bytes and the new ones
		text, err := receive(100)
		if err != nil && err != ErrAgain {
			t.Fatal(err)
		}
		held = len(text)
	}
	expect(100, "lo world", 5)
	expect(5, "world", 5) // the limit is reached: ErrPeekFull
	if _, err := receive(5); err != ErrPeekFull {
		t.Errorf("with as many held as may be: %v", err)
	}
	expect(100, "world", 0)
	_ = c.CloseWrite()
	if text, err := receive(10); text != "" || err != io.EOF {
		t.Errorf("at the end: %q, %v", text, err)
	}
}

// Bytes that were buffered at EOF are returned with it.
func TestReceiveAtTheEnd(t *testing.T) {
	l := startLoop(t, nil)
	ready, h := readyEvents()
	s, c := accepted(t, l, h)
	_, _ = c.Write([]byte("last"))
	if err := fillTo(t, l, s, ready, 4, 100); err != nil && err != ErrAgain {
		t.Fatal(err)
	}
	_ = c.CloseWrite()
	for {
		var text string
		var err error
		on(t, l, func() { text, err = received(s, 100) })
		if text != "last" {
			t.Fatalf("%q, %v", text, err)
		}
		if err == io.EOF {
			break
		}
		await(t, ready, "the end")
	}
}

// PeerClosed is reliable without reading, however many bytes are unread.
func TestPeerClosed(t *testing.T) {
	for _, tt := range []struct {
		name  string
		leave func(*net.TCPConn)
		left  bool
	}{
		{"still there", func(*net.TCPConn) {}, false},
		{"end", func(c *net.TCPConn) { _ = c.CloseWrite() }, true},
		{"close", func(c *net.TCPConn) { _ = c.Close() }, true},
		{"reset", abort, true},
	} {
		for _, unread := range []string{"", "unread"} {
			t.Run(tt.name+" "+unread, func(t *testing.T) {
				l := startLoop(t, nil)
				ready, h := readyEvents()
				s, c := accepted(t, l, h)
				on(t, l, func() {
					if s.PeerClosed() {
						t.Error("the peer is said to have left before it has")
					}
				})
				_, _ = c.Write([]byte(unread + "."))
				await(t, ready, "bytes")
				tt.leave(c)
				if !tt.left {
					if ask(t, l, s.PeerClosed) {
						t.Error("the peer is said to have left")
					}
					return
				}
				for !ask(t, l, s.PeerClosed) {
					await(t, ready, "news of the end")
				}
			})
		}
	}
	l := startLoop(t, nil)
	s, _ := accepted(t, l, nil)
	on(t, l, func() {
		_ = s.CloseWrite()
		if s.PeerClosed() {
			t.Error("the peer is said to have left when this side has sent its end")
		}
		s.Close()
		if !s.PeerClosed() {
			t.Error("a closed connection has a peer")
		}
	})
}

// A connection is idle as long as there is nothing to read, neither in the kernel nor buffered, and no EOF.
func TestCheckIdleAndMayRead(t *testing.T) {
	for _, tt := range []struct {
		name  string
		do    func(*net.TCPConn)
		quiet bool
	}{
		{"silent", func(*net.TCPConn) {}, true},
		{"bytes", func(c *net.TCPConn) { _, _ = c.Write([]byte("x")) }, false},
		{"end", func(c *net.TCPConn) { _ = c.CloseWrite() }, false},
		{"reset", abort, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			ready, h := readyEvents()
			s, c := accepted(t, l, h)
			for range len(ready) {
				<-ready // the event of its opening
			}
			// On the loop, so that the kernel has received it and the loop has not handled the event yet.
			on(t, l, func() {
				tt.do(c)
				if s.CheckIdle() != tt.quiet {
					t.Errorf("idle %v, want %v", s.CheckIdle(), tt.quiet)
				}
			})
			if tt.quiet {
				if ask(t, l, s.MayRead) {
					t.Error("there may be something to read")
				}
				return
			}
			for !ask(t, l, s.MayRead) {
				await(t, ready, "news")
			}
		})
	}
	l := startLoop(t, nil)
	ready, h := readyEvents()
	s, c := accepted(t, l, h)
	_, _ = c.Write([]byte("held"))
	if err := fillTo(t, l, s, ready, 4, 4); err != nil && err != ErrPeekFull {
		t.Fatal(err)
	}
	on(t, l, func() {
		if s.CheckIdle() {
			t.Error("idle with buffered bytes")
		}
		s.Close()
		if s.CheckIdle() {
			t.Error("idle when it is closed")
		}
	})
}

// Bytes sent before a reset can be read after a write has failed, even before the loop has handled an event.
func TestReadAfterAFailedWrite(t *testing.T) {
	l := startLoop(t, nil)
	ready, h := readyEvents()
	s, c := accepted(t, l, h)
	for range len(ready) {
		<-ready // the event of its opening
	}
	on(t, l, func() {
		_, _ = c.Write([]byte("late bytes"))
		abort(c)
		for s.Failed() == nil {
			_ = s.Write([]byte("more"))
		}
		if text, _ := received(s, 100); text != "late bytes" {
			t.Errorf("%q", text)
		}
		if _, err := received(s, 100); err == nil || err == ErrAgain {
			t.Errorf("behind them: %v", err)
		}
	})
}

// A sender that is slower than the loop never fills the read buffer, and its transfer has small pieces in between.
func TestCopierKeepsSplicing(t *testing.T) {
	l := startLoop(t, nil)
	conns, peers := acceptedMany(t, l, 2)
	var f Copier
	f.Open(conns[0], conns[1])
	splicesAfter := func(times, size int) bool {
		for p := make([]byte, size); times > 0; times-- {
			_, _ = peers[0].Write(p)
			for !ask(t, l, func() bool { return f.src.readable && f.src.UnreadBytes() == size }) {
			}
			for left := size; left > 0; {
				left -= ask(t, l, func() int { n, _ := f.Move(spliceChunk); return n })
			}
			if _, err := io.ReadFull(peers[1], p); err != nil {
				t.Fatal(err)
			}
		}
		return ask(t, l, f.splices)
	}
	got := [...]bool{splicesAfter(bulkReads, largeRead), splicesAfter(smallSplices-1, 1), splicesAfter(1, 1)}
	if got != [...]bool{true, true, false} {
		t.Errorf("splicing after large reads, some small ones, and one more: %v", got)
	}
}
