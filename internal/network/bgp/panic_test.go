package bgp

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// bug is a log output that panics at the first line with a text, and a reader that always panics.
type bug struct {
	text string
	hit  atomic.Bool
}

func newBug(t *testing.T, text string) (*bug, *slog.Logger) {
	panics.SetLog(slog.New(slog.DiscardHandler))
	t.Cleanup(func() { panics.SetLog(nil) })
	b := &bug{text: text}
	return b, slog.New(slog.NewTextHandler(b, nil))
}

func (b *bug) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(b.text)) && !b.hit.Swap(true) {
		panic("a bug")
	}
	return len(line), nil
}

func (*bug) Read([]byte) (int, error) { panic("a bug") }

func TestPanicResetsTheSession(t *testing.T) {
	router, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer router.Close()
	router.SetDeadline(time.Now().Add(time.Minute))
	accept := func() net.Conn {
		conn, err := router.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(time.Minute))
		hello := appendMessage(nil, typeOpen, open{as: 64500, id: loopback(1)}.body(afiIPv4))
		conn.Write(append(hello, appendMessage(nil, typeKeepalive, nil)...))
		return conn
	}
	b, log := newBug(t, "BGP: session with")
	peer := Peer{Addr: netip.MustParseAddrPort(router.Addr().String()), AS: 64500}
	s := NewSpeaker(Options{AS: 64512, Log: log, Peers: []Peer{peer}})
	defer s.Close()
	s.Announce(map[netip.Addr]Preference{netip.MustParseAddr("192.0.2.10"): Normal})
	if _, err := io.Copy(io.Discard, accept()); err != nil || !b.hit.Load() {
		t.Fatalf("no panic has closed the first connection: %v", err)
	}
	accept()
	weirtest.Eventually(t, time.Minute, func() bool { return s.States()[0].Routes == 1 }, "the route is announced")
}

func TestPanicOfTheReaderEndsTheConnection(t *testing.T) {
	b, log := newBug(t, "never logged")
	conn, router := net.Pipe()
	defer router.Close()
	c := (&session{speaker: new(Speaker), log: log, bfd: new(bfdPeer)}).newConnection(conn)
	c.reader = newReader(b)
	if err := c.serve(t.Context()); !errors.Is(err, panics.Err) {
		t.Errorf("the connection ends with %v", err)
	}
}

func TestBFDContinuesAfterAPanic(t *testing.T) {
	b, log := newBug(t, "BFD: the session is up")
	node := NewSpeaker(Options{Log: log, Peers: []Peer{{
		Addr: netip.AddrPortFrom(loopback(22), 1), Local: loopback(21),
		BFD: BFD{Interval: 20 * time.Millisecond, Multiplier: 255},
	}}})
	defer node.Close()
	bfdOnly(t, loopback(22), loopback(21), SingleHop)
	weirtest.Eventually(t, time.Minute, func() bool { return b.hit.Load() && node.States()[0].BFD.Up }, "BFD is up")
}
