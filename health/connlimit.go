package health

import (
	"context"
	"fmt"
	"sync/atomic"
)

// A database at its connection limit passes its check, but refuses new clients. Probes report that beside their result.

const limitWarning = "it has reached its connection limit, and refuses new clients"

// errAccountFull is errFull for a limit of the check's own account, which does not affect clients.
var errAccountFull = fmt.Errorf("%w", errFull)

// AtConnectionLimit reports whether Warning says that the server refuses new clients.
func (s Status) AtConnectionLimit() bool { return s.Warning == limitWarning }

// limitReport is set by a probe that finds the server at its limit. A nil report discards that.
type limitReport struct{ reached atomic.Bool }

type limitKey struct{}

func withLimitReport(ctx context.Context, r *limitReport) context.Context {
	return context.WithValue(ctx, limitKey{}, r)
}

func limitReportOf(ctx context.Context) *limitReport {
	r, _ := ctx.Value(limitKey{}).(*limitReport)
	return r
}

func (r *limitReport) setIf(reached bool) {
	if r != nil && reached {
		r.reached.Store(true)
	}
}
