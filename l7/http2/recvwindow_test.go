package http2

import (
	"bytes"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/l7/head"
)

// testMemory is a Memory with a limit for reservations.
type testMemory struct {
	limit, reserved, charged int
	scarce                   bool
}

func (m *testMemory) Reserve(n int) bool {
	if m.scarce || m.reserved+n > m.limit {
		return false
	}
	m.reserved += n
	return true
}

func (m *testMemory) Unreserve(n int) { m.reserved -= n }
func (m *testMemory) Charge(n int)    { m.charged += n }
func (m *testMemory) Scarce() bool    { return m.scarce }

// transfer simulates one stream between a client Conn and a server Conn, in steps of one millisecond.
type transfer struct {
	t                *testing.T
	sender, receiver *Conn
	out, in          *Stream
	memory           testMemory // of the receiver
	now              time.Time
	forward, back    [][]byte // bytes in flight, by step
	held             int      // bytes that the receiver has not consumed
}

var zeros = make([]byte, 128<<10)

// newTransfer returns an upload or a download, with a round trip in milliseconds.
func newTransfer(t *testing.T, upload bool, rtt int, o Options) *transfer {
	p := &transfer{t: t, now: epoch, memory: testMemory{limit: 1 << 30}, forward: make([][]byte, rtt/2), back: make([][]byte, rtt/2)}
	client, server, request, response := new(Conn), new(Conn), new(Stream), new(Stream)
	clientOptions, serverOptions := o, o
	if upload {
		p.sender, p.receiver, p.out, p.in, serverOptions.Memory = client, server, request, response, &p.memory
	} else {
		p.sender, p.receiver, p.out, p.in, clientOptions.Memory = server, client, response, request, &p.memory
	}
	client.StartClient(clientOptions, epoch)
	server.Start(serverOptions, epoch)
	client.SendRequest(request, parseRequest(t, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"), "http", false)
	p.feed(server, client.Out)
	var h head.Head
	if err := server.Accept(response, &h); err != nil {
		t.Fatal(err)
	}
	h.Reset()
	_ = h.SetStatus(200, "")
	server.Head(response, &h, false)
	client.Out = nil
	p.feed(client, server.Out)
	server.Out = nil
	return p
}

func (p *transfer) feed(c *Conn, b []byte) {
	c.Clock(p.now)
	for len(b) > 0 {
		n, e, err := c.Next(b)
		if err != nil || e.Kind == StreamError {
			p.t.Fatal(err, e.Code)
		}
		b = b[n:]
		p.held += len(e.Data)
	}
}

// run lets the sender send and the receiver consume at most the given bytes per step, and returns the bytes consumed.
func (p *transfer) run(steps, send, consume int) (total int) {
	for range steps {
		p.now = p.now.Add(time.Millisecond)
		p.feed(p.sender, p.back[0])
		p.feed(p.receiver, p.forward[0])
		if n := min(p.held, consume); n > 0 {
			p.receiver.Consumed(p.in, n)
			p.held, total = p.held-n, total+n
		}
		p.sender.Data(p.out, zeros[:send])
		p.forward, p.sender.Out = append(p.forward[1:], p.sender.Out), p.forward[0][:0]
		p.back, p.receiver.Out = append(p.back[1:], p.receiver.Out), p.back[0][:0]
	}
	return total
}

const lineRate = 12_500 // bytes per millisecond: 100 Mbit/s

func TestWindowsFillTheLine(t *testing.T) {
	for _, upload := range []bool{true, false} {
		for _, rtt := range []int{50, 150} {
			p := newTransfer(t, upload, rtt, Options{})
			p.run(rtt*7/2, lineRate, len(zeros))
			if got := p.run(1000, lineRate, len(zeros)); got != 1000*lineRate {
				t.Errorf("upload %v, %d ms: %d bytes in the second after three round trips", upload, rtt, got)
			}
			if bdp := rtt * lineRate; p.memory.reserved > 8*bdp || p.memory.reserved != p.in.ExtraWindow() {
				t.Errorf("upload %v, %d ms: %d bytes are reserved", upload, rtt, p.memory.reserved)
			}
			p.sender.End(p.out, nil)
			p.run(rtt, 0, 0)
			if p.memory.reserved != 0 {
				t.Errorf("%d bytes are reserved after the end", p.memory.reserved)
			}
		}
	}
}

func TestWindowsFollowTheConsumer(t *testing.T) {
	p := newTransfer(t, true, 50, Options{})
	p.run(500, lineRate, 0)
	if p.held != StreamWindow || p.memory.reserved != 0 {
		t.Errorf("without a consumer, %d bytes are held and %d reserved", p.held, p.memory.reserved)
	}
	p.run(500, lineRate, len(zeros))
	p.run(5000, lineRate, 1000)
	if p.held > ReplyWindow {
		t.Errorf("%d bytes are held for a consumer that has become slow", p.held)
	}
}

func TestHeadStart(t *testing.T) {
	p := newTransfer(t, false, 50, Options{})
	p.run(500, lineRate, len(zeros))
	p.sender.End(p.out, nil)
	p.run(50, 0, len(zeros))
	open := func() *Stream {
		s := new(Stream)
		p.receiver.SendRequest(s, getRequest(t), "http", true)
		return s
	}
	streams := []*Stream{open(), open(), open()}
	if first, third := streams[0].ExtraWindow(), streams[2].ExtraWindow(); first < 50*lineRate || third != 0 {
		t.Errorf("the first window has grown by %d bytes, the third by %d", first, third)
	}
	for _, s := range streams {
		p.receiver.Cancel(s, Cancel)
	}
	for range 30 {
		p.receiver.Cancel(open(), Cancel)
	}
	open()
	if p.memory.reserved != 0 {
		t.Errorf("%d bytes are reserved after many small responses", p.memory.reserved)
	}
}

// Long-lived streams with little traffic must not use up the budget.
func TestSlowStreamsReserveNothing(t *testing.T) {
	p := newTransfer(t, false, 50, Options{})
	if got := p.run(150_000, 5, 5); got < startupBytes || p.memory.reserved != 0 {
		t.Errorf("%d bytes are reserved after %d", p.memory.reserved, got)
	}
}

func TestWindowsStayWithinTheirLimits(t *testing.T) {
	p := newTransfer(t, true, 150, Options{MaxWindow: 100_000})
	p.run(1000, lineRate, len(zeros))
	if p.in.ExtraWindow() > 100_000-StreamWindow || p.in.ExtraWindow() == 0 {
		t.Errorf("the window has grown by %d bytes", p.in.ExtraWindow())
	}
	for _, upload := range []bool{true, false} {
		p = newTransfer(t, upload, 150, Options{})
		p.memory.limit = 1 << 20
		p.run(1000, lineRate, len(zeros))
		if p.in.ExtraWindow() != p.memory.reserved || p.memory.reserved < 1<<19 {
			t.Errorf("the window has grown by %d bytes, with %d reserved", p.in.ExtraWindow(), p.memory.reserved)
		}
		p.memory.scarce = true
		p.run(500, lineRate, len(zeros))
		if p.memory.reserved != 0 {
			t.Errorf("%d bytes are reserved while memory is scarce", p.memory.reserved)
		}
		if got := p.run(1500, lineRate, len(zeros)); got == 0 || got > 11*StreamWindow {
			t.Errorf("%d bytes in ten round trips while memory is scarce", got)
		}
		p.memory.scarce = false
		p.run(500, lineRate, len(zeros))
		grown := p.memory.reserved
		p.receiver.Release()
		p.receiver.Reset(p.in, Cancel)
		if grown == 0 || p.memory.reserved != 0 {
			t.Errorf("%d of %d bytes are reserved after the end", p.memory.reserved, grown)
		}
	}
}

func TestStalledStreamsDoNotBlockTheConnection(t *testing.T) {
	p := newPeer(t, Options{}).greet()
	for id := uint32(1); id < 200; id += 2 {
		p.ask(id, false, post...)
		for range 3 {
			_ = p.WriteData(id, false, zeros[:MaxFrame])
		}
		p.run()
		p.events = nil
	}
	if p.err != nil || p.conn.recv < ConnWindow/2 {
		t.Errorf("%v, with a window of %d bytes", p.err, p.conn.recv)
	}
}

// The frames that a large window had in flight when its stream was reset are no flood.
func TestLateFramesOfALargeWindow(t *testing.T) {
	p := newTransfer(t, true, 150, Options{})
	p.run(1000, lineRate, len(zeros))
	p.now = p.now.Add(time.Minute)
	p.receiver.Clock(p.now)
	p.receiver.budget.earlierTransfers = 0
	p.receiver.Reset(p.in, NoError)
	frame := append(appendHeader(nil, 1000, frameData, 0, p.in.ID), zeros[:1000]...)
	p.feed(p.receiver, bytes.Repeat(frame, 3000))
}

func TestIncompleteHeadsAreCharged(t *testing.T) {
	var m testMemory
	p := newPeer(t, Options{Memory: &m}).greet()
	_ = p.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 1, BlockFragment: p.encode(get...)})
	_ = p.WriteContinuation(1, false, zeros[:MaxFrame])
	p.run()
	if m.charged < MaxFrame {
		t.Errorf("%d bytes are charged", m.charged)
	}
	p.conn.Release()
	if m.charged != 0 {
		t.Errorf("%d bytes are charged after the end", m.charged)
	}
}
