// Package endpoint runs the admin endpoint.
package endpoint

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// Endpoint serves the admin API. Only the control goroutine may call its methods.
type Endpoint struct {
	// Routed is the current server, for routers that expose the admin API.
	Routed atomic.Pointer[admin.Server]

	loop     *control.Loop
	options  func(admin.Access) admin.Options
	listener net.Listener
}

// New returns an endpoint that does not serve yet. options connects the API to the rest of the server.
func New(loop *control.Loop, options func(admin.Access) admin.Options) *Endpoint {
	return &Endpoint{loop: loop, options: options}
}

// Serve serves a listener in the background. If gate is not nil, no connection is accepted until gate is closed.
func (e *Endpoint) Serve(ln net.Listener, p *plan.Plan, gate <-chan struct{}) {
	server := admin.New(e.options(p.Access.Build()))
	server.SetMetrics(p.Metrics)
	e.listener = ln
	e.Routed.Store(server)
	e.loop.Go(func() {
		if gate != nil {
			select {
			case <-gate:
			case <-e.loop.Context().Done():
				_ = ln.Close()
				return
			}
		}
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			e.loop.Log.Error("admin endpoint failed", "error", err)
		}
	})
}

// Listener returns the listening socket, which an upgrade hands over.
func (e *Endpoint) Listener() net.Listener { return e.listener }

// Configure applies a plan's access control and selection of metrics.
func (e *Endpoint) Configure(p *plan.Plan) {
	e.Routed.Load().SetAccess(p.Access.Build())
	e.Routed.Load().SetMetrics(p.Metrics)
}

// Release closes the listener, which frees the address for another process. Requests in flight continue.
func (e *Endpoint) Release() { e.Routed.Load().Release() }

// Shutdown waits for requests in flight until ctx ends, and then closes all connections.
func (e *Endpoint) Shutdown(ctx context.Context) {
	if e.Routed.Load().Shutdown(ctx) != nil {
		e.Close()
	}
}

// Close closes the listener and all connections.
func (e *Endpoint) Close() { _ = e.Routed.Load().Close() }
