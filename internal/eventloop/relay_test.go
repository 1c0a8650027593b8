package eventloop

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// proxy relays every connection of a listener to a backend, as weir does, with one pooled object per connection.
type proxy struct {
	t       testing.TB
	loop    *Loop
	ln      *Listener
	backend netip.AddrPort
	idle    time.Duration
	server  *tls.Config // terminates the clients' TLS
	client  *tls.Config // for TLS to the backend
	ends    chan End
	started chan *conn // receives every connection whose relay has started, if not nil

	live atomic.Int64
	free []*conn // used by the loop only
}

// conn is one proxied connection.
type conn struct {
	p     *proxy
	a, b  Conn
	relay Relay
	moved [2]int64
}

func startProxy(t testing.TB, l *Loop, backend netip.AddrPort, set func(*proxy)) *proxy {
	t.Helper()
	p := &proxy{t: t, loop: l, backend: backend, ends: make(chan End, 4096)}
	if set != nil {
		set(p)
	}
	p.ln = listen(t, l, anyPort, p)
	return p
}

func (p *proxy) Accept(_ *Listener, fd int, from netip.AddrPort) {
	var c *conn
	if n := len(p.free); n > 0 {
		c, p.free = p.free[n-1], p.free[:n-1]
	} else {
		c = &conn{p: p}
	}
	p.live.Add(1)
	if err := c.a.Open(p.loop, fd, from, nil); err != nil {
		p.t.Errorf("open: %v", err)
		return
	}
	if p.server == nil {
		c.dial()
		return
	}
	if err := c.a.AcceptTLS(p.server, c); err != nil {
		c.over(End{Err: err})
	}
}

func (c *conn) dial() {
	if err := c.b.Dial(c.p.loop, c.p.backend, c); err != nil {
		c.over(End{By: SideB, Err: err})
	}
}

func (c *conn) HandshakeDone(s *Conn, err error) {
	switch {
	case err != nil:
		c.over(End{Err: err})
	case s == &c.a:
		c.dial()
	default:
		c.join()
	}
}

func (c *conn) Ready(*Conn) {}

func (c *conn) Connected(_ *Conn, err error) {
	if err != nil {
		c.over(End{By: SideB, Err: err})
		return
	}
	if c.p.client == nil {
		c.join()
		return
	}
	if err := c.b.StartTLS(func(under net.Conn) *tls.Conn { return tls.Client(under, c.p.client) }, c); err != nil {
		c.over(End{Err: err})
	}
}

func (c *conn) join() {
	c.relay.Start(&c.a, &c.b, c.p.idle, c)
	if c.p.started != nil && c.relay.Running() {
		c.p.started <- c
	}
}

func (c *conn) Relayed(_ *Relay, end End) { c.over(end) }

func (c *conn) over(end End) {
	c.a.Close()
	c.b.Close()
	c.moved[0], c.moved[1] = c.relay.Moved()
	c.p.live.Add(-1)
	select {
	case c.p.ends <- end:
	default: // benchmarks do not read ends
	}
	c.p.free = append(c.p.free, c)
}

func (p *proxy) dial() *net.TCPConn { return dialTCP(p.t, p.ln.Addr()) }

// held returns how many bytes a relay holds in user space and in pipes.
func (c *conn) held() (user, pipes int) {
	user = c.a.Buffered() + c.b.Buffered() + len(c.a.in) + len(c.b.in)
	for _, h := range []*half{&c.relay.ab, &c.relay.ba} {
		if h.pipe != nil {
			pipes += h.pipe.held
		}
	}
	return user, pipes
}

// transfer sends want from one side and checks that the other receives it.
func transfer(t testing.TB, what string, from io.Writer, to io.Reader, want []byte) {
	t.Helper()
	sent := make(chan error, 1)
	go func() {
		_, err := from.Write(want)
		sent <- err
	}()
	got := make([]byte, len(want))
	n, err := io.ReadFull(to, got)
	if err != nil {
		t.Fatalf("%s: read %d of %d bytes: %v", what, n, len(want), err)
	}
	if err := await(t, sent, what); err != nil {
		t.Fatalf("%s: write: %v", what, err)
	}
	expectBytes(t, what, got, want)
}

