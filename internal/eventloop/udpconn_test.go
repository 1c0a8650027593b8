package eventloop

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

type receivedFunc func(*UDPConn, []Datagram)

func (f receivedFunc) Received(d *UDPConn, batch []Datagram) { f(d, batch) }

type lostFunc func(d *UDPConn, to netip.AddrPort, n int, err error)

func (f lostFunc) Lost(d *UDPConn, to netip.AddrPort, n int, err error) { f(d, to, n, err) }

// startBatcher returns a batcher on a loop of its own.
func startBatcher(t testing.TB) *Batcher {
	t.Helper()
	return newTestBatcher(t, slotCount, receiveBatch, slotSize)
}

func newTestBatcher(t testing.TB, slots, most, room int) (b *Batcher) {
	t.Helper()
	l := startLoop(t, nil)
	var err error
	on(t, l, func() { b, err = newBatcher(l, slots, most, room) })
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// openDatagrams opens a bound socket on the batcher's loop.
func openDatagrams(t testing.TB, b *Batcher, at netip.AddrPort, r Receiver, losses SendErrorHandler) *UDPConn {
	t.Helper()
	socket, err := OpenUDPSocket(at, false)
	if err != nil {
		t.Fatal(err)
	}
	d := new(UDPConn)
	on(t, b.loop, func() { err = d.Open(b, socket, r, losses) })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// dialDatagrams connects a socket on the batcher's loop.
func dialDatagrams(t testing.TB, b *Batcher, to netip.AddrPort, r Receiver, losses SendErrorHandler) *UDPConn {
	t.Helper()
	d := new(UDPConn)
	var err error
	on(t, b.loop, func() { err = d.Dial(b, to, Origin{}, r, losses) })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// dialUDP connects an ordinary socket.
func dialUDP(t testing.TB, to netip.AddrPort) *net.UDPConn {
	t.Helper()
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testTimeout))
	return c
}

func writeUDP(t testing.TB, c *net.UDPConn, p []byte) {
	t.Helper()
	if _, err := c.Write(p); err != nil {
		t.Fatal(err)
	}
}

// writeGSO makes the kernel split p into datagrams.
func writeGSO(t testing.TB, c *net.UDPConn, p []byte, segment int) {
	t.Helper()
	control := make([]byte, controlBufferSize)
	if _, _, err := c.WriteMsgUDP(p, control[:putSegment(control, segment)], nil); err != nil {
		t.Fatalf("send a train: %v", err)
	}
}

// listenUDP binds an ordinary socket.
func listenUDP(t testing.TB) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(anyPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testTimeout))
	return c
}

func addrOf(c *net.UDPConn) netip.AddrPort { return c.LocalAddr().(*net.UDPAddr).AddrPort() }

func expectUDP(t testing.TB, c *net.UDPConn, want []byte) {
	t.Helper()
	got := make([]byte, slotSize)
	n, err := c.Read(got)
	if err != nil {
		t.Fatalf("read: %v", err)
	}
	expectBytes(t, "datagram", got[:n], want)
}

func (d *UDPConn) dialOn(h *weirtest.Host, b *Batcher, to netip.AddrPort, r Receiver, losses SendErrorHandler) (err error) {
	var fd int
	h.Do(func() {
		if fd, err = datagramSocket(to.Addr()); err == nil {
			err = b.connect(fd, to, Origin{})
		}
	})
	if err != nil {
		return err
	}
	d.begin(b, fd, r, losses)
	return d.watch()
}

// answerAll sends every datagram back to its sender.
var answerAll = receivedFunc(func(d *UDPConn, batch []Datagram) {
	for i := range batch {
		d.SendTo(batch[i].Bytes, batch[i].From, batch[i].Local)
	}
})

// kept is a copy of a received datagram.
type kept struct {
	Datagram
	batch int // size of its batch
}

// keeper returns a receiver that sends copies of its datagrams to a channel.
func keeper(into chan<- kept) receivedFunc {
	return func(_ *UDPConn, batch []Datagram) {
		for _, one := range batch {
			one.Bytes = bytes.Clone(one.Bytes)
			into <- kept{one, len(batch)}
		}
	}
}

