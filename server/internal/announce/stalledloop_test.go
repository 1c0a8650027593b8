package announce

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
)

func TestStalledLoopEndsEligibility(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	l, err := eventloop.New(0, nil, log)
	if err != nil {
		t.Fatal(err)
	}
	var running, stalled sync.WaitGroup
	defer running.Wait()
	defer l.Close()
	running.Go(func() { _ = l.Run() })
	weirtest.Eventually(t, time.Minute, l.Waiting, "the idle loop waits")

	var e eligibility
	e.published.Store(&vip.Eligibility{Ready: true})
	controlLoop := control.NewLoop(log, false)
	defer controlLoop.Close()
	e.watchLoops(controlLoop, []*eventloop.Loop{l})

	stalled.Add(1)
	if err := l.Post(stalled.Wait); err != nil {
		t.Fatal(err)
	}
	noticed := weirtest.Poll(time.Minute, func() bool { return !e.load().Ready })
	stalled.Done()
	if !noticed {
		t.Fatal("the node stays eligible with a stalled loop")
	}
	weirtest.Eventually(t, time.Minute, func() bool { return e.load().Ready }, "the node is eligible again")
}