// joined returns a relay with an ordinary socket at each end.
func joined(t testing.TB, l *Loop, set func(*proxy)) (p *proxy, client, backend *net.TCPConn, c *conn) {
	t.Helper()
	arrived := make(chan *net.TCPConn, 1)
	release := make(chan struct{})
	addr := server(t, func(c *net.TCPConn) { arrived <- c; <-release })
	t.Cleanup(func() { close(release) })
	p = startProxy(t, l, addr, func(p *proxy) {
		p.started = make(chan *conn, 1)
		if set != nil {
			set(p)
		}
	})
	client = p.dial()
	backend = await(t, arrived, "the backend's connection")
	return p, client, backend, await(t, p.started, "the relay")
}

func TestRelayKeepsBytesIntact(t *testing.T) {
	for _, tt := range []struct {
		name  string
		sizes []int
	}{
		{"small", []int{1, 2, 100, 1460, 4096}},
		{"around the read buffer", []int{readBufferSize - 1, readBufferSize, readBufferSize + 1, 3 * readBufferSize, 4*readBufferSize + 1}},
		{"bulk", []int{bulk(64 << 20)}},
		{"bulk and small by turns", []int{bulk(8 << 20), 1, bulk(8 << 20), 100, 1 << 20, 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			p, client, backend, c := joined(t, l, nil)
			var total int64
			for i, n := range tt.sizes {
				transfer(t, "to the backend", client, backend, pattern(n, byte(i)))
				transfer(t, "to the client", backend, client, pattern(n, byte(i+100)))
				total += int64(n)
			}
			on(t, l, func() {
				if ab, ba := c.relay.Moved(); ab != total || ba != total {
					t.Errorf("moved %d and %d, want %d", ab, ba, total)
				}
			})
			_ = client.CloseWrite()
			_, _ = io.Copy(io.Discard, backend)
			_ = backend.CloseWrite()
			if end := await(t, p.ends, "the end"); end.Err != nil || end.By != SideA {
				t.Errorf("ended with %+v", end)
			}
		})
	}
}

// Without descriptors for pipes, bytes are copied.
func TestRelayCopiesWhenThereAreNoPipes(t *testing.T) {
	l := startLoop(t, nil)
	_, client, backend, c := joined(t, l, nil)
	want := pattern(bulk(64<<20), 9)
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	none := unix.Rlimit{Cur: 3, Max: limit.Max}
	on(t, l, func() {
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &none); err != nil {
			t.Error(err)
		}
	})
	defer func() {
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
			t.Error(err)
		}
	}()
	transfer(t, "to the backend", client, backend, want)
	on(t, l, func() {
		if n := len(l.pipes.idle); n != 0 || c.relay.ab.pipe != nil {
			t.Errorf("%d pipes were opened", n)
		}
	})
}

func TestRelaySplicesBulk(t *testing.T) {
	l := startLoop(t, nil)
	_, client, backend, _ := joined(t, l, nil)
	// Splicing starts when the sender is several reads ahead of the loop. The scheduler decides after how many bytes.
	data := pattern(bulk(64<<20), 9)
	weirtest.Eventually(t, time.Minute, func() bool {
		transfer(t, "to the backend", client, backend, data)
		return ask(t, l, func() bool { return len(l.pipes.idle) > 0 })
	}, "bulk is moved through a pipe")
}

func TestBufferedBytesGoFirst(t *testing.T) {
	l := startLoop(t, nil)
	ready, h := readyEvents()
	a, client := accepted(t, l, h)
	b, backend := accepted(t, l, nil)
	_, _ = client.Write([]byte("peeked "))
	if err := fillTo(t, l, a, ready, 7, 100); err != nil && err != ErrAgain {
		t.Fatal(err)
	}
	var r Relay
	on(t, l, func() { r.Start(a, b, 0, relayedFunc(func(*Relay, End) {})) })
	_, _ = client.Write([]byte("later"))
	_ = client.CloseWrite()
	got, err := io.ReadAll(backend)
	if err != nil || string(got) != "peeked later" {
		t.Errorf("the backend got %q, %v", got, err)
	}
	on(t, l, func() { r.Stop(nil, false) })
}