type told struct {
	to  netip.AddrPort
	n   int
	err error
}

func lossRecorder(into chan<- told) lostFunc {
	return func(_ *UDPConn, to netip.AddrPort, n int, err error) { into <- told{to, n, err} }
}

func TestDatagramsOfAllSizesAreAnswered(t *testing.T) {
	b := startBatcher(t)
	for _, at := range []string{"127.0.0.1:0", "0.0.0.0:0", "[::1]:0", "[::]:0"} {
		d := openDatagrams(t, b, netip.MustParseAddrPort(at), answerAll, nil)
		clients := []string{"127.0.0.1", "::1"}
		if ip := netip.MustParseAddrPort(at).Addr(); !ip.Is6() {
			clients = clients[:1]
		} else if !ip.IsUnspecified() {
			clients = clients[1:]
		}
		for _, client := range clients {
			c := dialUDP(t, netip.AddrPortFrom(netip.MustParseAddr(client), d.Addr().Port()))
			for _, size := range []int{1, 0, 64, 1472, 1473, 9000, 65507} {
				sent := pattern(size, byte(size))
				writeUDP(t, c, sent)
				expectUDP(t, c, sent)
			}
		}
	}
}

func TestDatagramDestination(t *testing.T) {
	b := startBatcher(t)
	for _, tt := range []struct{ name, at, call, local string }{
		{"IPv4, any", "0.0.0.0:0", "127.0.0.9", "127.0.0.9"},
		{"IPv4, one", "127.0.0.1:0", "127.0.0.1", "127.0.0.1"},
		{"IPv6, any", "[::]:0", "::1", "::1"},
		{"IPv6, one", "[::1]:0", "::1", "::1"},
		{"IPv4 on an IPv6 socket", "[::]:0", "127.0.0.9", "127.0.0.9"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := make(chan kept, 1)
			d := openDatagrams(t, b, netip.MustParseAddrPort(tt.at), keeper(got), nil)
			c := dialUDP(t, netip.AddrPortFrom(netip.MustParseAddr(tt.call), d.Addr().Port()))
			writeUDP(t, c, []byte("hello"))
			one := await(t, got, "the datagram")
			if one.From != c.LocalAddr().(*net.UDPAddr).AddrPort() || one.Local != netip.MustParseAddr(tt.local) || one.Truncated {
				t.Errorf("got %+v from %s", one, c.LocalAddr())
			}
		})
	}
}

func TestDialledDatagrams(t *testing.T) {
	b := startBatcher(t)
	server := weirtest.EchoUDP(t)
	got := make(chan kept, 10)
	d := dialDatagrams(t, b, netip.MustParseAddrPort(server.Addr), keeper(got), nil)
	for _, size := range []int{5, 0, 65507} {
		sent := pattern(size, 1)
		on(t, b.loop, func() {
			d.Send(sent)
			clear(sent) // Send has copied it
		})
		one := await(t, got, "the answer")
		expectBytes(t, "answer", one.Bytes, pattern(size, 1))
		if one.From.IsValid() || one.Local.IsValid() {
			t.Errorf("got %+v", one)
		}
	}
	if at := ask(t, b.loop, d.Addr); at.Addr() != netip.MustParseAddr("127.0.0.1") || at.Port() == 0 {
		t.Errorf("bound to %s", at)
	}
	on(t, b.loop, d.Close)
	if at := ask(t, b.loop, d.Addr); at.IsValid() || d.IsOpen() {
		t.Errorf("after Close: %s", at)
	}
}

// GrowBuffers gives a dialled socket buffers as large as those of a bound one.
func TestGrowBuffers(t *testing.T) {
	b := startBatcher(t)
	bound := openDatagrams(t, b, netip.MustParseAddrPort("127.0.0.1:0"), answerAll, nil)
	d := dialDatagrams(t, b, bound.Addr(), answerAll, nil)
	room := func(d *UDPConn) (in, out int) {
		in, _ = unix.GetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_RCVBUF)
		out, _ = unix.GetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_SNDBUF)
		return in, out
	}
	wantIn, wantOut := room(bound)
	if in, out := room(d); in >= wantIn || out >= wantOut {
		t.Fatalf("a dialled socket has %d and %d bytes before, a bound one %d and %d", in, out, wantIn, wantOut)
	}
	on(t, b.loop, d.GrowBuffers)
	if in, out := room(d); in != wantIn || out != wantOut {
		t.Errorf("it has %d and %d bytes, want %d and %d", in, out, wantIn, wantOut)
	}
}

