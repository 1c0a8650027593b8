package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
)

// answer makes text the standard input until the test ends.
func answer(t *testing.T, text string) {
	t.Helper()
	in, err := os.Open(writeFile(t, "answer", text))
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = in
	t.Cleanup(func() {
		os.Stdin = before
		in.Close()
	})
}

func TestConns(t *testing.T) {
	t.Setenv("SUDO_USER", "alice")
	client := admin.ConnectionFilter{Client: "10.0.0.0/8"}
	for _, tt := range []struct {
		name, line, answer string
		code               int
		stdout, stderr     string // parts
		want               admin.CloseConnections
	}{
		{"a list", "connections --limit 2", "", exitOK, "2 of 5; see --limit", "", admin.CloseConnections{}},
		{"yes", "connections close --client 10.0.0.0/8", "y\n", exitOK, "closed 5 connections\n", "close 5 connections? [y/N] ", admin.CloseConnections{ConnectionFilter: client, By: "alice"}},
		{"no", "connections close --client 10.0.0.0/8", "n\n", exitFailure, "", "nothing was closed", admin.CloseConnections{}},
		{"no answer", "connections close --client 10.0.0.0/8", "", exitFailure, "", "nothing was closed", admin.CloseConnections{}},
		{"without a question", "connections close --yes a b", "", exitOK, "closed 5", "", admin.CloseConnections{ConnectionFilter: admin.ConnectionFilter{IDs: []string{"a", "b"}}, By: "alice"}},
		{"all", "connections close --yes --all", "", exitOK, "closed 5", "", admin.CloseConnections{All: true, By: "alice"}},
		{"by age", "connections close --yes --older-than 90s -o json", "", exitOK, `"closed": 5`, "", admin.CloseConnections{ConnectionFilter: admin.ConnectionFilter{MinAge: 90}, By: "alice"}},
		{"all by accident", "connections close --yes", "", exitUsage, "", "--all", admin.CloseConnections{}},
		{"no limit", "connections --limit 0", "", exitFailure, "", "--limit must be", admin.CloseConnections{}},
		{"a negative age", "connections --older-than -1s", "", exitUsage, "", "--older-than", admin.CloseConnections{}},
		{"no network", "connections --client 10.0.0.0/40", "", exitFailure, "", "10.0.0.0/40", admin.CloseConnections{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			answer(t, tt.answer)
			var got admin.CloseConnections
			address := serveOptions(t, admin.Options{Weir: fixedState{}, Live: admin.Live{
				ConnectionsByNode: func(_ context.Context, q admin.ConnectionQuery) (admin.ConnectionReport, error) {
					return admin.ConnectionReport{
						Connections: make([]admin.Connection, min(q.Limit, 5)), Nodes: nodeCounts{{Self: true, Count: 5}},
					}, nil
				},
				CloseConnections: func(c admin.CloseConnections) (int, error) {
					got = c
					return 5, nil
				},
			}})
			code, stdout, stderr := weir(append(strings.Fields(tt.line), "--admin", address)...)
			if code != tt.code || !strings.Contains(stdout, tt.stdout) || !strings.Contains(stderr, tt.stderr) {
				t.Errorf("exit code %d, says\n%s%s", code, stdout, stderr)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("closed (-want +got):\n%s", diff)
			}
		})
	}
}

func TestTopPrintsOnce(t *testing.T) {
	report := &admin.TrafficReport{
		Traffic:  admin.Traffic{Time: time.Now(), Entrypoints: []admin.EntrypointTraffic{{Name: "web"}}},
		Backends: []admin.BackendTraffic{{Service: "shop", Address: "10.0.0.1:80", State: "up"}, {Service: "shop", Address: "10.0.0.2:80", State: "down", Reason: "refused"}},
	}
	address := serveOptions(t, admin.Options{Weir: fixedState{}, Live: admin.Live{
		Traffic: func() *admin.TrafficReport { return report }, Clients: func() []admin.ClientTraffic { return nil },
	}})
	code, stdout, stderr := weir("top", "--rows", "1", "--admin", address)
	if code != exitOK || stderr != "" || !strings.Contains(stdout, "10.0.0.2:80") || strings.Contains(stdout, "10.0.0.1:80") || strings.Contains(stdout, "\x1b") {
		t.Errorf("exit code %d, says\n%s%s", code, stdout, stderr)
	}
	if code, _, _ := weir("top", "--interval", "1ms", "--admin", address); code != exitUsage {
		t.Errorf("an interval of 1ms: exit code %d", code)
	}
}
