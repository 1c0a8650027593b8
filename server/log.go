package server

import (
	"context"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
)

// Log is the program's log. Its level and format can change at any time.
type Log struct {
	*slog.Logger
	level  *slog.LevelVar
	json   *atomic.Bool
	output *logOutput
}

// NewLog returns a log that writes to w, initially as text and from level info.
func NewLog(w io.Writer) *Log {
	level, asJSON, out := new(slog.LevelVar), new(atomic.Bool), &logOutput{otherwise: w}
	o := &slog.HandlerOptions{Level: level, ReplaceAttr: hideInLog}
	return &Log{
		Logger: slog.New(&formats{asJSON: asJSON, text: slog.NewTextHandler(out, o), json: slog.NewJSONHandler(out, o)}),
		level:  level,
		json:   asJSON,
		output: out,
	}
}

func (l *Log) set(p plan.Log) {
	l.level.Set(p.Level)
	l.json.Store(p.Format == "json")
	if err := l.output.open(p.Path); err != nil {
		l.Error("cannot open log.path; the log goes on where it was", "error", err)
	}
}

// reopen opens the file again, for example after log rotation.
func (l *Log) reopen() error { return l.output.open(l.output.current()) }

// logOutput writes to a file, or to otherwise without one and when the file cannot be written.
type logOutput struct {
	otherwise io.Writer

	mu   sync.Mutex
	path string
	file *os.File // nil = none
}

// open changes the file; an empty path means none. If there is an error, nothing changes.
func (o *logOutput) open(path string) error {
	var file *os.File
	if path != "" {
		var err error
		if file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o640); err != nil {
			return err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file != nil {
		_ = o.file.Close() // every line has been written
	}
	o.path, o.file = path, file
	return nil
}

func (o *logOutput) current() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.path
}

// Write implements io.Writer.
func (o *logOutput) Write(line []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file != nil {
		if n, err := o.file.Write(line); err == nil {
			return n, nil
		}
	}
	return o.otherwise.Write(line)
}

// formats is a slog.Handler that writes text or JSON, as configured at the moment.
type formats struct {
	asJSON     *atomic.Bool
	text, json slog.Handler
}

func (f *formats) current() slog.Handler {
	if f.asJSON.Load() {
		return f.json
	}
	return f.text
}

// Enabled implements slog.Handler.
func (f *formats) Enabled(ctx context.Context, level slog.Level) bool {
	return f.current().Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (f *formats) Handle(ctx context.Context, r slog.Record) error { return f.current().Handle(ctx, r) }

// WithAttrs implements slog.Handler.
func (f *formats) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &formats{asJSON: f.asJSON, text: f.text.WithAttrs(attrs), json: f.json.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (f *formats) WithGroup(name string) slog.Handler {
	return &formats{asJSON: f.asJSON, text: f.text.WithGroup(name), json: f.json.WithGroup(name)}
}

// hideInLog removes the secrets of URLs from an attribute of the log.
func hideInLog(_ []string, a slog.Attr) slog.Attr {
	var text string
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		if _, isError := a.Value.Any().(error); isError {
			text = a.Value.String()
		}
	}
	if shown := config.HideURLs(text); shown != text {
		a.Value = slog.StringValue(shown)
	}
	return a
}
