package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestTimelineOfAClusterOutlastsRestarts(t *testing.T) {
	t.Parallel()
	text := tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr)
	c := startCluster(t, 2, text)
	drain := admin.Order{Service: "app", Drain: new(true), By: "alice"}
	if _, err := c.nodes[0].operator.Override(t.Context(), drain); err != nil {
		t.Fatal(err)
	}
	query := func(r *running, kind string) admin.Timeline {
		return r.timeline.Query(t.Context(), admin.HistoryFilter{Kind: kind})
	}
	c.eventually("the drain is one event of both nodes", func(r *running) bool {
		events := query(r, "order").Events
		return len(events) == 1 && slices.Equal(events[0].Nodes, []string{"lb-0", "lb-1"})
	})

	c.stop(1)
	first := c.nodes[0]
	first.eventually(func() bool {
		return strings.Contains(query(first, "").Nodes[1].Error, "its events are missing")
	}, "the stopped node is named")

	dir := c.nodes[1].options.StateDir
	launchAs(t, c.text(1, text), nil, func(r *running) { r.options.StateDir = dir })
	first.eventually(func() bool {
		events := query(first, "stop").Events
		return len(events) == 1 && events[0].Nodes[0] == "lb-1"
	}, "the stop is in the timeline after the restart")
}

func TestEndOfAnAbsentOverrideIsNoEvent(t *testing.T) {
	t.Parallel()
	text := tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr)
	for _, nodes := range [][]*running{{start(t, text)}, startCluster(t, 2, text).nodes} {
		first := nodes[0]
		first.mustOverride(admin.Order{Service: "app", Drain: new(false)})
		first.mustOverride(admin.Order{Service: "app", ResetWeight: true})
		if _, err := first.operator.Hold(t.Context(), admin.Hold{Service: "app"}); err != nil {
			t.Fatal(err)
		}
		first.mustOverride(admin.Order{Service: "app", Weight: new(5)})
		for _, r := range nodes {
			r.awaitEvent("weight 5")
			if got := slices.DeleteFunc(r.loop.Events.List(), func(e admin.Event) bool { return e.Kind != "order" }); len(got) != 1 {
				t.Errorf("got %+v, want only the weight", got)
			}
		}
	}
}

func TestRepeatedDrainIsOneEvent(t *testing.T) {
	t.Parallel()
	text := tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr)
	for _, r := range []*running{start(t, text), startCluster(t, 2, text).nodes[0]} {
		for _, on := range []bool{true, true, false} {
			if _, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Drain: &on}); err != nil {
				t.Fatal(err)
			}
		}
		r.awaitEvent("undrain")
		if got := slices.DeleteFunc(r.loop.Events.List(), func(e admin.Event) bool { return e.Kind != "order" }); len(got) != 2 {
			t.Errorf("got %+v, want a drain and an undrain", got)
		}
	}
}

func TestViewOfAnotherNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr))
	first := c.nodes[0]
	for i, name := range []string{"lb-0", "lb-1"} {
		view, err := first.timeline.ViewOf(t.Context(), name, "/api/v1/entrypoints")
		if address := c.nodes[i].State().Entrypoints[0].Address; err != nil || !strings.Contains(string(view.Body), address) {
			t.Errorf("%s: got %s and %v, want %s", name, view.Body, err, address)
		}
	}
	c.stop(1)
	for name, want := range map[string]string{"lb-1": "was stopped", "lb-9": "is none of"} {
		first.eventually(func() bool {
			_, err := first.timeline.ViewOf(t.Context(), name, "/api/v1/status")
			return err != nil && strings.Contains(err.Error(), want)
		}, name+" "+want)
	}
}
