package announce

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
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

var listedAddress = netip.MustParseAddrPort("192.0.2.1:53")

func someFlows(count uint16) (flows []listedFlow) {
	for port := range count {
		key := flow.Key{Client: netip.AddrPortFrom(listedAddress.Addr().Next(), port), Local: listedAddress}
		flows = append(flows, listedFlow{key, time.Second})
	}
	return flows
}

func TestUnconfirmedListSurvivesLoss(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		loop := control.NewLoop(slog.New(slog.DiscardHandler), false)
		defer loop.Close()
		sender := &flowLists{loop: loop, id: 1, waitUntil: time.Now().Add(confirmTimeout)}
		receiver := &flowLists{loop: loop, topology: new(topology.Topology)}
		list := flowMessage{1, someFlows(5 * flowsPerPart)}
		sent := 0
		sender.repeat(list, func(b []byte) error {
			sent++
			if sent%2 == 0 {
				receiver.handleSignal("lb-1", b)
			}
			return nil
		})
		synctest.Wait()
		if got := len(receiver.flowsOf("lb-1", listedAddress.Addr())); got != len(list.flows) {
			t.Errorf("%d flows have arrived, want %d", got, len(list.flows))
		}
	})
}

func TestOnlyAWholeListReplacesEarlierLists(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		var r receivedFlows
		flows := someFlows(5)
		own := func() idleTimes { return idleTimes{flows[4].Key: 0} }
		expect := func(after string, want int) {
			if got := len(r.of("lb-1", listedAddress.Addr())); got != want {
				t.Errorf("after %s: %d flows, want %d", after, got, want)
			}
		}
		r.addWhole("lb-1", flowMessage{1, flows[:3]}, own())
		r.addPart("lb-1", flowMessage{3, flows[2:]}, own)
		expect("a part with a flow of this node", 4)
		r.addWhole("lb-1", flowMessage{2, flows[:1]}, own())
		expect("a late list", 3)
		r.addWhole("lb-1", flowMessage{4, flows[:1]}, own())
		expect("a new list", 1)
		time.Sleep(listLifetime + time.Second)
		expect("its lifetime", 0)
	})
}