func TestDatagramsToNobodyAreRefused(t *testing.T) {
	b := startBatcher(t)
	losses := make(chan told, 10)
	nobody := netip.MustParseAddrPort(weirtest.RefusedUDP(t))
	d := dialDatagrams(t, b, nobody, answerAll, lossRecorder(losses))
	on(t, b.loop, func() { d.Send([]byte("anybody?")) })
	if l := await(t, losses, "the refusal"); l.err != unix.ECONNREFUSED || l.n != 0 || l.to.IsValid() {
		t.Errorf("told %+v", l)
	}
	// ECONNREFUSED from an earlier datagram, returned when sending, does not drop the current one.
	on(t, b.loop, func() { d.Send([]byte("one")); b.flush(); d.Send([]byte("two")); b.flush() })
	for range 2 {
		if l := await(t, losses, "the refusal of each"); l.err != unix.ECONNREFUSED || l.n != 0 {
			t.Errorf("told %+v", l)
		}
	}
	if n := ask(t, b.loop, d.Unsent); n != 0 {
		t.Errorf("%d datagrams count as unsent", n)
	}
}

func TestLossesAreReported(t *testing.T) {
	b := startBatcher(t)
	losses := make(chan told, 10)
	four := openDatagrams(t, b, anyPort, answerAll, lossRecorder(losses))
	peer := netip.MustParseAddrPort("127.0.0.1:9")
	for _, tt := range []struct {
		name string
		p    []byte
		to   netip.AddrPort
		n    int
		err  error
	}{
		{"too large for UDP", make([]byte, 65508), peer, 1, unix.EMSGSIZE},
		{"too large for the queue", make([]byte, copyBufferSize+1), peer, 1, unix.EMSGSIZE},
		{"no port", []byte("x"), netip.MustParseAddrPort("127.0.0.1:0"), 1, unix.EINVAL},
		{"another family", []byte("x"), netip.MustParseAddrPort("[::1]:9"), 1, unix.EAFNOSUPPORT},
		{"a broadcast address", []byte("x"), netip.MustParseAddrPort("255.255.255.255:9"), 1, unix.EACCES},
	} {
		t.Run(tt.name, func(t *testing.T) {
			on(t, b.loop, func() { four.SendTo(tt.p, tt.to, netip.Addr{}) })
			if l := await(t, losses, "the loss"); l != (told{tt.to, tt.n, tt.err}) {
				t.Errorf("told %+v", l)
			}
		})
	}
	if n := ask(t, b.loop, four.Unsent); n != 5 {
		t.Errorf("%d datagrams count as unsent", n)
	}
}

// Datagrams queued after a failed one are sent. Consecutive errors of one peer are reported together.
func TestLossInTheMiddle(t *testing.T) {
	b := startBatcher(t)
	losses := make(chan told, 10)
	d := openDatagrams(t, b, anyPort, answerAll, lossRecorder(losses))
	got := make(chan kept, 10)
	good := openDatagrams(t, b, anyPort, keeper(got), nil).Addr()
	bad := netip.MustParseAddrPort("127.0.0.1:0")
	on(t, b.loop, func() {
		d.SendTo([]byte("a"), good, netip.Addr{})
		d.SendTo([]byte("b"), bad, netip.Addr{})
		d.SendTo([]byte("cc"), bad, netip.Addr{})
		d.SendTo([]byte("d"), good, netip.Addr{})
	})
	for _, want := range []string{"a", "d"} {
		if one := await(t, got, "what was good"); string(one.Bytes) != want {
			t.Errorf("got %q, want %q", one.Bytes, want)
		}
	}
	if l := await(t, losses, "the losses"); l != (told{bad, 2, unix.EINVAL}) {
		t.Errorf("told %+v", l)
	}
}

