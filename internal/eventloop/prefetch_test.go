package eventloop

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// sendTogether makes data arrive on all connections within one loop iteration, and waits until the loop has seen it.
func sendTogether(t *testing.T, l *Loop, conns []*Conn, peers []*net.TCPConn, data func(i int) []byte) {
	seen := make(chan struct{}, len(conns))
	on(t, l, func() {
		for i, s := range conns {
			s.SetHandler(readyFunc(func(s *Conn) { s.SetHandler(nil); seen <- struct{}{} }))
			_, _ = peers[i].Write(data(i))
			awaitSocket(s, unix.POLLIN)
		}
	})
	for range conns {
		await(t, seen, "an event")
	}
}

// Bytes that a handler leaves unread stay in order and visible, also with more connections than slots.
func TestPrefetchedBytesWait(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		conns, peers := acceptedMany(t, l, prefetchSlots+minBatch)
		first := func(i int) []byte {
			return pattern([]int{1, prefetchSize - 1, prefetchSize, prefetchSize + 1}[i%4], byte(i))
		}
		sendTogether(t, l, conns, peers, first)
		on(t, l, func() {
			if l.ring != nil && l.ring.fd >= 0 && len(l.reads.free) >= minBatch {
				t.Errorf("%d slots are unused", len(l.reads.free))
			}
			for i, s := range conns {
				if s.CheckIdle() || s.UnreadBytes() != len(first(i)) {
					t.Errorf("connection %d: idle %v, %d unread bytes", i, s.CheckIdle(), s.UnreadBytes())
				}
			}
		})
		sendTogether(t, l, conns, peers, func(int) []byte { return []byte("later") })
		on(t, l, conns[0].Close)
		for i := 1; i < len(conns); i++ {
			got := ask(t, l, func() (got []byte) {
				for p := make([]byte, []int{100, prefetchSize, readBufferSize}[i%3]); ; {
					n, err := conns[i].Read(p)
					got = append(got, p[:n]...)
					if err != nil {
						return got
					}
				}
			})
			expectBytes(t, "stream", got, append(first(i), "later"...))
		}
		if free := ask(t, l, func() int { return len(l.reads.free) }); l.ring != nil && free != prefetchSlots {
			t.Errorf("%d of %d slots are free", free, prefetchSlots)
		}
	})
}

// A reset must not turn into an EOF, whether the batch or the read after a slot gets the error.
func TestPrefetchKeepsResets(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		for _, want := range []string{"", "data"} {
			conns, peers := acceptedMany(t, l, minBatch)
			if want != "" {
				sendTogether(t, l, conns, peers, func(int) []byte { return []byte(want) })
			}
			r := newReader(0)
			on(t, l, func() {
				var events []unix.EpollEvent
				for _, s := range conns {
					events = append(events, unix.EpollEvent{Fd: s.fd, Events: unix.EPOLLIN})
				}
				abort(peers[0])
				awaitSocket(conns[0], unix.POLLERR)
				l.prefetch(events)
				conns[0].SetHandler(r)
			})
			if err := await(t, r.done, "the reset"); !isReset(err) || r.got.String() != want {
				t.Errorf("read %q and %v, want %q and a reset", r.got.String(), err, want)
			}
		}
	})
}

// Relays that switch between batched, plain and spliced transfers keep every byte in order.
func TestRelaysWithMixedSizes(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		conns, peers := acceptedMany(t, l, 32)
		var running sync.WaitGroup
		for i := 0; i < len(conns); i += 2 {
			on(t, l, func() { new(Relay).Start(conns[i], conns[i+1], 0, relayedFunc(func(*Relay, End) {})) })
			running.Go(func() { echo(peers[i+1]) })
			running.Go(func() {
				defer peers[i].Close()
				for round := range 21 {
					want := pattern([]int{1, 700, 400_000, 64, prefetchSize, 9, 20_000}[(round+i)%7], byte(round+i))
					running.Go(func() { _, _ = peers[i].Write(want) })
					got := make([]byte, len(want))
					if _, err := io.ReadFull(peers[i], got); err != nil || !bytes.Equal(got, want) {
						t.Errorf("connection %d, round %d: wrong echo, error %v", i, round, err)
						return
					}
				}
			})
		}
		running.Wait()
	})
}
