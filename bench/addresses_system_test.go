//go:build system

package main

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestFaultRow runs one row with the README's command and with the rivals. A killed balancer takes its relayed sessions
// with it on any machine, however busy.
func TestFaultRow(t *testing.T) {
	args := []string{faultsCommand, "-root", "..", "-weir", weirtest.Binary(t), "-contestant", "weir,usual", "-fault", "kill"}
	var out strings.Builder
	if err := runBench(t.Context(), args, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if want := "| Owner | Balancer killed | - | - | - | - | 20 / 20 |"; !strings.Contains(out.String(), want) {
		t.Errorf("the output lacks %q:\n%s", want, &out)
	}
}
