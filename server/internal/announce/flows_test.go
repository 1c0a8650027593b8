package announce

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestFlowsAreListedOnlyAfterTheHandover(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		loop := control.NewLoop(slog.New(slog.DiscardHandler), true)
		defer loop.Close()
		lists := &flowLists{loop: loop, topology: new(topology.Topology)}
		var early atomic.Bool
		done := make(chan struct{})
		go func() {
			defer close(done)
			lists.local()
			early.Store(loop.Phase().Role == control.Standby)
		}()
		synctest.Wait()
		loop.SetRole(control.Active)
		<-done
		if early.Load() {
			t.Error("the flows were listed while the previous process had them")
		}
	})
}
