package weirtest

import (
	"log/slog"
	"os"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/panics"
)

// panicSign matches what weir logs with a recovered panic: the attribute "stack" as text or JSON, which a container
// runtime may have quoted again, or the text of a panics.Error.
var panicSign = regexp.MustCompile(`stack(=|\\?":)\\?"goroutine |stack in the log: panic`)

// panicContext is how many bytes before and after panicSign a failure shows.
const panicContext = 2048

// PanicWatch is a writer for weir's log that fails the test if weir has recovered from a panic. It is safe for
// concurrent use.
type PanicWatch struct {
	expected atomic.Bool

	mu    sync.Mutex
	tail  []byte // the end of the previous writes, because a pipe can split a line
	count int
	last  string
}

// background receives the panics that package panics logs for the whole process.
var background PanicWatch

// WatchPanics returns a writer that is checked when the test ends. Call it before weir starts, so that the check
// follows the cleanup that stops weir. A panic in background work of the test's process fails all tests that watch.
func WatchPanics(t testing.TB) *PanicWatch {
	panics.SetLog(slog.New(slog.NewTextHandler(&background, nil)))
	before, _ := background.found()
	w := new(PanicWatch)
	t.Cleanup(func() {
		if !w.expected.Load() {
			w.check(t, 0)
			background.check(t, before)
		}
	})
	return w
}

// CheckPanics fails the test if a log shows a recovered panic. It is for logs that do not pass through a Process.
func CheckPanics(t testing.TB, log string) {
	t.Helper()
	var w PanicWatch
	_, _ = w.Write([]byte(log))
	w.check(t, 0)
}

// WatchLogFile calls CheckPanics with the content of a file when the test ends. It returns path.
func WatchLogFile(t testing.TB, path string) string {
	t.Cleanup(func() {
		log, err := os.ReadFile(path)
		if err != nil {
			t.Errorf("read weir's log: %v", err)
		}
		CheckPanics(t, string(log))
	})
	return path
}

// Expect declares that the test causes a panic.
func (w *PanicWatch) Expect() { w.expected.Store(true) }

// Write implements io.Writer.
func (w *PanicWatch) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := slices.Concat(w.tail, b)
	if at := panicSign.FindIndex(text); at != nil {
		w.count++
		w.last = string(text[max(0, at[0]-panicContext):min(len(text), at[1]+panicContext)])
		text = nil
	}
	w.tail = text[max(0, len(text)-panicContext):]
	return len(b), nil
}

func (w *PanicWatch) found() (count int, last string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count, w.last
}

func (w *PanicWatch) check(t testing.TB, known int) {
	t.Helper()
	if count, last := w.found(); count > known {
		t.Errorf("weir has recovered from a panic, want none:\n%s", last)
	}
}
