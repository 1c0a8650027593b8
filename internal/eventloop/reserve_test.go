package eventloop

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// reserveAll reserves every descriptor that a new socket could get.
func reserveAll(t *testing.T) {
	ReserveDescriptors(1)
	t.Cleanup(func() { ReserveDescriptors(0) })
}

func TestTrafficStaysOutOfTheReserve(t *testing.T) {
	l := startLoop(t, nil)
	var accepted atomic.Int64
	ln := listen(t, l, anyPort, acceptFunc(func(_ *Listener, fd int, _ netip.AddrPort) {
		accepted.Add(1)
		_ = unix.Close(fd)
	}))
	reserveAll(t)
	on(t, l, func() {
		if _, err := l.socket(unix.AF_INET); !errors.Is(err, unix.EMFILE) {
			t.Errorf("a connection to a server: %v", err)
		}
		if err := new(UDPConn).dial(&Batcher{loop: l}, ln.Addr(), Origin{}, nil, nil); !errors.Is(err, unix.EMFILE) {
			t.Errorf("a flow: %v", err)
		}
		if new(pipePool).get() != nil {
			t.Error("a pipe was opened")
		}
	})
	conn, err := net.Dial("tcp", ln.Addr().String()) // like a health check, it may use the reserve
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	weirtest.Eventually(t, time.Minute, func() bool { return ln.Pauses() > 0 }, "the listener pauses")
	if accepted.Load() != 0 {
		t.Error("a client was accepted")
	}
}

func TestReclaimerMakesRoomBelowTheReserve(t *testing.T) {
	l := startLoop(t, nil)
	reserveAll(t)
	on(t, l, func() {
		l.SetFDReclaimer(func() bool {
			ReserveDescriptors(0)
			return true
		})
		fd, err := l.socket(unix.AF_INET)
		if err == nil {
			_, err = unix.Getsockname(fd)
			_ = unix.Close(fd)
		}
		if err != nil {
			t.Error(err)
		}
	})
}
