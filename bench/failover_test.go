package main

import (
	"io"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestFailover lets one machine die, and checks that a download and a session of psql go on at the other one.
func TestFailover(t *testing.T) {
	t.Parallel()
	o, err := parseFailover([]string{"-weir", weirtest.Binary(t), "-haproxy", "", "-runs", "1", "-connections", "1"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchFailover(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "| 2 | 2 | ") {
		t.Errorf("not all connections go on:\n%s", out.String())
	}
	if _, err := parseFailover([]string{"-runs", "0"}, io.Discard); err == nil {
		t.Error("no run is accepted")
	}
}
