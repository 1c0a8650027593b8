package eventloop

import (
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// splicer is a handler that splices from the first byte.
type splicer struct{ Copier }

func (s *splicer) Ready(*Conn) {
	for {
		s.largeReads = bulkReads
		if _, err := s.Move(spliceChunk); err != nil {
			return
		}
	}
}

func TestSpliceContinuesAfterUrgentByte(t *testing.T) {
	for name, finish := range map[string]func(*net.TCPConn) error{
		"open": func(*net.TCPConn) error { return nil }, "closed": (*net.TCPConn).CloseWrite,
	} {
		t.Run(name, func(t *testing.T) {
			l := startLoop(t, nil)
			src, client := accepted(t, l, nil)
			dst, server := accepted(t, l, nil)
			raw, err := client.SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			on(t, l, func() {
				s := new(splicer)
				s.Open(src, dst)
				src.SetHandler(s)
				_, _ = client.Write([]byte("before"))
				_ = raw.Control(func(fd uintptr) { err = unix.Sendto(int(fd), []byte("!"), unix.MSG_OOB, nil) })
				_, _ = client.Write([]byte("behind"))
				_ = finish(client)
			})
			if err != nil {
				t.Fatal(err)
			}
			_ = server.SetDeadline(time.Now().Add(time.Minute))
			got := make([]byte, len("beforebehind"))
			if _, err := io.ReadFull(server, got); err != nil || string(got) != "beforebehind" {
				t.Errorf("the server has read %q, %v", got, err)
			}
		})
	}
}
