package main

import "testing"

// TestForwardingRatio checks that the ratio leaves out routing, and that neither a slow round nor a disturbed turn changes it.
func TestForwardingRatio(t *testing.T) {
	costs := forwardCosts{
		{routed, "work"}:  {10, 20, 10},
		{byHand, "work"}:  {12, 24, 12},
		{"other", "work"}: {13, 26, 90},
	}
	for way, want := range map[string]string{routed: "10.0", byHand: "+2.0", "other": "+3.0 (1.50)", "missing": "-"} {
		if got := costs.cell(way, "work", byHand); got != want {
			t.Errorf("%s: %q, want %q", way, got, want)
		}
	}
}