func TestGSOAndGRO(t *testing.T) {
	b := startBatcher(t)
	for _, tt := range []struct {
		name          string
		size, segment int
	}{
		{"equal", 6400, 100},
		{"the last is shorter", 6350, 100},
		{"one byte each", 64, 1},
		{"as large as it gets", 65000, 1300},
		{"two", 60000, 30000},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := openDatagrams(t, b, netip.MustParseAddrPort("0.0.0.0:0"), answerAll, nil)
			c := dialUDP(t, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), d.Addr().Port()))
			_ = c.SetReadBuffer(1 << 20)
			train := pattern(tt.size, 9)
			writeGSO(t, c, train, tt.segment)
			for part := range slices.Chunk(train, tt.segment) {
				expectUDP(t, c, part)
			}
		})
	}
}

// Datagrams that are contiguous in memory are sent as one message. A receiver without UDP_GRO gets them singly.
func TestGSOBatchIsOneMessage(t *testing.T) {
	b := startBatcher(t)
	got := make(chan kept, 300)
	sink := openDatagrams(t, b, anyPort, keeper(got), nil)
	d := dialDatagrams(t, b, sink.Addr(), answerAll, nil)
	on(t, b.loop, func() {
		for i := range 50 {
			d.Send(pattern(200, byte(i)))
		}
		d.Send(pattern(10, 99))
		d.Send(pattern(200, 100))
	})
	for i := range 52 {
		size, seed := 200, byte(i)
		switch i {
		case 50:
			size, seed = 10, 99
		case 51:
			seed = 100
		}
		one := await(t, got, "a datagram")
		expectBytes(t, "datagram", one.Bytes, pattern(size, seed))
		if one.batch != 52 {
			t.Fatalf("came in a batch of %d", one.batch)
		}
	}
}

func TestTruncatedDatagrams(t *testing.T) {
	b := newTestBatcher(t, 4, 4, 100)
	got := make(chan kept, 3)
	d := openDatagrams(t, b, anyPort, keeper(got), nil)
	c := dialUDP(t, d.Addr())
	for _, size := range []int{100, 101, 3} {
		writeUDP(t, c, pattern(size, 5))
		one := await(t, got, "the datagram")
		expectBytes(t, "datagram", one.Bytes, pattern(size, 5)[:min(size, 100)])
		if one.Truncated != (size > 100) {
			t.Errorf("%d bytes: truncated is %v", size, one.Truncated)
		}
	}
	if n := ask(t, b.loop, d.Truncated); n != 1 {
		t.Errorf("%d count as truncated", n)
	}
}

// Under a flood on one socket, the loop serves other events in between, and finally reads every datagram.
func TestFloodDoesNotStarveOthers(t *testing.T) {
	b := startBatcher(t)
	const flood = maxPerSocket + 2*receiveBatch + 5 // fits into a default receive buffer
	var order []string
	done := make(chan struct{})
	noted := func(name string) receivedFunc {
		return func(_ *UDPConn, batch []Datagram) {
			for range batch {
				if order = append(order, name); len(order) == flood+1 {
					close(done)
				}
			}
		}
	}
	loud, still := openDatagrams(t, b, anyPort, noted("loud"), nil), openDatagrams(t, b, anyPort, noted("still"), nil)
	first, second := dialUDP(t, loud.Addr()), dialUDP(t, still.Addr())
	on(t, b.loop, func() {
		for range flood {
			writeUDP(t, first, []byte("x"))
		}
		writeUDP(t, second, []byte("x"))
	})
	await(t, done, "all datagrams")
	at := slices.Index(order, "still")
	if at > maxPerSocket+receiveBatch {
		t.Errorf("the other socket's datagram came behind %d of the flood's", at)
	}
}

