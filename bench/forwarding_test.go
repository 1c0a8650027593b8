package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestForwarding measures each way for a moment.
func TestForwarding(t *testing.T) {
	t.Parallel()
	o, err := parseForwarding([]string{"-weir", weirtest.Binary(t), "-duration", "25ms"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchForwarding(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)^\| \w.* \| [\d.+-]+.* \| [+-]?\d+\.\d.* \| [+-]?\d+\.\d.* \|$`).FindAllString(out.String(), -1); len(rows) != len(ways) {
		t.Errorf("the table is\n%s", out.String())
	}
	if _, err := parseForwarding([]string{"-duration", "1ms"}, io.Discard); err == nil {
		t.Error("a time without a turn is accepted")
	}
}

// TestForwardingRatio checks that the ratio leaves out routing, and that neither a slow round nor a disturbed turn changes it.
func TestForwardingRatio(t *testing.T) {
	costs := forwardCosts{
		{routed, "work"}:  {10, 20, 10},
		{byHand, "work"}:  {12, 24, 12},
		{"other", "work"}: {13, 26, 90},
	}
	for way, want := range map[string]string{routed: "10.0", byHand: "+2.0", "other": "+3.0 (1.50)", "missing": "-"} {
		if got := costs.cell(way, "work"); got != want {
			t.Errorf("%s: %q, want %q", way, got, want)
		}
	}
}
