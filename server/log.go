package server

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/journal"
	"github.com/weirlb/weir/server/internal/plan"
)

// Log is the program's log. Its level and format can change at any time.
type Log struct {
	*slog.Logger
	level  *slog.LevelVar
	output *logOutput
}

// NewLog returns a log that writes to w, initially as text at level info.
func NewLog(w io.Writer) *Log {
	level, out := new(slog.LevelVar), &logOutput{fallback: journal.Writer(w)}
	o := &slog.HandlerOptions{Level: level, ReplaceAttr: redactURLs}
	handler := &formatSwitch{&out.asJSON, slog.NewTextHandler(out, o), slog.NewJSONHandler(out, o)}
	return &Log{Logger: slog.New(handler), level: level, output: out}
}

func (l *Log) set(p plan.Log) {
	l.level.Set(p.Level)
	l.output.asJSON.Store(p.Format == "json")
	if err := l.output.open(p.Path); err != nil {
		l.Error("cannot open log.path; still writing to the previous destination", "error", err)
	}
}

// logOutput writes to the log file, or to fallback if there is no file or the write fails.
type logOutput struct {
	fallback io.Writer
	asJSON   atomic.Bool

	mu   sync.Mutex
	path string
	file *os.File // nil if path is empty
}

// open switches to another file, or to the fallback if path is empty. After an error, the output is unchanged.
func (o *logOutput) open(path string) (err error) {
	var file *os.File
	if path != "" {
		const flags = os.O_WRONLY | os.O_CREATE | os.O_APPEND | syscall.O_NONBLOCK
		_ = os.MkdirAll(filepath.Dir(path), 0o755) // OpenFile reports the consequence
		if file, err = os.OpenFile(path, flags, 0o640); err != nil {
			return err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file != nil {
		_ = o.file.Close() // writes are unbuffered, so nothing is lost
	}
	o.path, o.file = path, file
	return nil
}

// reopen opens the file again, for example after log rotation.
func (o *logOutput) reopen() error {
	o.mu.Lock()
	path := o.path
	o.mu.Unlock()
	return o.open(path)
}

func (o *logOutput) Write(line []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file != nil {
		if n, err := o.file.Write(line); err == nil {
			return n, nil
		}
	}
	return o.fallback.Write(line)
}

// formatSwitch is a slog.Handler that writes text or JSON, whichever is currently configured.
type formatSwitch struct {
	asJSON     *atomic.Bool
	text, json slog.Handler
}

func (f *formatSwitch) Enabled(ctx context.Context, l slog.Level) bool { return f.text.Enabled(ctx, l) }

func (f *formatSwitch) Handle(ctx context.Context, r slog.Record) error {
	if f.asJSON.Load() {
		return f.json.Handle(ctx, r)
	}
	return f.text.Handle(ctx, r)
}

func (f *formatSwitch) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &formatSwitch{f.asJSON, f.text.WithAttrs(attrs), f.json.WithAttrs(attrs)}
}

func (f *formatSwitch) WithGroup(name string) slog.Handler {
	return &formatSwitch{f.asJSON, f.text.WithGroup(name), f.json.WithGroup(name)}
}

// redactURLs removes secrets from the URLs in a string or error attribute.
func redactURLs(_ []string, a slog.Attr) slog.Attr {
	if _, isError := a.Value.Any().(error); isError || a.Value.Kind() == slog.KindString {
		text := a.Value.String()
		if redacted := config.HideURLs(text); redacted != text {
			a.Value = slog.StringValue(redacted)
		}
	}
	return a
}
