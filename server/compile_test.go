package server

import (
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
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
