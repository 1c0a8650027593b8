package main

import (
	"strings"
	"testing"
	"time"
)

func TestQuietSection(t *testing.T) {
	r := &quietResults{Period: quietPeriod, Pairs: []quietPair{{Name: baselineName}, {
		Name:  weirName,
		Idle:  pairUsage{nodeUsage{0.5, 61e6, 11e6}, nodeUsage{0.25, 62e6, 12e6}},
		Light: pairUsage{nodeUsage{1.5, 63e6, 13e6}, nodeUsage{0.75, 64e6, 14e6}},
	}}}
	want := "| weir | Owner | 0.50 | 1.50 | 61 (11) | 63 (13) |\n| weir | Standby | 0.25 | 0.75 | 62 (12) | 64 (14) |\n"
	if got := quietSection(r); !strings.Contains(got, want) || strings.Contains(got, baselineName) {
		t.Errorf("got\n%s\nwant no baseline, and\n%s", got, want)
	}
	if got := quietTable(r); got[1][0] != baselineName {
		t.Errorf("the table lacks the baseline: %q", got)
	}
	if quietSection(nil) != "" || quietTable(nil) != nil {
		t.Error("there is output without results")
	}
}

func TestChildTime(t *testing.T) {
	const stat = "7 (a) b) S 1 7 7 0 -1 4194560 100 200 0 0 1000 2000 3 4 20 0 1 0\n"
	if got := childTime([]string{stat, stat}); got != 140*time.Millisecond {
		t.Errorf("got %v, want 140ms", got)
	}
}
