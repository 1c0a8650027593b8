package topology

import (
	"hash/maphash"
	"net/netip"
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

var accessSeed = maphash.MakeSeed()

// accessOf returns the exchange.Router.Access of a route.
func accessOf(p *plan.Plan, r plan.HTTPRoute) uint64 {
	return maphash.Comparable(accessSeed, [...]string{p.HTTP.Routers[r.Router].Text, r.TLSKey, strings.Join(r.Middlewares, "\x00")})
}

// httpSuccessors returns the function that exchange.MoveConns needs for a closed entrypoint.
func (a *applier) httpSuccessors(closed string, at func(netip.AddrPort) *successor) func(netip.AddrPort) *exchange.Successor {
	known := map[*successor]*exchange.Successor{nil: nil}
	return func(local netip.AddrPort) *exchange.Successor {
		s := at(local)
		if _, ok := known[s]; !ok {
			known[s] = a.httpSuccessor(a.t.plan.Entrypoints[closed], s.name)
		}
		return known[s]
	}
}

// httpSuccessor returns nil unless an entrypoint serves HTTP, and identifies clients as the closed entrypoint did.
func (a *applier) httpSuccessor(closed plan.Entrypoint, name string) *exchange.Successor {
	e := a.to.Entrypoints[name]
	if e.HTTP == nil || closed.HTTP == nil || !control.Equal(e.Options.Proxy, closed.Options.Proxy) ||
		!control.Equal(e.HTTP.Options.Trusted, closed.HTTP.Options.Trusted) {
		return nil
	}
	byAccess := make(map[uint64][]*upstream.Pool)
	for _, r := range e.HTTP.Routes {
		if len(r.Children) > 0 {
			continue // the child routers may refuse a request
		}
		var pools []*upstream.Pool
		for _, key := range plan.SortedKeys(a.to.Reachable(plan.HTTP.Key(a.to.HTTP.Routers[r.Router].Service))) {
			if a.to.Pool(key) != nil {
				pools = append(pools, a.t.pools[key].live)
			}
		}
		byAccess[accessOf(a.to, r)] = pools
	}
	return &exchange.Successor{Entrypoint: a.t.http.entrypoints[name], Pools: byAccess, Find: a.backendAfterMove}
}
