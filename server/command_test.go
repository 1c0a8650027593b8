package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestCommandsComeOnlyFromFiles(t *testing.T) {
	plain := tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr)
	checked := strings.Replace(plain, "slowStart: 0s", `healthCheck: { fall: 3, command: [sh, -c, "exit 0"] }`, 1)
	wantRefusal := func(_ any, err error) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), "is not in this node's configuration files") {
			t.Errorf("error %v, want a refusal of the command", err)
		}
	}
	r := start(t, checked)
	wantRefusal(r.apply(strings.Replace(checked, "exit 0", "true", 1), 0))
	if _, err := r.apply(strings.Replace(checked, "fall: 3", "fall: 4", 1), 0); err != nil {
		t.Error(err)
	}
	r.mustReload(plain)
	wantRefusal(r.rollout.Rollback(t.Context(), admin.Rollback{}))
}
