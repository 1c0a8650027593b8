package weirtest

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/panics"
)

// errorCounter is a test whose errors are only counted.
type errorCounter struct {
	testing.TB
	errors int
}

func (c *errorCounter) Errorf(string, ...any) { c.errors++ }

func TestRecoveredPanicFailsTest(t *testing.T) {
	bug := func() error { panic("bug") }
	var text, json strings.Builder
	slog.New(slog.NewTextHandler(&text, nil)).Error("failed", panics.Stack(panics.Catch(bug)))
	slog.New(slog.NewJSONHandler(&json, nil)).Error("failed", panics.Stack(panics.Catch(bug)))
	for _, tt := range []struct {
		name string
		want int
		run  func(testing.TB)
	}{
		{"JSON", 1, func(t testing.TB) { CheckPanics(t, json.String()) }},
		{"quoted", 1, func(t testing.TB) { CheckPanics(t, strconv.Quote(json.String())) }},
		{"error only", 1, func(t testing.TB) { CheckPanics(t, panics.Catch(bug).Error()) }},
		{"panic mode", 0, func(t testing.TB) { CheckPanics(t, `msg="panic mode: health" panic_threshold=50`) }},
		{"split", 1, func(t testing.TB) {
			w := WatchPanics(t)
			for _, b := range []byte(text.String()) {
				_, _ = w.Write([]byte{b})
			}
		}},
		{"background", 1, func(t testing.TB) {
			WatchPanics(t)
			_ = panics.Call("probe", "", bug)
		}},
		{"expected", 0, func(t testing.TB) {
			WatchPanics(t).Expect()
			_ = panics.Call("probe", "", bug)
		}},
		{"process with a long log", 1, func(t testing.TB) {
			args := []string{"-c", `printf '%s%600000s' "$0" ""`, text.String()}
			startProcess(t, spec{name: "sh", path: Tool(t, "sh"), args: args}).ExitCode(time.Minute)
		}},
	} {
		var counter errorCounter
		t.Run(tt.name, func(t *testing.T) {
			counter.TB = t
			tt.run(&counter)
		})
		if counter.errors != tt.want {
			t.Errorf("%s: got %d errors, want %d", tt.name, counter.errors, tt.want)
		}
	}
}
