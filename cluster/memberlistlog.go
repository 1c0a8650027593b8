package cluster

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// logWindow and maxLogLines limit what memberlist may log: it writes a line for each packet of an unknown sender.
	logWindow   = 10 * time.Second
	maxLogLines = 10
	// logQueue is how many lines may wait: memberlist logs with its lock held, so it must not block.
	logQueue = 64
)

// memberlistLog writes memberlist's log lines to slog. Some lines are the only sign that memberlist refused a packet,
// so they are counted here; tests check that memberlist still uses these texts.
type memberlistLog struct {
	log   *slog.Logger
	queue chan logLine

	wrongKey   atomic.Uint64
	wrongLabel atomic.Uint64
	overflow   atomic.Uint64 // messages dropped because memberlist's queue was full

	mu         sync.Mutex
	window     time.Time // start of the current logWindow
	lines      int       // in the current logWindow
	suppressed int
}

// logLine is a line to write.
type logLine struct {
	level      slog.Level
	text       string
	suppressed int // lines dropped before it
}

func newMemberlistLog(log *slog.Logger) *memberlistLog {
	return &memberlistLog{log: log, queue: make(chan logLine, logQueue)}
}

// run writes lines until ctx ends.
func (j *memberlistLog) run(ctx context.Context) {
	for {
		select {
		case l := <-j.queue:
			var more []slog.Attr
			if l.suppressed > 0 {
				more = append(more, slog.Int("suppressed", l.suppressed))
			}
			j.log.LogAttrs(ctx, l.level, "cluster membership: "+l.text, more...)
		case <-ctx.Done():
			return
		}
	}
}

// logger returns the logger for memberlist.
func (j *memberlistLog) logger() *log.Logger { return log.New(j, "", 0) }

// Write takes one line, such as "[WARN] memberlist: text", and logs it at the debug level.
func (j *memberlistLog) Write(line []byte) (int, error) {
	level, text := slog.LevelDebug, string(bytes.TrimSpace(line))
	if warning := j.count(line); warning != "" {
		if _, sender, ok := strings.Cut(text, " from="); ok {
			warning += "; the sender is " + sender
		}
		level, text = slog.LevelWarn, warning
	}
	if suppressed, ok := j.admit(level, time.Now()); ok {
		select {
		case j.queue <- logLine{level, text, suppressed}:
		default:
		}
	}
	return len(line), nil
}

// count counts refused messages by the text of the line. It returns a warning if an operator should know.
func (j *memberlistLog) count(line []byte) (warning string) {
	has := func(words string) bool { return bytes.Contains(line, []byte(words)) }
	switch {
	case has("unacceptable label"):
		j.wrongLabel.Add(1)
	case has("no installed keys could decrypt"), has("Decrypt packet failed"), has("remote state is not encrypted"),
		has("encryption is not configured"):
		j.wrongKey.Add(1)
		return "cannot decrypt a message: use the same cluster.keyFile on all nodes"
	case has("handler queue full"):
		j.overflow.Add(1)
	}
	return ""
}

// admit reports whether a line may be logged, and how many were dropped before it.
func (j *memberlistLog) admit(level slog.Level, now time.Time) (suppressed int, ok bool) {
	if !j.log.Enabled(context.Background(), level) {
		return 0, false
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if now.Sub(j.window) >= logWindow {
		j.window, j.lines = now, 0
		suppressed, j.suppressed = j.suppressed, 0
	}
	if j.lines++; j.lines > maxLogLines {
		j.suppressed++
		return 0, false
	}
	return suppressed, true
}
