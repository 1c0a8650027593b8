package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// flowRoutes are the routes of a flowForwarder. It implements flow.Routes.
type flowRoutes struct {
	listener *udpListener
	table    *udpTable              // nil = there is only one route
	byName   map[string]*flow.Route // by router
	sole     *flow.Route            // if there is no table
	chosen   choice                 // of the datagram that is being forwarded
	plain    []byte                 // memory for what is decrypted
	waiting  waitingFlows           // handshakes whose ClientHello is not complete
	routed   waitingFlows           // recent handshakes whose ClientHello is complete
	ids      connectionIDs
}

// choice is where the next new flow goes.
type choice struct {
	route *flow.Route
	known *quicServer // the server of a connection whose client has a new address; nil = any
	id    quicID      // has the size of its connection IDs
}

func (r *flowRoutes) set(set *udpSettings) {
	old := r.byName
	r.table, r.sole, r.byName = set.route.byRule, nil, make(map[string]*flow.Route)
	r.ids.reset(set)
	for _, route := range set.route.each() {
		next := r.newRoute(set, route)
		if before := old[route.Name]; before != nil && before.Owner == next.Owner && before.Gate == next.Gate &&
			before.Evicts == next.Evicts {
			next = before
		}
		r.byName[route.Name] = next
		if r.table == nil {
			r.sole = next
		}
	}
}

func (r *flowRoutes) newRoute(set *udpSettings, route *UDPRoute) *flow.Route {
	f := &flow.Route{Target: route.Service, Owner: route, Evicts: set.EvictsIdle && !route.limitsFlows()}
	f.Pick = func(key flow.Key, tried []*upstream.Backend, now time.Time) (flow.Assignment, error) {
		if known := r.chosen.known; known != nil && len(tried) == 0 && known.pool.AcquireBackend(known.backend, now) == nil {
			return route.Service.assignment(r.listener, key, known.pool, known.backend), nil
		}
		return route.Service.pick(r.listener, key, tried, now)
	}
	if a := set.admissions[route.Name]; a != nil {
		f.Gate = a
	}
	if rates := route.rateLimits(); len(rates) > 0 && r.table != nil { // without a table, the listener has applied them
		f.Rate = func(source netip.Addr, now time.Time) flow.DropReason {
			why := admitRate(rates, source, now)
			if why == flow.RateLimited {
				r.listener.sampleRateLimit(flow.Key{Client: netip.AddrPortFrom(source, 0)}, f, now)
			}
			return why
		}
	}
	return f
}

// admitRate returns NotDropped if a datagram is within all limits.
func admitRate(rates []*RateLimit, source netip.Addr, now time.Time) flow.DropReason {
	for _, rate := range rates {
		if why := rate.Admit(source, now); why != accesslog.Unknown {
			return dropReasonOf(why)
		}
	}
	return flow.NotDropped
}

// Route implements flow.Routes.
func (r *flowRoutes) Route(flow.Key) *flow.Route {
	if r.table == nil {
		return r.sole
	}
	return r.chosen.route
}

// Follow implements flow.Routes: flows stay with their router. If it is gone, they go where datagrams without a name do.
func (r *flowRoutes) Follow(key flow.Key, old *flow.Route) *flow.Route {
	if r.table == nil {
		return r.sole
	}
	if next := r.byName[old.Owner.(*UDPRoute).Name]; next != nil {
		return next
	}
	return r.unnamed(key)
}

func (r *flowRoutes) unnamed(key flow.Key) *flow.Route {
	return r.of(r.table.findUnnamed(key.Client.Addr()))
}

func (r *flowRoutes) of(route *UDPRoute) *flow.Route {
	if route == nil {
		return nil
	}
	return r.byName[route.Name]
}