func TestHalfClose(t *testing.T) {
	for _, tt := range []struct {
		name        string
		clientFirst bool
		size        int
	}{
		{"client ends first, small answer", true, 10},
		{"client ends first, large answer", true, 8 << 20},
		{"backend ends first, small request", false, 10},
		{"backend ends first, large request", false, 8 << 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			p, client, backend, _ := joined(t, l, nil)
			first, last, by := client, backend, SideA
			if !tt.clientFirst {
				first, last, by = backend, client, SideB
			}
			_, _ = first.Write([]byte("request"))
			_ = first.CloseWrite()
			if got, err := io.ReadAll(last); err != nil || string(got) != "request" {
				t.Fatalf("the other side got %q, %v", got, err)
			}
			want := pattern(tt.size, 4) // sent only after the EOF has arrived
			transfer(t, "the answer", last, first, want)
			_ = last.CloseWrite()
			if n, err := first.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("after the answer: %d, %v", n, err)
			}
			if end := await(t, p.ends, "the end"); end.Err != nil || end.By != by {
				t.Errorf("ended with %+v", end)
			}
		})
	}
}

// The kernel goes on counting bytes that were sent before a reset, and never gets an acknowledgement for them.
func TestBothReset(t *testing.T) {
	l := startLoop(t, nil)
	p, client, backend, _ := joined(t, l, nil)
	raw, err := backend.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0) })
	var ticker Timer
	polls := 0 // for which the relay has had time; while the machine stands still, it has none
	var tick expiredFunc
	tick = func(*Timer) {
		polls++
		l.Arm(&ticker, flushPoll, tick)
	}
	on(t, l, func() { l.Arm(&ticker, flushPoll, tick) })
	_, _ = client.Write([]byte("the last bytes"))
	_, _ = io.ReadFull(backend, make([]byte, 3))
	if err := l.Call(func() { // so that the loop finds both resets together
		abort(client)
		abort(backend)
	}); err != nil {
		t.Fatal(err)
	}
	end := await(t, p.ends, "the end")
	on(t, l, func() {
		l.Disarm(&ticker)
		if polls > maxFlushPolls/2 {
			t.Errorf("the relay ended after %d polls", polls)
		}
	})
	if end.Err != nil && !end.Both {
		t.Errorf("ended with %+v, want both closed", end)
	}
}

func TestResetIsPassedOn(t *testing.T) {
	for _, tt := range []struct {
		name     string
		byClient bool
		before   func(from, to *net.TCPConn) // called before the reset
	}{
		{"client, after bytes", true, nil},
		{"backend, after bytes", false, nil},
		{"client, after its end", true, func(from, to *net.TCPConn) { _ = from.CloseWrite(); _, _ = io.ReadAll(to) }},
		{"backend, after its end", false, func(from, to *net.TCPConn) { _ = from.CloseWrite(); _, _ = io.ReadAll(to) }},
		{"client, after the backend's end", true, func(from, to *net.TCPConn) { _ = to.CloseWrite(); _, _ = io.ReadAll(from) }},
		{"backend, after the client's end", false, func(from, to *net.TCPConn) { _ = to.CloseWrite(); _, _ = io.ReadAll(from) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			p, client, backend, _ := joined(t, l, nil)
			from, to, by := client, backend, SideA
			if !tt.byClient {
				from, to, by = backend, client, SideB
			}
			if tt.before != nil {
				tt.before(from, to)
				abort(from)
			} else {
				_, _ = from.Write([]byte("sent before"))
				abort(from)
				got, err := io.ReadAll(to)
				if string(got) != "sent before" || !isReset(err) {
					t.Errorf("the other side got %q, %v, want a reset", got, err)
				}
			}
			end := await(t, p.ends, "the end")
			if afterOwnEnd := strings.HasSuffix(tt.name, "its end"); (end.Err == nil) != afterOwnEnd {
				t.Errorf("ended with %+v", end)
			}
			if tt.before == nil && end.By != by {
				t.Errorf("ended by %v, want %v", end.By, by)
			}
			// A side that has read the other's EOF notices the reset with its next write.
			for err := error(nil); err == nil; {
				if _, err = to.Write([]byte("x")); err != nil && !isReset(err) && !errors.Is(err, unix.EPIPE) {
					t.Errorf("write after the reset: %v", err)
				}
			}
		})
	}
}

// A reset directly after the FIN, both in one event, on a connection whose other side sends nothing.
func TestResetDirectlyAfterFIN(t *testing.T) {
	l := startLoop(t, nil)
	p, client, _, _ := joined(t, l, nil)
	on(t, l, func() {
		_ = client.CloseWrite()
		abort(client)
	})
	if end := await(t, p.ends, "the end"); end.By != SideA {
		t.Errorf("ended with %+v", end)
	}
}

