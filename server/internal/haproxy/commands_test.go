package haproxy

import (
	"context"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// runCommands returns the response, and the addresses that the commands have changed.
func runCommands(level, input string) (response, changed string) {
	state := &admin.State{
		Services: []admin.Service{{Name: "db", Protocol: "udp"}, {Name: "db", Protocol: "tcp"}, {Name: "one", Protocol: "tcp"}},
		Backends: []admin.Backend{
			{Service: "db", Protocol: "tcp", Name: "a", Address: "a4", Weight: 1, Active: 1, Health: "down"},
			{Service: "db", Protocol: "tcp", Name: "a", Address: "a6", Weight: 1, Active: 2},
			{Service: "db", Protocol: "udp", Name: "x;y,\n", Address: "x4"},
			{Service: "one", Protocol: "tcp", Name: "a", Address: "active", Weight: 1, Active: 1},
			{Service: "one", Protocol: "tcp", Name: "b", Address: "standby", Weight: 1, Standby: true},
		},
	}
	adapter := New(API{
		State: func(admin.Part) *admin.State { return state },
		View:  func() *topology.View { return &topology.View{Plan: new(plan.Plan)} },
		Phase: func() control.Phase { return control.Phase{Role: control.Active} },
		Override: func(_ context.Context, o admin.Order) (admin.Ordered, error) {
			changed += o.Backend
			return admin.Ordered{}, nil
		},
		Overrides: func() []admin.StandingOrder { return nil },
		Close: func(c admin.CloseConnections) (int, error) {
			changed += c.Backend
			return 0, nil
		},
	})
	var out strings.Builder
	s := session{Adapter: adapter, ctx: context.Background(), level: level, out: &out, audit: func(string, error) {}}
	s.runAll(input)
	return out.String(), changed
}

func TestCommands(t *testing.T) {
	for _, tt := range []struct{ input, response, changed string }{
		{"disable server db/a\r\n", "\n", "a4a6"},
		{"disable server db@udp/x_y__", "\n", "x4"},
		{"enable server db@udp/x_y__", "configured weight is 0", "x4"},
		{"disable health db/a; shutdown sessions server db/a", "Unknown command", "a4a6"},
		{"disable server db/", "No such server.", ""},
		{"disable server db", "Require 'backend/server'.", ""},
		{"set weight db/a -1", "Require <weight>", ""},
		{"set server db/a addr 10.0.0.1", "Unknown command", ""},
		{"show stat db 4 -1", "mode,\ndb,a,0,,3,0,,0,0,0,,,,0,,,,UP,1,", ""},
		{"set server db/a state drain", "\n", "a4a6"},
		{"set server one/a state drain", "one server at a time", ""},
		{"set weight one/a 0%", "one server at a time", ""},
		{"set server one/b state drain", "\n", "standby"},
		{"disable server one/a", "\n", "active"},
		{"quit; disable server db/a", "", ""},
	} {
		response, changed := runCommands("admin", tt.input)
		if !strings.Contains(response, tt.response) || changed != tt.changed {
			t.Errorf("%q: got %q and changes of %q, want %q and %q", tt.input, response, changed, tt.response, tt.changed)
		}
	}
}

func TestLongInputIsRefused(t *testing.T) {
	if input, err := readInput(strings.NewReader(strings.Repeat("a", maxInput) + "\n")); err == nil {
		t.Errorf("got %d bytes, want an error", len(input))
	}
}

func FuzzCommands(f *testing.F) {
	for _, c := range commands {
		f.Add(strings.NewReplacer("<backend>/<server>", "db/a", "<weight>", "50%", "<types>", "-1").Replace(c.syntax))
	}
	f.Fuzz(func(t *testing.T, input string) {
		runCommands("admin", input)
		if _, changed := runCommands("operator", input); changed != "" {
			t.Errorf("level operator: got changes of %q, want none", changed)
		}
	})
}