// Datagrams queued by a task or a timer are sent before the loop runs anything else, tasks posted earlier included.
func TestSentInTheSameIteration(t *testing.T) {
	b := startBatcher(t)
	server := listenUDP(t)
	d := dialDatagrams(t, b, addrOf(server), answerAll, nil)
	var timer Timer
	for _, tt := range []struct {
		name  string
		start func(f func())
	}{
		{"from a task", func(f func()) { f() }},
		{"from a timer", func(f func()) { b.loop.Arm(&timer, 1, expiredFunc(func(*Timer) { f() })) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			waiting := make(chan int, 2)
			on(t, b.loop, func() {
				tt.start(func() {
					if err := b.loop.Post(func() { waiting <- len(b.out.queue) }); err != nil {
						t.Error(err)
					}
					d.Send([]byte(tt.name))
					waiting <- len(b.out.queue)
				})
			})
			if n := await(t, waiting, "what is queued"); n != 1 {
				t.Errorf("%d are queued in the turn", n)
			}
			if n := await(t, waiting, "what is queued later"); n != 0 {
				t.Errorf("%d are queued after the turn", n)
			}
			expectUDP(t, server, []byte(tt.name))
		})
	}
}

// Of two sockets that are readable at once, one closes both: what was queued is sent, and what was received is dropped.
func TestClosedWithinItsIteration(t *testing.T) {
	b := startBatcher(t)
	server := listenUDP(t)
	calls := 0
	var sockets [2]*UDPConn
	closeAll := receivedFunc(func(*UDPConn, []Datagram) {
		calls++
		if b.loop.eventCount < len(sockets) {
			t.Errorf("%d events came together", b.loop.eventCount)
		}
		for _, d := range sockets {
			d.SendTo([]byte("bye"), addrOf(server), netip.Addr{})
			d.Close()
		}
	})
	for i := range sockets {
		sockets[i] = openDatagrams(t, b, anyPort, closeAll, nil)
	}
	on(t, b.loop, func() {
		for _, d := range sockets {
			writeUDP(t, dialUDP(t, d.Addr()), []byte("x"))
		}
		b.loop.worked = fairShare // the next iteration serves all sockets
	})
	for range sockets {
		expectUDP(t, server, []byte("bye"))
	}
	on(t, b.loop, func() {})
	if n := ask(t, b.loop, func() int { return calls }); n != 1 {
		t.Errorf("Received was called %d times", n)
	}
}

// fillSockets opens sockets and sends datagrams to each of them while the loop is blocked.
func fillSockets(t testing.TB, b *Batcher, sockets, each int, r Receiver) {
	t.Helper()
	source := listenUDP(t)
	var at []netip.AddrPort
	for i := range sockets { // each with an address of its own: with a shared one the kernel may select the same port twice
		ip := netip.AddrFrom4([4]byte{127, 1, byte(i >> 8), byte(i)})
		at = append(at, openDatagrams(t, b, netip.AddrPortFrom(ip, 0), r, nil).Addr())
	}
	on(t, b.loop, func() {
		for _, addr := range at {
			for range each {
				if _, err := source.WriteToUDPAddrPort([]byte("x"), addr); err != nil {
					t.Error(err)
				}
			}
		}
	})
}

// More sockets than one epoll_wait returns are all served, and all that they send to one destination arrives.
func TestMoreSocketsThanEvents(t *testing.T) {
	b, far := startBatcher(t), startBatcher(t)
	const sockets = pollEvents + 44
	got := make(chan kept, sockets)
	sink := openDatagrams(t, far, anyPort, keeper(got), nil)
	out := dialDatagrams(t, b, sink.Addr(), answerAll, nil)
	seen, full := map[*UDPConn]int{}, 0
	fillSockets(t, b, sockets, 1, receivedFunc(func(d *UDPConn, batch []Datagram) {
		seen[d] += len(batch)
		full = max(full, b.loop.eventCount)
		for i := range batch {
			out.Send(batch[i].Bytes)
		}
	}))
	for range sockets {
		await(t, got, "what was passed on")
	}
	on(t, b.loop, func() {
		if len(seen) != sockets || full != gnetEvents {
			t.Errorf("%d of %d sockets have received, up to %d in a turn", len(seen), sockets, full)
		}
		for _, n := range seen {
			if n != 1 {
				t.Errorf("a socket received %d times", n)
			}
		}
	})
}

