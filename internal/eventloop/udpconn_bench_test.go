package eventloop

import (
	"fmt"
	"net/netip"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// forwarder forwards the datagrams of each client over a socket of its own, as a load balancer does.
type forwarder struct {
	front  *UDPConn
	server netip.AddrPort
	flows  map[netip.AddrPort]*forwarded
	dial   func(f *forwarder, d *forwarded) error
	plain  bool // without UDP_GRO and UDP_SEGMENT
}

// forwarded is the flow of one client.
type forwarded struct {
	UDPConn
	owner  *forwarder
	client netip.AddrPort
	local  netip.Addr
}

func (f *forwarder) Received(_ *UDPConn, batch []Datagram) {
	var way *forwarded
	for i := range batch {
		if way == nil || batch[i].From != way.client {
			way = f.way(&batch[i])
		}
		way.Send(batch[i].Bytes)
	}
}

func (f *forwarder) way(first *Datagram) *forwarded {
	way := f.flows[first.From]
	if way != nil {
		return way
	}
	way = &forwarded{owner: f, client: first.From, local: first.Local}
	if err := f.dial(f, way); err != nil {
		panic(err)
	}
	f.flows[first.From] = way
	if f.plain {
		way.withoutTrains()
	}
	return way
}

// begin sets the client-side socket of f, which has received nothing yet. It is called on the loop.
func (f *forwarder) begin(front *UDPConn) {
	f.front = front
	if f.plain {
		f.front.withoutTrains()
	}
}

func (w *forwarded) Received(_ *UDPConn, batch []Datagram) {
	for i := range batch {
		w.owner.front.SendTo(batch[i].Bytes, w.client, w.local)
	}
}

func (d *UDPConn) withoutTrains() {
	d.noGSO = true
	_ = unix.SetsockoptInt(int(d.fd), unix.SOL_UDP, unix.UDP_GRO, 0)
}

// dialFlow dials the server on the host that runs the test.
func dialFlow(f *forwarder, way *forwarded) error {
	return way.Dial(f.front.batcher, f.server, Origin{}, way, nil)
}

// newForwarder returns a forwarder without a client-side socket.
func newForwarder(server netip.AddrPort, plain bool) *forwarder {
	return &forwarder{server: server, flows: map[netip.AddrPort]*forwarded{}, dial: dialFlow, plain: plain}
}

// players are clients that send each reply back as the next request.
type players struct {
	sockets []*UDPConn
	left    int // to be sent
	flying  int // sent and not returned
	done    chan struct{}
}

func (p *players) Received(d *UDPConn, batch []Datagram) {
	for i := range batch {
		p.flying--
		p.send(d, batch[i].Bytes)
	}
	if p.flying == 0 {
		p.done <- struct{}{}
	}
}

func (p *players) send(d *UDPConn, payload []byte) {
	if p.left > 0 {
		p.left--
		p.flying++
		d.Send(payload)
	}
}

// play exchanges datagrams with a server. Each client has `window` datagrams of size bytes in flight.
func (p *players) play(t testing.TB, b *Batcher, datagrams, window, size int) {
	t.Helper()
	payload := make([]byte, size)
	on(t, b.loop, func() {
		p.left = datagrams
		for _, d := range p.sockets {
			for range window {
				p.send(d, payload)
			}
		}
	})
	await(t, p.done, "the datagrams")
}

// threadTime returns the CPU time of the calling thread in nanoseconds.
func threadTime() int64 {
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_THREAD, &usage); err != nil {
		panic(err)
	}
	return usage.Utime.Nano() + usage.Stime.Nano()
}

type benchWork struct {
	name                  string
	clients, window, size int
	plain                 bool // clients and server send and receive datagrams singly
}

// BenchmarkDatagramFlows measures the CPU time of the forwarding loop (loop-ns/op, for a datagram there and one back) with
// several batch sizes, with and without GSO and GRO; ratio is relative to batches of one.
func BenchmarkDatagramFlows(b *testing.B) {
	for _, w := range []benchWork{
		{"32 clients, 8 single at once, 64 bytes", 32, 8, 64, true},
		{"200 clients, 1 at once, 64 bytes", 200, 1, 64, true},
		{"4 clients, trains of 32, 1200 bytes", 4, 32, 1200, false},
	} {
		base := 0.0
		for _, slots := range []int{1, 8, 16, 32, 64} {
			for _, plain := range []bool{true, false} {
				b.Run(fmt.Sprintf("%s/batch %d/trains %v", w.name, slots, !plain), func(b *testing.B) {
					near := newTestBatcher(b, 2*slots, slots, slotSize)
					cost := playThrough(b, near, w, plain)
					if slots == 1 && plain {
						base = cost
					}
					if base > 0 { // if batches of one were measured
						b.ReportMetric(cost/base, "ratio")
					}
				})
			}
		}
	}
}

func playThrough(b *testing.B, near *Batcher, w benchWork, plain bool) float64 {
	b.Helper()
	far := startBatcher(b)
	server := openDatagrams(b, far, anyPort, answerAll, nil)
	f := newForwarder(server.Addr(), plain)
	front := openDatagrams(b, near, anyPort, f, nil)
	on(b, near.loop, func() { f.begin(front) })
	p := &players{done: make(chan struct{}, 1)}
	for range w.clients {
		p.sockets = append(p.sockets, dialDatagrams(b, far, front.Addr(), p, nil))
	}
	if w.plain {
		on(b, far.loop, func() {
			for _, d := range append(p.sockets, server) {
				d.withoutTrains()
			}
		})
	}
	return measure(b, near, far, p, w)
}

func measure(b *testing.B, near, far *Batcher, p *players, w benchWork) float64 {
	b.Helper()
	on(b, near.loop, runtime.LockOSThread)               // its CPU time is measured
	p.play(b, far, w.clients*w.window, w.window, w.size) // opens the flows
	b.ReportAllocs()
	b.ResetTimer()
	before := ask(b, near.loop, threadTime)
	const share = 20000 // takes less than testTimeout on a busy machine too
	for left := b.N; left > 0; left -= share {
		p.play(b, far, min(left, share), w.window, w.size)
	}
	cost := float64(ask(b, near.loop, threadTime)-before) / float64(b.N)
	b.ReportMetric(cost, "loop-ns/op")
	return cost
}

// Forwarding a datagram allocates no memory.
func TestNoAllocationPerDatagram(t *testing.T) {
	near, far := startBatcher(t), startBatcher(t)
	server := openDatagrams(t, far, anyPort, answerAll, nil)
	f := newForwarder(server.Addr(), false)
	front := openDatagrams(t, near, netip.MustParseAddrPort("0.0.0.0:0"), f, nil)
	on(t, near.loop, func() { f.begin(front) })
	p := &players{done: make(chan struct{}, 1)}
	p.sockets = append(p.sockets, dialDatagrams(t, far, netip.AddrPortFrom(anyPort.Addr(), front.Addr().Port()), p, nil))
	const datagrams, window = 20000, 32 // on a busy machine, each round trip waits for the scheduler four times
	p.play(t, far, datagrams, window, 64)
	// testing.AllocsPerRun is not used, because it leaves one processor to two loops that occupy it while they wait.
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	p.play(t, far, datagrams, window, 64)
	runtime.ReadMemStats(&after)
	if n := after.Mallocs - before.Mallocs; n > datagrams/100 { // some are the test's own
		t.Errorf("%d allocations for %d datagrams there and back", n, datagrams)
	}
}
