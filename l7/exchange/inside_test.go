package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// Inside is the state of a request in progress, for tests outside of this package.
type Inside struct {
	Pausing, Collecting    bool
	Status                 int
	Sniffing               bool
	SinceSent, SinceRouted time.Duration
	Sent                   int64 // bytes of the response's body
	Unsent                 int   // bytes that wait for the client
}

// InProgress returns the requests of all loops.
func (b *TestServer) InProgress() (all []Inside) {
	b.Server.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			all = append(all, Inside{
				x.phase == pausing, x.phase == collecting, x.response.status, x.response.sniffing,
				time.Since(x.attempt.sentAt), time.Since(x.attempt.startTime()), x.response.bytes, x.client.Stream.Buffered(),
			})
		})
	})
	return all
}

// OnLoops calls do on every loop, one after the other.
func (b *TestServer) OnLoops(do func(loop int)) { b.Server.each(func(w *worker) { do(w.Loop.ID()) }) }

// Sync waits until every loop has handled what has come.
func (b *TestServer) Sync() { b.Server.each(func(*worker) {}) }

// KeptBytes returns the number of buffered bytes of requests and responses. KeepMore adds to it.
func (b *TestServer) KeptBytes() (n int) {
	b.Server.each(func(w *worker) { n += w.bufferedBytes })
	return n
}

func (b *TestServer) KeepMore(n int) { b.Server.each(func(w *worker) { w.bufferedBytes += n }) }

// MostKept is the limit of that for each loop.
const MostKept = maxKept

// BackendGone makes every request leave its backend, as after its removal.
func (b *TestServer) BackendGone() {
	b.Server.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) { x.attempt.backendRemoved(accesslog.BackendDown) })
	})
}

// SlotsHeld returns the number of slots that finished exchanges still hold.
func (b *TestServer) SlotsHeld() (n int) {
	b.Server.each(func(w *worker) {
		for _, x := range w.freeExchanges {
			n += len(x.chain.slots)
		}
	})
	return n
}

// Panics returns the number of panics since the last call.
func (b *TestServer) Panics() int64 { return b.Server.panics.Swap(0) }

// Blocking returns the number of exchanges with blocking work.
func (b *TestServer) Blocking() int64 { return b.Server.blocking.waiting.Load() }

// RequestsWaiting returns the number of connections with a request in progress.
func (b *TestServer) RequestsWaiting() int { return b.inState(downstreamconn.Busy) }

// NearDeadline makes the deadline of a call so near that its server may have ended it because of that. The call goes on.
func (x *Exchange) NearDeadline() { x.rpc.until = time.Now() }

// StatusName returns the name of a gRPC status.
func StatusName(code int) string { return grpcNames[code] }
