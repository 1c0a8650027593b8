package server

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

// quietTime is how long connections are watched before the first one is ended, to know which ones are in use.
const quietTime = time.Second

// firstEnd is when the first of several connections that end evenly until a time is ended.
func firstEnd(now, until time.Time) time.Time { return now.Add(min(quietTime, until.Sub(now)/8)) }

// endLastingOfEntrypoint ends an entrypoint's TCP connections, WebSockets and streams evenly until a time. f is its HTTP side, nil if it
// has none. cancel leaves the remaining ones alone.
func (t *topology) endLastingOfEntrypoint(e *entrypoint, f *exchange.Entrypoint, reason accesslog.Reason, now, until time.Time) (cancel func()) {
	from := firstEnd(now, until)
	cancelTCP := t.engine.EndLasting(l4.Lasting{Entrypoint: e.live, Reason: reason, From: from, Until: until})
	if f == nil {
		return cancelTCP
	}
	cancelHTTP := t.http.server.EndLasting(exchange.Lasting{Entrypoint: f, Reason: reason, From: from, Until: until})
	return func() { cancelTCP(); cancelHTTP() }
}

// ending selects connections to some backends of one protocol.
type ending struct {
	protocol string // as cutKey returns it
	backends map[*upstream.Backend]bool
	moves    *upstream.Rebalance          // end only those that have to move to other backends; nil = all
	spared   func(*upstream.Backend) bool // its connections are to go on after all; nil = none. Called on loops
}

// endLastingOfBackends does the same for connections, flows and requests to backends.
func (t *topology) endLastingOfBackends(which ending, now, until time.Time) (cancel func()) {
	from := firstEnd(now, until)
	if which.protocol == "http" {
		return t.http.server.EndLasting(exchange.Lasting{
			Backends: which.backends, Rebalance: which.moves, Spared: which.spared, Reason: accesslog.Drain, From: from, Until: until,
		})
	}
	cancelRelayed := t.engine.EndLasting(l4.Lasting{
		Backends: which.backends, Rebalance: which.moves, Spared: which.spared, Reason: accesslog.Drain, From: from, Until: until,
	})
	if which.moves != nil {
		return cancelRelayed // config refuses it where the kernel forwards
	}
	cancelKernel := t.endKernelFlowsOver(accesslog.Drain, until, func(r kernelRoute) bool { return which.backends[r.backend] })
	return func() { cancelRelayed(); cancelKernel() }
}

// later returns the later of two times.
func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
