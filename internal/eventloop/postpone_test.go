package eventloop

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
)

type bufferingReader struct{ *reader }

func (bufferingReader) BuffersInput() bool { return true }

func fillBudget(l *Loop, percent int) { l.Memory().Adjust(100<<30, int64(percent)<<30) }

func TestPostponedInputIsDelivered(t *testing.T) {
	for name, release := range map[string]func(l *Loop, closePeer func() error){
		"memory is freed": func(l *Loop, _ func() error) { fillBudget(l, memory.CongestedPercent) },
		"the wait ends":   func(l *Loop, _ func() error) { l.Memory().AllowRefusing(true) },
		"the peer closes": func(_ *Loop, closePeer func() error) { _ = closePeer() },
	} {
		t.Run(name, func(t *testing.T) {
			l, sent := startLoop(t, nil), pattern(10_000, 1)
			buffering, streaming := newReader(len(sent)), newReader(len(sent))
			s, peer := accepted(t, l, bufferingReader{buffering})
			_, other := accepted(t, l, streaming)
			fillBudget(l, 89)
			_, _ = peer.Write(sent)
			_, _ = other.Write(sent)
			weirtest.Eventually(t, testTimeout, func() bool { return ask(t, l, s.Postponed) }, "the input is postponed")
			if err := await(t, streaming.done, "input that is not buffered"); err != nil {
				t.Fatal(err)
			}
			if err := l.AdvanceTimers(10 * congestionPause); err != nil || ask(t, l, buffering.got.Len) > 0 {
				t.Fatalf("postponed input was read (error %v)", err)
			}

			release(l, peer.Close)
			if err := await(t, buffering.done, "the postponed input"); err != nil || ask(t, l, s.Postponed) {
				t.Fatalf("the input is still postponed (error %v)", err)
			}
			expectBytes(t, "input", buffering.got.Bytes(), sent)
		})
	}
}

func TestOpenSocketsFollowTheBudget(t *testing.T) {
	l := startLoop(t, nil)
	s, _ := accepted(t, l, nil)
	for _, step := range []struct{ percent, want int }{{0, 0}, {51, shrunkSocketBuffer}, {0, 0}} {
		fillBudget(l, step.percent)
		on(t, l, func() {
			_ = s.Write([]byte("x"))
			s.sendQueued()
			if got, err := unix.GetsockoptInt(int(s.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); got != step.want {
				t.Errorf("at %d%%, unsent bytes are limited to %d, want %d (error %v)", step.percent, got, step.want, err)
			}
		})
	}
}

func TestWaitingForTheLoopIsNoStall(t *testing.T) {
	l, r := startLoop(t, nil), newReader(1)
	s, peer := accepted(t, l, r)
	on(t, l, func() { // blocks the loop, as other connections would
		_, _ = peer.Write([]byte("x"))
		for deadline := time.Now().Add(testTimeout); s.UnreadBytes() == 0 && time.Now().Before(deadline); {
			runtime.Gosched()
		}
		if got := s.StallGrace(); got != pendingGrace || !s.InputPending() {
			t.Errorf("before the event, the grace is %s, and input is pending: %t", got, s.InputPending())
		}
	})
	_ = await(t, r.done, "the input")
	if got := ask(t, l, s.StallGrace); got != 0 || ask(t, l, s.InputPending) {
		t.Errorf("after the event, the connection still waits for the loop, with a grace of %s", got)
	}
}

func TestSlowReaderTakesOneSmallBuffer(t *testing.T) {
	eachRingMode(t, func(t *testing.T, l *Loop) {
		src, feeder := accepted(t, l, nil)
		dst, _ := accepted(t, l, nil)
		fillBudget(l, memory.DropStalled.Threshold()+1)
		go func() { _, _ = feeder.Write(make([]byte, 16<<20)) }() // ends when the test closes the connection
		on(t, l, func() {
			var c Copier
			defer c.Close()
			for c.Open(src, dst); dst.HasRoom(); {
				awaitSocket(src, unix.POLLIN)
				src.readable = true
				_, _ = c.Move(spliceChunk)
			}
			if c.Held() || dst.Backlog() > smallBuffer {
				t.Errorf("the reader occupies %d bytes, and a pipe: %t", dst.Backlog(), c.Held())
			}
		})
	})
}
