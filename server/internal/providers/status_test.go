package providers

import (
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestReportShowsActiveObjects(t *testing.T) {
	t.Parallel()
	service := serviceItem("tcp", "db", startServers(t, "db")["tcp"])
	r := newRig(t, service)
	expect := func(when string, want int) {
		t.Helper()
		var state admin.State
		r.Report(&state, nil, admin.Sources)
		if got := state.Sources[0].Objects; got != want {
			t.Errorf("%s: got %d objects, want %d", when, got, want)
		}
	}
	r.emit(routerItem("tcp", "db"), service)
	expect("during the reload", 1)
	r.finishReload()
	expect("after the reload", 2)
}
