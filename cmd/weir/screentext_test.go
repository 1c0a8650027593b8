package main

import (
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