// However many sockets are flooded, a loop iteration ends after maxPerIteration datagrams. Each socket continues later, and
// finally every datagram is read.
func TestFloodOfManySocketsDoesNotStarveTasks(t *testing.T) {
	b := startBatcher(t)
	const sockets, each = pollEvents + 10, maxPerSocket / 2 // fits into a default receive buffer
	total, before, most := 0, 0, 0
	done := make(chan struct{})
	var turn func()
	turn = func() {
		most, before = max(most, total-before), total
		if total == sockets*each {
			close(done)
		} else if err := b.loop.Post(turn); err != nil {
			t.Error(err)
		}
	}
	fillSockets(t, b, sockets, each, receivedFunc(func(_ *UDPConn, batch []Datagram) {
		if total == 0 {
			if err := b.loop.Post(turn); err != nil {
				t.Error(err)
			}
		}
		total += len(batch)
	}))
	await(t, done, "all datagrams")
	if limit := maxPerIteration + pollEvents*receiveBatch; most > limit {
		t.Errorf("%d datagrams came between two tasks, more than %d", most, limit)
	}
}

func TestOverflowOfTheKernelIsCounted(t *testing.T) {
	b := startBatcher(t)
	received := 0
	d := openDatagrams(t, b, anyPort, receivedFunc(func(_ *UDPConn, batch []Datagram) { received += len(batch) }), nil)
	c := dialUDP(t, d.Addr())
	const sent = 200
	on(t, b.loop, func() {
		if err := unix.SetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 1); err != nil {
			t.Error(err)
		}
		for range sent {
			writeUDP(t, c, pattern(500, 1))
		}
	})
	weirtest.Eventually(t, testTimeout, func() bool { return ask(t, b.loop, func() bool { return received > 0 }) }, "datagrams")
	writeUDP(t, c, []byte("and now?")) // updates the count
	weirtest.Eventually(t, testTimeout, func() bool {
		return ask(t, b.loop, func() bool { return received+int(d.Overflowed()) == sent+1 && d.Overflowed() > 0 })
	}, "each datagram received or counted")
}

func TestCloseInReceived(t *testing.T) {
	b := startBatcher(t)
	calls := 0
	answer := receivedFunc(func(d *UDPConn, batch []Datagram) {
		calls++
		d.SendTo([]byte("bye"), batch[0].From, netip.Addr{})
		d.Close()
		d.Close()
		d.SendTo([]byte("too late"), batch[0].From, netip.Addr{})
	})
	d := openDatagrams(t, b, anyPort, answer, nil)
	c := dialUDP(t, d.Addr())
	on(t, b.loop, func() {
		for range 3*receiveBatch + 1 {
			writeUDP(t, c, []byte("x"))
		}
	})
	expectUDP(t, c, []byte("bye"))
	on(t, b.loop, func() {})
	if calls != 1 {
		t.Errorf("Received was called %d times", calls)
	}
}

// A socket that was closed by a callback of another one and opened again with the same descriptor must not get the earlier
// events and datagrams.
func TestReopenedInACallback(t *testing.T) {
	b := startBatcher(t)
	first, second := dialUDP(t, openDatagrams(t, b, anyPort, answerAll, nil).Addr()), make(chan kept, 10)
	var one, other UDPConn
	sockets := [...]*UDPConn{&one, &other}
	at := make(chan netip.AddrPort, 1)
	swap := receivedFunc(func(d *UDPConn, _ []Datagram) {
		for _, x := range sockets {
			x.Close()
		}
		socket, err := OpenUDPSocket(anyPort, false)
		if err != nil {
			t.Error(err)
			return
		}
		if err := d.Open(b, socket, keeper(second), nil); err != nil {
			t.Error(err)
		}
		at <- d.Addr()
	})
	on(t, b.loop, func() {
		for _, d := range sockets {
			socket, err := OpenUDPSocket(anyPort, false)
			if err != nil {
				t.Error(err)
				return
			}
			if err := d.Open(b, socket, swap, nil); err != nil {
				t.Error(err)
			}
			for range 2 * receiveBatch {
				_, err := dialUDP(t, d.Addr()).Write([]byte("old"))
				if err != nil {
					t.Error(err)
				}
			}
		}
	})
	c := dialUDP(t, await(t, at, "the new socket"))
	writeUDP(t, c, []byte("new"))
	if got := await(t, second, "the new datagram"); string(got.Bytes) != "new" {
		t.Errorf("got %q", got.Bytes)
	}
	writeUDP(t, first, []byte("fine"))
	expectUDP(t, first, []byte("fine"))
}

