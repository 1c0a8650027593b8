package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
)

func TestOnlyScriptsSeeStandbyPrimary(t *testing.T) {
	servers := []admin.Backend{{Health: "down", OtherRole: true, Role: "primary"}, {Health: "down", OtherRole: true, Role: "replica"}}
	for width, want := range map[int]int{200: 1, 0: 2} {
		text, _ := renderTables(servers, time.Now())[0].format(screen{width: width})
		if got := strings.Count(text, "standby"); got != want {
			t.Errorf("width %d: %d standbys, want %d:\n%s", width, got, want, text)
		}
	}
}

func TestWithServerNames(t *testing.T) {
	for _, list := range []any{
		[]admin.Event{{Backend: "192.0.2.1:5432", BackendName: "db1"}},
		[]admin.Failure{{Backend: "192.0.2.1:5432", BackendName: "db1"}},
		[]admin.Connection{{Backend: "192.0.2.1:5432", BackendName: "db1"}},
	} {
		row := strings.Join(renderTables(withServerNames(list), time.Now())[0][1], "|")
		if !strings.Contains(row, "|192.0.2.1:5432 (db1)|") {
			t.Errorf("%T: got %s", list, row)
		}
	}
}

func TestServersForTerminal(t *testing.T) {
	table := serversForTerminal([]admin.Backend{
		{Health: "up", Priority: 10, Reason: "checks pass"},
		{Health: "down", Priority: 20, Backup: true, LastCheckError: "refused", Reason: "2 nodes agree"},
	}, time.Now())
	got, _ := table.format(screen{width: 200})
	for want, found := range map[string]bool{"up,tier 10": true, "down,backup": true, "refused; 2 nodes agree": true, "REASON": false} {
		if strings.Contains(got, want) != found {
			t.Errorf("%q is present: %v, want %v:\n%s", want, !found, found, got)
		}
	}
}

func TestTerminalShowsZeroLagOnlyIfMeasured(t *testing.T) {
	for known, want := range map[bool]string{true: "0s", false: "-"} {
		table := serversForTerminal([]admin.Backend{{Role: "replica", LagKnown: known}}, time.Now())
		if got := table[1][slices.Index(table[0], "LAG")]; got != want {
			t.Errorf("known %t: got %q, want %q", known, got, want)
		}
	}
}
