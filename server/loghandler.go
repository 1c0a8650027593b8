package server

import (
	"context"
	"io"
	"log/slog"
)

// logTo returns a log that passes its records to the handler of an embedding program.
func logTo(next slog.Handler) *Log {
	level := new(slog.LevelVar)
	return &Log{Logger: slog.New(logFilter{next, level}), level: level, output: &logOutput{fallback: io.Discard}}
}

// logFilter is a slog.Handler that applies the configured level, and removes secrets from URLs.
type logFilter struct {
	next  slog.Handler
	level slog.Leveler
}

func (f logFilter) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= f.level.Level() && f.next.Enabled(ctx, l)
}

func (f logFilter) Handle(ctx context.Context, r slog.Record) error {
	message := redactURLs(nil, slog.String(slog.MessageKey, r.Message))
	redacted := slog.NewRecord(r.Time, r.Level, message.Value.String(), r.PC)
	for a := range r.Attrs {
		redacted.AddAttrs(redactURLs(nil, a))
	}
	return f.next.Handle(ctx, redacted)
}

func (f logFilter) WithAttrs(attrs []slog.Attr) slog.Handler {
	redacted := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		redacted[i] = redactURLs(nil, a)
	}
	return logFilter{f.next.WithAttrs(redacted), f.level}
}

func (f logFilter) WithGroup(name string) slog.Handler {
	return logFilter{f.next.WithGroup(name), f.level}
}