// A client that closes after its last request resets the connection when more data arrives. That is no error: database
// clients do so all the time, and the close_notify of a TLS server arrives too late.
func TestDataForAClientThatHasClosed(t *testing.T) {
	l := startLoop(t, nil)
	p, client, backend, _ := joined(t, l, nil)
	_ = client.Close()
	if _, err := backend.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the backend reads %v, want the end", err)
	}
	for err := error(nil); err == nil; {
		_, err = backend.Write([]byte("farewell")) // the first write reaches a closed socket, a later one fails
	}
	if end := await(t, p.ends, "the end"); end.Err != nil || end.By != SideA {
		t.Errorf("ended with %+v, want a normal end by the client", end)
	}
}

// A server that rejects a large request responds and closes with most of the request unread. Its response must arrive.
func TestEarlyResponseThenClose(t *testing.T) {
	for _, tt := range []struct {
		name         string
		answer, size int
	}{
		{"small", 100, 1 << 20},
		{"larger", 30_000, 4 << 20}, // within the window of a new connection, because a reset drops what the kernel has not sent
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			want := pattern(tt.answer, 8)
			addr := server(t, func(c *net.TCPConn) {
				_, _ = io.ReadFull(c, make([]byte, 10))
				_, _ = c.Write(want)
			})
			p := startProxy(t, l, addr, nil)
			client := p.dial()
			var sending sync.WaitGroup
			sending.Go(func() { _, _ = client.Write(make([]byte, tt.size)) }) // fails half way
			got, _ := io.ReadAll(client)
			expectBytes(t, "the answer", got, want)
			sending.Wait()
			if end := await(t, p.ends, "the end"); end.By != SideB {
				t.Errorf("ended with %+v", end)
			}
		})
	}
}

// A backend sends more than the client's window accepts, then resets. The client gets everything that had arrived, then the
// reset.
func TestResetComesAfterWhatIsSent(t *testing.T) {
	l := startLoop(t, nil)
	p, client, backend, c := joined(t, l, nil)
	want := pattern(300_000, 11)
	if _, err := backend.Write(want); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, time.Minute, func() bool {
		return ask(t, l, func() bool { _, back := c.relay.Moved(); return back == int64(len(want)) })
	}, "all bytes are with our kernel or the client's")
	abort(backend)
	got, err := io.ReadAll(client)
	if !isReset(err) {
		t.Errorf("the client's reading ended with %v, want a reset", err)
	}
	expectBytes(t, "what came before the reset", got, want)
	if end := await(t, p.ends, "the end"); end.By != SideB || end.Err == nil {
		t.Errorf("ended with %+v", end)
	}
}

// The same when a write fails first: the response is still unread in the socket's buffer.
func TestEarlyResponseWhenWritingFails(t *testing.T) {
	l := startLoop(t, nil)
	p, client, backend, c := joined(t, l, nil)
	on(t, l, func() {
		_, _ = client.Write([]byte("request"))
		_, _ = backend.Write([]byte("answer"))
		abort(backend)
		c.b.fail(unix.EPIPE) // as a write before the event would
		c.b.readable = false
		c.a.readable = true
		c.relay.Ready(&c.a)
	})
	if got, err := io.ReadAll(client); string(got) != "answer" || !isReset(err) {
		t.Errorf("the client got %q, %v", got, err)
	}
	if end := await(t, p.ends, "the end"); end.By != SideB || end.Err == nil {
		t.Errorf("ended with %+v", end)
	}
}

func TestStoppedReaderStopsTheSender(t *testing.T) {
	for _, tt := range []struct {
		name     string
		byClient bool
	}{{"backend does not read", true}, {"client does not read", false}} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			_, client, backend, c := joined(t, l, nil)
			from, to := client, backend
			if !tt.byClient {
				from, to = backend, client
			}
			sent := writeUntilBlocked(t, l, from, c)
			on(t, l, func() {
				if user, pipes := c.held(); user > largeBuffer || pipes > pipeSize {
					t.Errorf("%d bytes are held in user space and %d in pipes", user, pipes)
				}
			})
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(to, got); err != nil {
				t.Fatal(err)
			}
			expectBytes(t, "read after all", got, sent)
			transfer(t, "and on", from, to, pattern(1<<20, 7))
			on(t, l, func() {
				if user, pipes := c.held(); user != 0 || pipes != 0 || c.a.out != nil || c.b.out != nil {
					t.Errorf("%d bytes are held in user space and %d in pipes with nothing under way", user, pipes)
				}
			})
		})
	}
}

