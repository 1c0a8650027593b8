package topology

import (
	"crypto/rand"
	"sync/atomic"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// httpTopology is the HTTP part of a topology. It has the same writer.
type httpTopology struct {
	server      *exchange.Server
	encoders    middleware.Encoders
	entrypoints map[string]*exchange.Entrypoint // by name of the entrypoint
	middlewares map[string]*exchange.Middleware
	services    map[string]*exchange.Service
	transports  map[string]*exchange.Transport // by service
	routers     map[string]*exchange.Counters  // counters, kept when a router's rule or service changes
	key         []byte                         // signs cookies that need not be valid after a restart
	admin       *atomic.Pointer[admin.Server]  // for routers that show it
}

func newHTTPTopology(server *exchange.Server, endpoint *atomic.Pointer[admin.Server]) httpTopology {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // it never returns an error
	return httpTopology{
		server:      server,
		encoders:    middleware.NewEncoders(server.Loops()),
		key:         key,
		admin:       endpoint,
		entrypoints: make(map[string]*exchange.Entrypoint),
		middlewares: make(map[string]*exchange.Middleware),
		services:    make(map[string]*exchange.Service),
		transports:  make(map[string]*exchange.Transport),
		routers:     make(map[string]*exchange.Counters),
	}
}

// HTTPServer returns the HTTP server.
func (t *Topology) HTTPServer() *exchange.Server { return t.http.server }

// HTTPEntrypoint returns the HTTP side of an entrypoint, or nil if it has none.
func (t *Topology) HTTPEntrypoint(name string) *exchange.Entrypoint { return t.http.entrypoints[name] }

// CloseAfterNextRequest makes HTTP connections end with their next response, which says so. Idle ones are left alone until
// their idle timeout: a client may be sending a request, which a close would lose.
func (t *Topology) CloseAfterNextRequest() {
	for _, e := range t.http.entrypoints {
		set := e.Settings()
		set.KeepAliveRequests = 1
		e.Set(set)
	}
}

// CloseOutdated closes the idle HTTP connections of a replaced process one after the other, because the configuration has changed since:
// the next request on one would go to servers that may be gone. This can lose a request that is on its way.
func (t *Topology) CloseOutdated() {
	for name, f := range t.http.entrypoints {
		f.RetireOver(t.plan.Entrypoints[name].Grace/2, true)
	}
}
