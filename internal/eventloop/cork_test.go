package eventloop

import (
	"errors"
	"io"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestCork(t *testing.T) {
	l := startLoop(t, nil)
	s, peer := accepted(t, l, nil)
	for _, tt := range []struct {
		name     string
		next     func() error
		segments uint32
		want     string
	}{
		{"with what is written next", func() error { return s.Write([]byte("body")) }, 1, "head body"},
		{"pushed", func() error { s.Uncork(); return s.Write([]byte("body")) }, 2, "head body"},
		{"pushed twice", func() error { s.Uncork(); s.Uncork(); return nil }, 1, "head "},
		{"with the end", s.CloseWrite, 1, "head "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := segmentsIn(t, peer)
			on(t, l, func() {
				s.Cork([]byte("head "))
				if !s.HasRoom() {
					t.Error("there is no room after Cork")
				}
				if err := tt.next(); err != nil || s.Buffered() != 0 || (!s.writeClosed && !s.HasRoom()) {
					t.Errorf("%v, %d bytes are still here", err, s.Buffered())
				}
			})
			got := make([]byte, len(tt.want))
			if n, err := io.ReadFull(peer, got); err != nil || string(got) != tt.want {
				t.Fatalf("got %q, %v", got[:n], err)
			}
			if n := segmentsIn(t, peer) - before; n != tt.segments {
				t.Errorf("%d segments, want %d", n, tt.segments)
			}
		})
	}
	if n, err := peer.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after the end: %d bytes, %v", n, err)
	}
}

// segmentsIn returns how many segments with data a socket has received.
func segmentsIn(t *testing.T, c *net.TCPConn) uint32 { return tcpInfoOf(t, c).Data_segs_in }

func tcpInfoOf(t *testing.T, c *net.TCPConn) (info *unix.TCPInfo) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// Bytes given to Cork reach the backend whatever the client has done by then.
func TestRelayWithCorkedBytes(t *testing.T) {
	large := string(pattern(3*readBufferSize, 1))
	for _, tt := range []struct {
		name   string
		said   string
		then   func(*net.TCPConn)
		resets bool
	}{
		{"silent", "", nil, false},
		{"has spoken", "hello", nil, false},
		{"has said much", large, nil, false},
		{"has ended", "", func(c *net.TCPConn) { _ = c.CloseWrite() }, false},
		{"has spoken and ended", "hello", func(c *net.TCPConn) { _ = c.CloseWrite() }, false},
		{"has left", "", abort, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := startLoop(t, nil)
			ready, h := readyEvents()
			a, client := accepted(t, l, h)
			b, backend := accepted(t, l, nil)
			if _, err := client.Write([]byte(tt.said)); err != nil {
				t.Fatal(err)
			}
			if tt.then != nil {
				tt.then(client)
			}
			if tt.said != "" || tt.then != nil {
				await(t, ready, "what the client has done")
			}
			over := make(chan End, 1)
			var r Relay
			on(t, l, func() {
				b.Cork([]byte("head "))
				r.Start(a, b, 0, relayedFunc(func(_ *Relay, end End) { over <- end }))
			})
			want := "head " + tt.said
			got := make([]byte, len(want))
			if n, err := io.ReadFull(backend, got); err != nil || string(got) != want {
				t.Fatalf("the backend got %d of %d bytes: %.20q, %v", n, len(want), got, err)
			}
			on(t, l, func() {
				if ab, _ := r.Moved(); ab != int64(len(tt.said)) {
					t.Errorf("%d bytes counted of the client's %d", ab, len(tt.said))
				}
			})
			switch {
			case tt.resets:
				if _, err := backend.Read(got); !errors.Is(err, unix.ECONNRESET) {
					t.Errorf("the backend learns of the client's reset: %v", err)
				}
			case tt.then != nil:
				if _, err := backend.Read(got); err != io.EOF {
					t.Errorf("the backend learns of the client's end: %v", err)
				}
			}
			_ = backend.CloseWrite()
			if tt.then == nil {
				_ = client.CloseWrite()
			}
			await(t, over, "the end")
		})
	}
}

// The bytes of WriteLast and the FIN are one segment, and arrive even if what the peer has sent was not read.
func TestWriteLast(t *testing.T) {
	for _, unread := range []bool{false, true} {
		l := startLoop(t, nil)
		ready, h := readyEvents()
		s, peer := accepted(t, l, h)
		if unread {
			if _, err := peer.Write([]byte("unread")); err != nil {
				t.Fatal(err)
			}
			await(t, ready, "the peer's bytes")
			weirtest.Eventually(t, testTimeout, func() bool { return tcpInfoOf(t, peer).Unacked == 0 }, "the acknowledgement")
		}
		before := tcpInfoOf(t, peer).Segs_in
		on(t, l, func() {
			if err := s.WriteLast([]byte("last")); err != nil {
				t.Error(err)
			}
			s.Close()
		})
		got := make([]byte, 4)
		if _, err := io.ReadFull(peer, got); err != nil || string(got) != "last" {
			t.Fatalf("unread bytes %v: got %q, %v", unread, got, err)
		}
		if n := tcpInfoOf(t, peer).Segs_in - before; !unread && n != 1 {
			t.Errorf("%d segments, want 1", n)
		}
	}
}

// What a server says last and its FIN reach the client in one segment, whether the client has closed before or not.
func TestRelaySendsTheEndWithTheLastBytes(t *testing.T) {
	for _, clientEndsFirst := range []bool{false, true} {
		l := startLoop(t, nil)
		ready, h := readyEvents()
		a, client := accepted(t, l, h)
		b, backend := accepted(t, l, h)
		if clientEndsFirst {
			_ = client.CloseWrite()
			await(t, ready, "the client's end")
			weirtest.Eventually(t, testTimeout, func() bool { return tcpInfoOf(t, client).Unacked == 0 }, "the acknowledgement")
		}
		// The loop does nothing until both are here.
		on(t, l, func() {
			_, _ = backend.Write([]byte("answer"))
			_ = backend.CloseWrite()
		})
		weirtest.Eventually(t, testTimeout, func() bool { return ask(t, l, func() bool { return b.hangup }) }, "the backend's end")
		before := tcpInfoOf(t, client).Segs_in
		var r Relay
		on(t, l, func() { r.Start(a, b, 0, relayedFunc(func(*Relay, End) {})) })
		if got, err := io.ReadAll(client); err != nil || string(got) != "answer" {
			t.Fatalf("the client got %q, %v", got, err)
		}
		if n := tcpInfoOf(t, client).Segs_in - before; n != 1 {
			t.Errorf("client ends first %v: %d segments, want 1", clientEndsFirst, n)
		}
	}
}
