//go:build system

package e2e_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProcess1RefusesUpgrade runs weir as process 1 of a namespace, as in a container.
func TestProcess1RefusesUpgrade(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root for a PID namespace")
	}
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirInPIDNamespace(t, fmt.Sprintf(relay, "", "", echo.Addr))
	r := weir(t, "upgrade", "--admin", w.Admin)
	if r.code != 1 || !strings.Contains(r.stderr, "replace the container") {
		t.Errorf("weir upgrade exits with %d: %s", r.code, r.stderr)
	}
	if err := echoed(dial(t, addressOf(t, w, "in")), "still here"); err != nil {
		t.Error(err)
	}
}
