package server

import (
	"encoding/json"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/server/internal/plan"
)

func TestLogChangesWhileItIsUsed(t *testing.T) {
	var out strings.Builder
	l := NewLog(&out)
	derived := l.With("loop", 3).WithGroup("g")
	derived.Info("one", "k", "v")
	derived.Debug("hidden")
	l.set(plan.Log{Level: slog.LevelDebug, Format: "json"})
	derived.Debug("two", "k", "v")
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], "msg=one loop=3 g.k=v") {
		t.Fatalf("lines %q", lines)
	}
	var got struct {
		Msg  string
		Loop int
		G    struct{ K string }
	}
	if err := json.Unmarshal([]byte(lines[1]), &got); err != nil {
		t.Fatal(err)
	}
	if got.Msg != "two" || got.Loop != 3 || got.G.K != "v" {
		t.Errorf("got %+v", got)
	}
}

func TestLogFile(t *testing.T) {
	var before strings.Builder
	l := NewLog(&before)
	l.Info("early")
	path := t.TempDir() + "/weir.log"
	file := plan.Log{Format: "text", Path: path}
	l.set(file)
	l.Info("first")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	l.Info("second")
	if err := l.output.reopen(); err != nil {
		t.Fatal(err)
	}
	l.Info("third")
	l.set(plan.Log{Format: "text", Path: path + "/not/there"})
	l.set(plan.Log{Format: "text"})
	l.Info("last")
	old, _ := os.ReadFile(path + ".1")
	now, _ := os.ReadFile(path)
	if got := string(old); strings.Count(got, "\n") != 2 || !strings.Contains(got, "first") || !strings.Contains(got, "second") {
		t.Errorf("the renamed file has %s", got)
	}
	if got := string(now); strings.Count(got, "\n") != 2 || !strings.Contains(got, "third") || !strings.Contains(got, "cannot open log.path") {
		t.Errorf("the new file has %s", got)
	}
	if got := before.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "early") || !strings.Contains(got, "last") {
		t.Errorf("standard error has %s", got)
	}
}