// writeUntilBlocked writes until the sender's socket is full and the relay holds bytes that it cannot pass on. It returns
// what was written.
func writeUntilBlocked(t testing.TB, l *Loop, from *net.TCPConn, c *conn) (sent []byte) {
	t.Helper()
	raw, err := from.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	look := func() (moved int64, held bool) {
		on(t, l, func() {
			user, pipes := c.held()
			moved, held = c.relay.ab.moved+c.relay.ba.moved, user+pipes > 0
		})
		return moved, held
	}
	deadline := time.Now().Add(testTimeout)
	for still := 0; still < 20; {
		n := 0
		p := pattern(256<<10, byte(len(sent)>>18))
		if err := raw.Write(func(fd uintptr) bool { n, err = unix.Write(int(fd), p); return true }); err != nil {
			t.Fatal(err)
		}
		if err != nil && err != unix.EAGAIN {
			t.Fatal(err)
		}
		sent = append(sent, p[:max(n, 0)]...)
		if len(sent) > 256<<20 || time.Now().After(deadline) {
			t.Fatalf("the sender is not stopped after %d bytes", len(sent))
		}
		before, _ := look()
		if after, held := look(); n <= 0 && held && after == before {
			still++
		} else {
			still = 0
		}
	}
	return sent
}

func TestIdleRelaysHoldNoBuffers(t *testing.T) {
	l := startLoop(t, nil)
	addr := server(t, echo)
	p := startProxy(t, l, addr, func(p *proxy) { p.started = make(chan *conn, 200) })
	const n = 200
	var clients []*net.TCPConn
	before := descriptors(t)
	for i := range n {
		c := p.dial()
		clients = append(clients, c)
		transfer(t, "echo", c, c, pattern(1+i*500, byte(i)))
	}
	on(t, l, func() {
		for range n {
			c := <-p.started
			user, pipes := c.held()
			if user != 0 || pipes != 0 || c.a.in != nil || c.a.out != nil || c.b.in != nil || c.b.out != nil || c.relay.ab.pipe != nil || c.relay.ba.pipe != nil {
				t.Fatalf("an idle relay holds %d bytes, %d in pipes", user, pipes)
			}
		}
		if open, want := descriptors(t), before+4*n+2*len(l.pipes.idle); open != want {
			t.Errorf("%d descriptors are open, want %d", open, want)
		}
	})
	for _, c := range clients {
		_ = c.Close()
	}
	for range n {
		if end := await(t, p.ends, "an end"); end.Err != nil {
			t.Errorf("ended with %+v", end)
		}
	}
}

func TestIdleTimeout(t *testing.T) {
	l := startLoop(t, nil)
	const idle = time.Hour
	p, client, backend, _ := joined(t, l, func(p *proxy) { p.idle = idle })
	for range 2 { // each byte restarts the timeout
		transfer(t, "to the backend", client, backend, []byte("x"))
		_ = l.AdvanceTimers(idle * 9 / 10)
	}
	if len(p.ends) > 0 {
		t.Error("ended before the timeout")
	}
	_ = l.AdvanceTimers(idle / 2)
	end := await(t, p.ends, "the idle timeout")
	if !errors.Is(end.Err, ErrIdle) || end.By != Neither {
		t.Errorf("ended with %+v", end)
	}
	for name, c := range map[string]*net.TCPConn{"client": client, "backend": backend} {
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the %s got %v", name, err)
		}
	}
}

// The same with a simulated clock: there is activity until the last checks. Keepalive is enabled after the first check,
// whatever the timeout.
func TestIdleTimeoutCountsChecks(t *testing.T) {
	for _, tt := range []struct {
		idle   time.Duration
		checks int // checks without activity until the relay ends; 0 = it continues
	}{
		{time.Minute, idleChecks}, {10 * time.Minute, 10}, {90*time.Minute + time.Second, 91}, {0, 0},
	} {
		t.Run(tt.idle.String(), func(t *testing.T) {
			l := startLoop(t, nil)
			_, client, backend, c := joined(t, l, func(p *proxy) { p.idle = tt.idle })
			for range 3 {
				transfer(t, "to the backend", client, backend, []byte("x"))
				on(t, l, func() { c.relay.Expired(&c.b.Timer) })
			}
			on(t, l, func() {
				for side, s := range map[string]*Conn{"accepted": &c.a, "dialled": &c.b} {
					for _, o := range keepalive {
						if v, err := unix.GetsockoptInt(int(s.fd), o.level, o.option); err != nil || v != o.value {
							t.Errorf("option %d/%d of the %s side is %d (%v) after the first check, want %d", o.level, o.option, side, v, err, o.value)
						}
					}
				}
				ended := 0
				for check := 1; check <= 200 && ended == 0; check++ {
					c.relay.Expired(&c.b.Timer)
					if !c.relay.Running() {
						ended = check
					}
				}
				if ended != tt.checks {
					t.Errorf("ended after %d checks without a byte, want %d", ended, tt.checks)
				}
			})
		})
	}
}