func TestStaleEventsDoNothing(t *testing.T) {
	b := startBatcher(t)
	d := openDatagrams(t, b, anyPort, receivedFunc(func(*UDPConn, []Datagram) { t.Error("something was received") }), nil)
	on(t, b.loop, func() {
		b.loop.dispatch(int(d.fd), unix.EPOLLIN|unix.EPOLLERR)
		fd := int(d.fd)
		d.Close()
		b.loop.dispatch(fd, unix.EPOLLIN)
	})
}

func TestPanicOfAReceiverDropsItsBatch(t *testing.T) {
	b := startBatcher(t)
	d := openDatagrams(t, b, anyPort, receivedFunc(func(d *UDPConn, batch []Datagram) {
		if string(batch[0].Bytes) == "bad" {
			panic("as told")
		}
		answerAll(d, batch)
	}), nil)
	c := dialUDP(t, d.Addr())
	writeUDP(t, c, []byte("bad"))
	weirtest.Eventually(t, testTimeout, func() bool { return b.loop.Panics() == 1 }, "the panic")
	writeUDP(t, c, []byte("good"))
	expectUDP(t, c, []byte("good"))
}

// A handler that sends whenever an error is reported must not block the loop.
func TestSendingInLost(t *testing.T) {
	b := startBatcher(t)
	times := 0
	nowhere := netip.MustParseAddrPort("127.0.0.1:0")
	many := make(chan struct{})
	again := lostFunc(func(d *UDPConn, to netip.AddrPort, n int, _ error) {
		if times += n; times == 10 {
			close(many)
		}
		d.SendTo([]byte("x"), to, netip.Addr{})
	})
	d := openDatagrams(t, b, anyPort, answerAll, again)
	on(t, b.loop, func() { d.SendTo([]byte("x"), nowhere, netip.Addr{}) })
	await(t, many, "losses")
	on(t, b.loop, d.Close)
	before := ask(t, b.loop, func() int { return times })
	on(t, b.loop, func() {})
	if after := ask(t, b.loop, func() int { return times }); after != before {
		t.Errorf("told %d times after Close", after-before)
	}
}

// If more is queued than the queue holds, it is sent in between, in order.
func TestMoreThanTheQueueHolds(t *testing.T) {
	b, far := startBatcher(t), startBatcher(t)
	const datagrams = outboxSize + 50 // fits into a default receive buffer
	got := make(chan kept, datagrams)
	sink := openDatagrams(t, far, anyPort, keeper(got), nil)
	d := dialDatagrams(t, b, sink.Addr(), answerAll, nil)
	on(t, b.loop, func() {
		for i := range datagrams {
			d.Send(pattern(20+i%3, byte(i)))
		}
	})
	for i := range datagrams {
		expectBytes(t, "datagram", await(t, got, "a datagram").Bytes, pattern(20+i%3, byte(i)))
	}
}

func TestOpenUDPSocketErrors(t *testing.T) {
	taken := dialUDP(t, netip.MustParseAddrPort("127.0.0.1:9"))
	addr := taken.LocalAddr().(*net.UDPAddr).AddrPort()
	before := descriptors(t)
	for _, tt := range []struct {
		name string
		addr netip.AddrPort
		want error
	}{
		{"taken", addr, unix.EADDRINUSE},
		{"not ours", netip.MustParseAddrPort("192.0.2.1:80"), unix.EADDRNOTAVAIL},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := OpenUDPSocket(tt.addr, false); !errors.Is(err, tt.want) {
				t.Errorf("open: %v", err)
			}
			if err := CheckUDPFree(tt.addr, false); !errors.Is(err, tt.want) {
				t.Errorf("vacant: %v", err)
			}
		})
	}
	if after := descriptors(t); after != before {
		t.Errorf("%d descriptors are open, %d before", after, before)
	}
}

