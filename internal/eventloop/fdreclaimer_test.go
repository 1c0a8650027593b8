package eventloop

import (
	"errors"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// outOfDescriptors calls do on the loop without any free descriptor. The reclaimer frees `spare` of them, one per call.
func outOfDescriptors(t *testing.T, l *Loop, spare int, do func()) {
	t.Helper()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	set := func(limit unix.Rlimit) {
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
			t.Error(err)
		}
	}
	given := 0
	on(t, l, func() {
		l.SetFDReclaimer(func() bool {
			if given == spare {
				return false
			}
			if given++; given == spare {
				set(limit)
			}
			return true
		})
		set(unix.Rlimit{Cur: 3, Max: limit.Max})
		do()
		set(limit)
		l.SetFDReclaimer(nil)
	})
	if given != spare {
		t.Errorf("%d of %d were given back", given, spare)
	}
}

// Dialling and accepting use a descriptor that the reclaimer has freed.
func TestFDReclaimer(t *testing.T) {
	for _, spare := range []int{0, 1, 3} {
		l := startLoop(t, nil)
		closes := acceptFunc(func(_ *Listener, fd int, _ netip.AddrPort) { _ = unix.Close(fd) })
		to := listen(t, l, anyPort, closes).Addr()
		connected := make(chan error, 1)
		var s Conn
		outOfDescriptors(t, l, spare, func() {
			err := s.Dial(l, to, connectedFunc(func(_ *Conn, err error) { connected <- err }))
			if (spare > 0) != (err == nil) || (err != nil && !errors.Is(err, unix.EMFILE)) {
				t.Errorf("%d descriptors to spare: dial: %v", spare, err)
			}
		})
		if spare > 0 {
			if err := await(t, connected, "the connection"); err != nil {
				t.Error(err)
			}
		}

		var b *Batcher
		var err error
		_ = l.Call(func() { b, err = NewBatcher(l) }) // fails only when the loop has ended
		if err != nil {
			t.Fatal(err)
		}
		var d UDPConn
		outOfDescriptors(t, l, spare, func() {
			err := d.Dial(b, to, Origin{}, answerAll, nil)
			if (spare > 0) != (err == nil) || (err != nil && !errors.Is(err, unix.EMFILE)) {
				t.Errorf("%d descriptors to spare: dial of UDP: %v", spare, err)
			}
			d.Close()
		})

		came := 0
		ln := listen(t, l, anyPort, acceptFunc(func(ln *Listener, fd int, from netip.AddrPort) { came++; closes(ln, fd, from) }))
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(fd)
		outOfDescriptors(t, l, spare, func() {
			at := &unix.SockaddrInet4{Port: int(ln.Addr().Port()), Addr: ln.Addr().Addr().As4()}
			if err := unix.Connect(fd, at); err != nil { // the connection is now in the accept queue
				t.Error(err)
			}
			if err := ln.acceptUpTo(10); (spare > 0) != (err == nil) || came != min(spare, 1) {
				t.Errorf("%d descriptors to spare: %d accepted, %v", spare, came, err)
			}
		})
	}
}