func TestStop(t *testing.T) {
	cause := errors.New("backend removed")
	for _, tt := range []struct {
		name  string
		cause error
		reset bool
		want  error
	}{
		{"close", nil, false, ErrStopped},
		{"reset with a cause", cause, true, cause},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			p, client, backend, c := joined(t, l, func(p *proxy) { p.idle = time.Hour })
			on(t, l, func() {
				c.relay.Stop(tt.cause, tt.reset)
				c.relay.Stop(tt.cause, tt.reset)
				if c.relay.Running() || c.b.Timer.Armed() || c.a.IsOpen() || c.b.IsOpen() {
					t.Error("something goes on after Stop")
				}
			})
			if end := await(t, p.ends, "the end"); !errors.Is(end.Err, tt.want) || end.By != Neither {
				t.Errorf("ended with %+v", end)
			}
			for name, c := range map[string]*net.TCPConn{"client": client, "backend": backend} {
				if _, err := c.Read(make([]byte, 1)); isReset(err) != tt.reset {
					t.Errorf("the %s got %v", name, err)
				}
			}
			if len(p.ends) != 0 {
				t.Error("the handler was called twice")
			}
		})
	}
}

// One of the connections was closed by other code: the relay ends with the next byte.
func TestRelayOfAClosedConnectionEnds(t *testing.T) {
	l := startLoop(t, nil)
	p, client, _, c := joined(t, l, nil)
	on(t, l, c.b.Close)
	_, _ = client.Write([]byte("x"))
	if end := await(t, p.ends, "the end"); !errors.Is(end.Err, ErrClosed) {
		t.Errorf("ended with %+v", end)
	}
}

// Three connections send as fast as they can. A fourth on the same loop still gets its responses.
func TestBulkDoesNotStarveSmallRequests(t *testing.T) {
	l := startLoop(t, nil)
	sink := server(t, func(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c) })
	busy := startProxy(t, l, sink, nil)
	pong := startProxy(t, l, server(t, echo), nil)
	var stop atomic.Bool
	var senders sync.WaitGroup
	chunk := make([]byte, 1<<20)
	const bulks = 3
	moving := make(chan struct{}, bulks)
	for range bulks {
		c := busy.dial()
		senders.Go(func() {
			for first := true; first || !stop.Load(); first = false {
				if _, err := c.Write(chunk); err != nil {
					t.Errorf("bulk: %v", err)
					return
				}
				if first {
					moving <- struct{}{}
				}
			}
			_ = c.Close()
		})
	}
	for range bulks {
		await(t, moving, "bulk")
	}
	c := pong.dial()
	msg := make([]byte, 64)
	start := time.Now()
	const rounds = 20 // with one processor and the race detector, each round waits long for the other goroutines
	for range rounds {
		if _, err := c.Write(msg); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(c, msg); err != nil {
			t.Fatal(err)
		}
	}
	took := time.Since(start)
	stop.Store(true)
	senders.Wait()
	t.Logf("%d round trips beside bulk: %v each", rounds, took/rounds)
}

func TestDescriptorsAreClosed(t *testing.T) {
	l := startLoop(t, nil)
	p := startProxy(t, l, server(t, echo), nil)
	before := descriptors(t)
	const n, workers = 400, 8
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			for i := range n / workers {
				c, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(p.ln.Addr()))
				if err != nil {
					t.Errorf("dial: %v", err)
					return
				}
				_ = c.SetDeadline(time.Now().Add(testTimeout))
				_, _ = c.Write([]byte("hello"))
				switch (i + w) % 3 {
				case 0:
					_ = c.CloseWrite()
					if got, err := io.ReadAll(c); string(got) != "hello" {
						t.Errorf("echo: %q, %v", got, err)
					}
				case 1:
					_ = c.SetLinger(0)
				}
				_ = c.Close()
			}
		})
	}
	running.Wait()
	for range n {
		await(t, p.ends, "an end")
	}
	on(t, l, func() {
		if live := p.live.Load(); live != 0 {
			t.Errorf("%d connections live on", live)
		}
	})
	waitDescriptors(t, before+2*ask(t, l, func() int { return len(l.pipes.idle) }))
}