func TestCheckUDPFree(t *testing.T) {
	socket, err := OpenUDPSocket(anyPort, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckUDPFree(socket.Addr(), false); !errors.Is(err, unix.EADDRINUSE) {
		t.Errorf("while it is bound: %v", err)
	}
	shared, err := OpenUDPSocket(socket.Addr(), false)
	if err != nil {
		t.Fatalf("share the address: %v", err)
	}
	if err := errors.Join(shared.Close(), socket.Close()); err != nil {
		t.Fatal(err)
	}
	if err := CheckUDPFree(socket.Addr(), false); err != nil {
		t.Errorf("after Close: %v", err)
	}
}

func TestDatagramsOnlyIPv6(t *testing.T) {
	socket, err := OpenUDPSocket(netip.MustParseAddrPort("[::]:0"), true)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	if only, err := unix.GetsockoptInt(socket.FD(), unix.IPPROTO_IPV6, unix.IPV6_V6ONLY); err != nil || only != 1 {
		t.Errorf("IPV6_V6ONLY is %d (%v)", only, err)
	}
}

func TestALoopHasOneBatcher(t *testing.T) {
	l := startLoop(t, nil)
	on(t, l, func() {
		first, err := NewBatcher(l)
		if err != nil {
			t.Error(err)
			return
		}
		if _, err := NewBatcher(l); err == nil {
			t.Error("a second one was made")
		}
		first.Close()
		second, err := NewBatcher(l)
		if err != nil {
			t.Errorf("after Close: %v", err)
		}
		first.Close()
		if l.batcher != second {
			t.Error("closing the first one again ended the second")
		}
	})
}

// Datagrams queued before the loop runs are sent in its first iteration, or when the socket is closed.
func TestSendBeforeTheLoopRuns(t *testing.T) {
	for _, tt := range []struct {
		name string
		runs bool
	}{
		{"it runs", true},
		{"it never runs", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l, err := New(0, nil, quiet())
			if err != nil {
				t.Fatal(err)
			}
			b, err := NewBatcher(l)
			if err != nil {
				t.Fatal(err)
			}
			server := listenUDP(t)
			d := new(UDPConn)
			if err := d.Dial(b, addrOf(server), Origin{}, answerAll, nil); err != nil {
				t.Fatal(err)
			}
			d.Send([]byte("early words"))
			if tt.runs {
				ran := make(chan error, 1)
				go func() { ran <- l.Run() }()
				expectUDP(t, server, []byte("early words"))
				on(t, l, d.Close)
				on(t, l, b.Close)
				defer func() { _ = await(t, ran, "the loop's end") }()
			} else {
				d.Close()
				expectUDP(t, server, []byte("early words"))
				b.Close()
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// Datagrams sent by Lost are sent in the next iteration, unless there is none.
func TestSendInLostOfTheLastIteration(t *testing.T) {
	l, err := New(0, nil, quiet())
	if err != nil {
		t.Fatal(err)
	}
	b, err := NewBatcher(l)
	if err != nil {
		t.Fatal(err)
	}
	socket, err := OpenUDPSocket(anyPort, false)
	if err != nil {
		t.Fatal(err)
	}
	server, nowhere := listenUDP(t), netip.MustParseAddrPort("127.0.0.1:0")
	d := new(UDPConn)
	lost := lostFunc(func(d *UDPConn, _ netip.AddrPort, _ int, _ error) {
		if l.tasks.closing {
			d.SendTo([]byte("late bytes"), addrOf(server), netip.Addr{})
			return
		}
		d.SendTo([]byte("x"), nowhere, netip.Addr{})
	})
	if err := d.Open(b, socket, answerAll, lost); err != nil {
		t.Fatal(err)
	}
	err = l.Post(func() {
		d.SendTo([]byte("x"), nowhere, netip.Addr{})
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Run(); err != nil {
		t.Error(err)
	}
	expectUDP(t, server, []byte("late bytes"))
	d.Close()
}

// A flow may take 1 KiB in addition to its sockets. This is the share of the event loop.
func TestDatagramsAreSmall(t *testing.T) {
	if size := unsafe.Sizeof(UDPConn{}); size > 88 {
		t.Errorf("a socket takes %d bytes", size)
	}
}
