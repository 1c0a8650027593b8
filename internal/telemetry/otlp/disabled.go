//go:build notracing

package otlp

import (
	"context"
	"log/slog"

	"github.com/weirlb/weir/internal/telemetry/span"
)

// Included reports whether this build can export spans.
const Included = false

// Exporter sends nothing.
type Exporter struct{}

// Start exists only so that callers compile. They check Included first.
func Start(Options, *span.Queue, *slog.Logger) *Exporter { return new(Exporter) }

// Retire does nothing.
func (*Exporter) Retire() {}

// Finish does nothing.
func (*Exporter) Finish() {}

// Wait does nothing.
func (*Exporter) Wait(context.Context) {}