func TestNoAllocationPerRoundTrip(t *testing.T) {
	l := startLoop(t, nil)
	p := startProxy(t, l, server(t, echo), nil)
	c := p.dial()
	msg := make([]byte, 64)
	round := func() {
		if _, err := c.Write(msg); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(c, msg); err != nil {
			t.Fatal(err)
		}
	}
	round()
	if n := weirtest.AllocsPerRun(500, round); n >= 1 {
		t.Errorf("%v allocations per relayed round trip", n)
	}
}

func TestNoAllocationPerConnection(t *testing.T) {
	l, far := startLoop(t, nil), startLoop(t, nil)
	p := startProxy(t, l, listen(t, far, anyPort, &answerer{}).Addr(), nil)
	c := &caller{loop: far, to: p.ln.Addr(), done: make(chan error, 1)}
	run := func(connections int) {
		if err := far.Post(func() { c.left = connections; c.begin() }); err != nil {
			t.Fatal(err)
		}
		if err := await(t, c.done, "the connections"); err != nil {
			t.Fatal(err)
		}
	}
	run(50) // fills the pools
	const connections = 500
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run(connections)
	runtime.ReadMemStats(&after)
	if n := float64(after.Mallocs-before.Mallocs) / connections; n >= 0.5 {
		t.Errorf("%v allocations per connection", n)
	}
}

// relayRun is one random exchange: what each side does and what the other must receive.
type relayRun struct {
	t        *rapid.T
	conns    [2]*net.TCPConn // client, backend
	sent     [2][]byte       // written by each side, in order
	seen     [2]int          // how much of it the other side has read
	finished [2]bool
}

func (r *relayRun) write(side, n int) {
	p := pattern(n, byte(len(r.sent[side])))
	done := make(chan error, 1)
	go func() {
		_, err := r.conns[side].Write(p)
		done <- err
	}()
	r.sent[side] = append(r.sent[side], p...)
	r.read(1-side, len(r.sent[side])-r.seen[side]-min(n, 100<<10)) // leaves no more unread than kernel buffers surely hold
	if err := <-done; err != nil {
		r.t.Fatalf("side %d: write: %v", side, err)
	}
}

func (r *relayRun) read(side, n int) {
	if n <= 0 {
		return
	}
	from := 1 - side
	got := make([]byte, n)
	if _, err := io.ReadFull(r.conns[side], got); err != nil {
		r.t.Fatalf("side %d: read: %v", side, err)
	}
	if string(got) != string(r.sent[from][r.seen[from]:r.seen[from]+n]) {
		r.t.Fatalf("side %d read other bytes than side %d wrote", side, from)
	}
	r.seen[from] += n
}

func (r *relayRun) pending(side int) int { return len(r.sent[1-side]) - r.seen[1-side] }

// TestRelayConversations checks random sequences of writes, reads and half-closes, followed by a close or a reset.
func TestRelayConversations(t *testing.T) {
	l := startLoop(t, nil)
	arrived := make(chan *net.TCPConn, 1)
	released := make(chan struct{}) // unbuffered, or the next round's handler could take the release
	addr := server(t, func(c *net.TCPConn) { arrived <- c; <-released })
	p := startProxy(t, l, addr, func(p *proxy) { p.started = make(chan *conn, 1) })
	rapid.Check(t, func(rt *rapid.T) {
		client, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(p.ln.Addr()))
		if err != nil {
			rt.Fatal(err)
		}
		_ = client.SetDeadline(time.Now().Add(testTimeout))
		r := &relayRun{t: rt, conns: [2]*net.TCPConn{client, <-arrived}}
		<-p.started // before that, a reset would be a failed dial
		defer func() {
			_ = client.Close()
			_ = r.conns[1].Close()
			released <- struct{}{}
		}()
		for range rapid.IntRange(0, 12).Draw(rt, "steps") {
			side := rapid.IntRange(0, 1).Draw(rt, "side")
			switch rapid.SampledFrom([]string{"write", "write", "bulk", "read", "read", "finish"}).Draw(rt, "step") {
			case "write":
				if !r.finished[side] {
					r.write(side, rapid.IntRange(1, 100_000).Draw(rt, "bytes"))
				}
			case "bulk":
				if !r.finished[side] {
					r.write(side, rapid.IntRange(1, 3<<20).Draw(rt, "bytes"))
				}
			case "read":
				if n := r.pending(side); n > 0 {
					r.read(side, rapid.IntRange(1, n).Draw(rt, "bytes"))
				}
			case "finish":
				r.finished[side] = true
				_ = r.conns[side].CloseWrite()
			}
		}
		r.end(p, rapid.SampledFrom([]string{"close", "client resets", "backend resets"}).Draw(rt, "end"))
	})
}

