package topology

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/upstream"
)

func mustCompile(t testing.TB, text string) *plan.Plan {
	t.Helper()
	cfg := parttest.Parse(t, text)
	contents, err := plan.ReadFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Compile(new(plan.CustomMiddlewares), cfg, contents)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// newTopology returns a topology that is not open.
func newTopology() *Topology { return New(control.NewLoop(slog.New(slog.DiscardHandler), false)) }

// openTopology returns a topology with one event loop, and a function that closes it. Nothing runs its control loop.
func openTopology(t rapid.TB) (topo *Topology, closeAll func()) {
	topo = newTopology()
	err := topo.Open(Options{
		Limits: system.Limits{Loops: 1}, ACME: acme.New(acme.Options{Log: topo.log}), Offload: noOffload{},
		SetLog: func(plan.Log) {}, SetAdminAccess: func(*plan.Plan) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	return topo, func() {
		topo.loop.Close()
		topo.Close()
		topo.CloseLogs(context.Background())
	}
}

type noOffload struct{}

func (noOffload) Prepare(*plan.Plan, string) {}

func (noOffload) ProbeFlows(map[*upstream.Backend]bool)                   {}
func (noOffload) EndFlows(FlowFilter, accesslog.Reason, time.Time) func() { return func() {} }
