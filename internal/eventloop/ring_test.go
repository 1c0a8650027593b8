package eventloop

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// eachRingMode runs a test on a loop that uses io_uring if the host permits it, on one that does not, and on one whose
// ring has begun to refuse submissions.
func eachRingMode(t *testing.T, test func(*testing.T, *Loop)) {
	for _, mode := range []string{"probed", "off", "refusing"} {
		t.Run(mode, func(t *testing.T) {
			t.Setenv("WEIR_IO_URING", mode)
			l := startLoop(t, nil)
			if mode == "off" && l.ring != nil {
				t.Fatal("the loop has a ring")
			}
			if mode == "refusing" && l.ring != nil {
				on(t, l, func() { closeFD(l.ring.fd); l.ring.fd = -1 })
			}
			test(t, l)
		})
	}
}

func acceptedMany(t *testing.T, l *Loop, n int) (conns []*Conn, peers []*net.TCPConn) {
	for range n {
		s, peer := accepted(t, l, nil)
		conns, peers = append(conns, s), append(peers, peer)
	}
	return conns, peers
}

func expectStream(t *testing.T, peer io.Reader, want []byte) {
	t.Helper()
	got, err := io.ReadAll(peer)
	if err != nil {
		t.Fatal(err)
	}
	expectBytes(t, "stream", got, want)
}

// awaitSocket blocks the loop until the socket has one of the events, which the loop does not see meanwhile.
func awaitSocket(s *Conn, events int16) {
	for {
		if _, err := unix.Poll([]unix.PollFd{{Fd: s.fd, Events: events}}, int(testTimeout.Milliseconds())); err != unix.EINTR {
			return
		}
	}
}

func TestBatchedWritesToFullSockets(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		conns, peers := acceptedMany(t, l, ringEntries+minBatch)
		sent := make([][]byte, len(conns))
		on(t, l, func() {
			for _, s := range conns {
				shrinkSocket(int(s.fd))
			}
			for round := 0; slices.ContainsFunc(conns, (*Conn).HasRoom); round++ {
				for i, s := range conns {
					p := pattern(1500+37*i, byte(round+i))
					sent[i] = append(sent[i], p...)
					_ = s.Write(p)
				}
				l.flushWrites()
			}
			for _, s := range conns {
				_ = s.CloseWrite()
			}
		})
		for i, peer := range peers {
			expectStream(t, peer, sent[i])
		}
	})
}

func TestBatchedWriteComesFirst(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		src, feeder := accepted(t, l, nil)
		_, _ = feeder.Write([]byte("splice"))
		large := strings.Repeat("x", smallBuffer+1)
		for want, next := range map[string]func(*Conn){
			"":      (*Conn).Close,
			"small": func(s *Conn) { _ = s.Write([]byte("small")) },
			large:   func(s *Conn) { _ = s.Write([]byte(large)) },
			"last":  func(s *Conn) { _ = s.WriteLast([]byte("last")) },
			"cork":  func(s *Conn) { s.Cork([]byte("cork")); s.Uncork() },
			"splice": func(s *Conn) {
				awaitSocket(src, unix.POLLIN)
				src.readable = true
				_, _ = (&Copier{src: src, dst: s, largeReads: bulkReads}).Move(spliceSmall)
			},
		} {
			s, peer := accepted(t, l, nil)
			on(t, l, func() {
				_ = s.Write([]byte("first"))
				next(s)
				_ = s.CloseWrite()
			})
			expectStream(t, peer, []byte("first"+want))
		}
	})
}

// A caller closes once Buffered or, at an EOF, HasRoom says that everything is sent. Neither may overlook a queued write.
func TestBatchedWriteIsNotOverlooked(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		for _, allSent := range []func(*Conn) bool{
			func(s *Conn) bool { return s.Buffered() == 0 },
			func(s *Conn) bool { s.eof = true; return s.HasRoom() },
		} {
			s, peer := accepted(t, l, nil)
			var promised int64
			on(t, l, func() {
				shrinkSocket(int(s.fd))
				for p := pattern(smallBuffer, 0); s.Write(p) == nil && allSent(s); {
					promised += smallBuffer
				}
				s.Close()
			})
			if n, err := io.Copy(io.Discard, peer); n < promised || err != nil {
				t.Errorf("%d of %d bytes arrived: %v", n, promised, err)
			}
		}
	})
}

func TestBatchedWriteFails(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		conns, peers := acceptedMany(t, l, minBatch+1)
		failed := make(chan error, 1)
		on(t, l, func() {
			abort(peers[0])
			awaitSocket(conns[0], unix.POLLERR)
			conns[0].SetHandler(readyFunc(func(s *Conn) { failed <- s.Failed(); s.Close() }))
			for _, s := range conns {
				_ = s.Write([]byte("data"))
			}
		})
		if err := await(t, failed, "the error"); !isReset(err) {
			t.Errorf("error %v, want a reset", err)
		}
		for i := 1; i < len(conns); i++ {
			on(t, l, conns[i].Close)
			expectStream(t, peers[i], []byte("data"))
		}
	})
}
