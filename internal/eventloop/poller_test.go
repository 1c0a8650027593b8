package eventloop

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/panjf2000/gnet/v2/pkg/netpoll"
	"golang.org/x/sys/unix"
)

func openPoller(t *testing.T) *poller {
	t.Helper()
	p := new(poller)
	if err := p.open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.close)
	return p
}

// addReady registers n descriptors that stay readable.
func addReady(t *testing.T, n int, add func(fd int) error) (fds []int) {
	t.Helper()
	for range n {
		fd, err := unix.Eventfd(1, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeFD(fd) })
		if err := add(fd); err != nil {
			t.Fatal(err)
		}
		fds = append(fds, fd)
	}
	return fds
}

func reported(t *testing.T, poll func() ([]unix.EpollEvent, error)) (fds []int) {
	t.Helper()
	events, err := poll()
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events {
		fds = append(fds, int(e.Fd))
	}
	return fds
}

// gnet does not document what the tests named TestGnet check. The poller relies on it.

func TestGnetPollingCanBeLeftAndEnteredAgain(t *testing.T) {
	p := openPoller(t)
	for _, want := range addReady(t, 3, p.addEntrypoint) {
		var got []int
		err := p.gnet.Polling(func(fd int, _ netpoll.IOEvent, _ netpoll.IOFlags) error {
			got = append(got, fd)
			if len(got) > 1 {
				t.Fatal("Polling continued after errLeavePolling")
			}
			return errLeavePolling
		})
		if !errors.Is(err, errLeavePolling) || !slices.Equal(got, []int{want}) {
			t.Fatalf("Polling reported %v and returned %v, want %d and errLeavePolling", got, err, want)
		}
		readCounter(want)
	}
}

func TestGnetPollingDoesNotAllocate(t *testing.T) {
	for _, entrypoints := range []int{0, 1, gnetEvents + 1} {
		p := openPoller(t)
		addReady(t, 1, func(fd int) error { return p.add(fd, levelRead) })
		addReady(t, entrypoints, p.addEntrypoint)
		for name, poll := range map[string]func() ([]unix.EpollEvent, error){"waitFirst": p.waitFirst, "pollAll": p.pollAll} {
			if n := testing.AllocsPerRun(100, func() { _, _ = poll() }); n != 0 {
				t.Errorf("%s with %d entrypoints: %v allocations", name, entrypoints, n)
			}
		}
	}
}

func TestGnetReportsTheMarkerLast(t *testing.T) {
	p := openPoller(t)
	var want []int
	for range 5 {
		if got := reported(t, p.pollAll); !slices.Equal(got, want) || !p.complete {
			t.Fatalf("pollAll = %v, complete: %t; want all of %v", got, p.complete, want)
		}
		want = append(want, addReady(t, 2, p.addEntrypoint)...)
	}
}

func TestGnetWatchesTheEntrypoints(t *testing.T) {
	b := startBatcher(t)
	tcp := listen(t, b.loop, anyPort, greeter(t, nil))
	udp := openDatagrams(t, b, anyPort, answerAll, nil)
	on(t, b.loop, func() {
		for _, fd := range []int{tcp.socket.fd, udp.socket.fd} {
			if err := b.loop.poller.gnet.Delete(fd); err != nil {
				t.Errorf("gnet did not watch descriptor %d: %v", fd, err)
			}
		}
	})
}

func TestEdgeEventSurvivesADroppedBatch(t *testing.T) {
	p := openPoller(t)
	entrypoint := addReady(t, 1, p.addEntrypoint)
	connection := addReady(t, 1, func(fd int) error { return p.add(fd, edgeRead) })
	if got := reported(t, p.waitFirst); !slices.Equal(got, entrypoint) || p.complete {
		t.Fatalf("waitFirst = %v, complete: %t; want %v and an incomplete batch", got, p.complete, entrypoint)
	}
	p.remove(entrypoint[0])
	if got := reported(t, p.pollAll); !slices.Equal(got, connection) {
		t.Errorf("pollAll = %v, want %v", got, connection)
	}
}

// The first entrypoint never runs out of datagrams, and the loop never runs out of tasks.
func TestBusyDescriptorsDoNotStarveOthers(t *testing.T) {
	b := startBatcher(t)
	flooded := openDatagrams(t, b, anyPort, receivedFunc(func(d *UDPConn, _ []Datagram) {
		d.SendTo([]byte("x"), d.Addr(), netip.Addr{})
	}), nil)
	writeUDP(t, dialUDP(t, flooded.Addr()), []byte("x"))
	var repeat func()
	repeat = func() { _ = b.loop.Post(repeat) } // until the loop is closed
	repeat()

	expectGreeting(t, dialTCP(t, listen(t, b.loop, anyPort, greeter(t, nil)).Addr()))
	got := make(chan kept, 1)
	writeUDP(t, dialUDP(t, openDatagrams(t, b, anyPort, keeper(got), nil).Addr()), []byte("x"))
	await(t, got, "the datagram of another entrypoint")
}

// A flow must not expire while its client's datagram waits for the loop.
func TestEntrypointsBeforeTimers(t *testing.T) {
	b := startBatcher(t)
	order := make(chan string, 2)
	d := openDatagrams(t, b, anyPort, receivedFunc(func(*UDPConn, []Datagram) { order <- "datagram" }), nil)
	client := dialUDP(t, d.Addr())
	var timer Timer
	on(t, b.loop, func() {
		b.loop.Arm(&timer, 0, expiredFunc(func(*Timer) { order <- "timer" }))
		awaitReadable(t, b.loop.timers.fd)
		writeUDP(t, client, []byte("x"))
		awaitReadable(t, int(d.fd))
		b.loop.worked = -testTimeout // as if the loop had stood still while it waited
	})
	if first := await(t, order, "an event"); first != "datagram" {
		t.Errorf("the %s came first", first)
	}
	await(t, order, "the other event")
}