func (r *relayRun) end(p *proxy, how string) {
	t := r.t
	for side := range r.conns {
		r.read(side, r.pending(side))
	}
	resetter := map[string]int{"client resets": 0, "backend resets": 1}
	if side, ok := resetter[how]; ok && !(r.finished[0] && r.finished[1]) {
		abort(r.conns[side])
		if !r.finished[side] {
			if _, err := r.conns[1-side].Read(make([]byte, 1)); !isReset(err) {
				t.Fatalf("side %d got %v, want a reset", 1-side, err)
			}
		}
		// After its own FIN, a side that has closed replies to further data with a reset.
		if end := <-p.ends; end.Err == nil && !r.finished[side] {
			t.Fatalf("reset, ended with %+v", end)
		}
		return
	}
	for _, c := range r.conns {
		_ = c.CloseWrite()
	}
	for side, c := range r.conns {
		if n, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("side %d: %d, %v at the end", side, n, err)
		}
	}
	if end := <-p.ends; end.Err != nil {
		t.Fatalf("ended with %+v", end)
	}
}

func BenchmarkRelayRoundTrip(b *testing.B) {
	l := startLoop(b, nil)
	p := startProxy(b, l, server(b, echo), nil)
	c := p.dial()
	_ = c.SetDeadline(time.Time{})
	msg := make([]byte, 64)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := c.Write(msg); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(c, msg); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRelayConnection measures a whole connection: accept, dial, one small round trip, close. Client and server are
// pooled connections of a second loop, so that all allocations are those of the package. The client starts the next
// connection itself, because a posted task would count; hence b.N.
func BenchmarkRelayConnection(b *testing.B) {
	l, far := startLoop(b, nil), startLoop(b, nil)
	backend := listen(b, far, anyPort, &answerer{})
	p := startProxy(b, l, backend.Addr(), nil)
	c := &caller{loop: far, to: p.ln.Addr(), left: b.N, done: make(chan error, 1)}
	b.ReportAllocs()
	b.ResetTimer()
	if err := far.Post(c.begin); err != nil {
		b.Fatal(err)
	}
	if err := <-c.done; err != nil {
		b.Fatal(err)
	}
}

// answerer replies to the first bytes of each connection, and closes it after the client has.
type answerer struct{ free []*answer }

type answer struct {
	from *answerer
	s    Conn
	buf  [100]byte
}

func (a *answerer) Accept(ln *Listener, fd int, from netip.AddrPort) {
	var c *answer
	if n := len(a.free); n > 0 {
		c, a.free = a.free[n-1], a.free[:n-1]
	} else {
		c = &answer{from: a}
	}
	_ = c.s.Open(ln.Loop(), fd, from, c)
}

func (c *answer) Ready(s *Conn) {
	for {
		n, err := s.Read(c.buf[:])
		if err == ErrAgain {
			return
		}
		if err != nil {
			s.Close()
			c.from.free = append(c.from.free, c)
			return
		}
		_ = s.Write(c.buf[:n])
	}
}

// caller sends one request per connection, one connection after the other.
type caller struct {
	loop *Loop
	to   netip.AddrPort
	s    Conn
	left int
	done chan error
	msg  [64]byte
	got  int
}

func (c *caller) begin() {
	c.got = 0
	if err := c.s.Dial(c.loop, c.to, c); err != nil {
		c.done <- err
	}
}

func (c *caller) Connected(s *Conn, err error) {
	if err != nil {
		c.done <- err
		return
	}
	s.SetHandler(c)
	_ = s.Write(c.msg[:])
}

func (c *caller) Ready(s *Conn) {
	for {
		n, err := s.Read(c.msg[:])
		c.got += n
		switch {
		case err == nil && c.got == len(c.msg):
			_ = s.CloseWrite()
		case err == nil:
		case err == ErrAgain:
			return
		default:
			s.Close()
			c.left--
			switch {
			case err != io.EOF:
				c.done <- err
			case c.left == 0:
				c.done <- nil
			default:
				c.begin()
			}
			return
		}
	}
}
