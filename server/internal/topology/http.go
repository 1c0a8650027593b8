package topology

import (
	"sync/atomic"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// httpTopology is the HTTP part of a topology.
type httpTopology struct {
	server      *exchange.Server
	encoders    middleware.Encoders
	entrypoints map[string]*exchange.Entrypoint // by entrypoint name
	middlewares map[string]*exchange.Middleware
	services    map[string]*exchange.Service
	transports  map[string]*exchange.Transport // by service
	routers     map[string]*exchange.Counters  // counters, kept when a router's rule or service changes
	cookieKey   cookieKey
	admin       *atomic.Pointer[admin.Server] // for routers that expose the admin API
}

func newHTTPTopology(server *exchange.Server, endpoint *atomic.Pointer[admin.Server]) httpTopology {
	return httpTopology{
		server:      server,
		encoders:    middleware.NewEncoders(server.Loops()),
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

// CloseAfterNextRequest makes each HTTP connection close after its next response. Idle connections stay open until
// their idle timeout, because closing them could lose a request that the client is sending.
func (t *Topology) CloseAfterNextRequest() {
	for _, e := range t.http.entrypoints {
		set := e.Settings()
		set.KeepAliveRequests = 1
		e.Set(set)
	}
}

// CloseIdleHTTP gradually closes the idle HTTP connections of a replaced process after its successor has reloaded.
// Their next request would go to servers that may have been removed. This can lose a request in transit.
func (t *Topology) CloseIdleHTTP() {
	for name, e := range t.http.entrypoints {
		e.RetireOver(t.plan.Entrypoints[name].Grace/2, true)
	}
}

// wantedHTTP3 returns the settings of the entrypoints that serve HTTP/3 in the active plan.
func (t *Topology) wantedHTTP3() map[string]http3Listener {
	wanted := make(map[string]http3Listener)
	for name, p := range t.plan.Entrypoints {
		e, http := t.entrypoints[name], t.http.entrypoints[name]
		if p.HTTP3 != nil && e != nil && http != nil && len(e.addrs) > 0 {
			wanted[name] = http3Listener{plan: *p.HTTP3, addr: e.addrs[0], entrypoint: http, tcp: e.live}
		}
	}
	return wanted
}
