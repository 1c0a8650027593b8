package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
)

// HasAllowList reports whether every TCP or UDP router of an entrypoint lists its clients.
func (p *Plan) HasAllowList(entrypoint string) bool {
	lists := func(protocol Protocol, middlewares []string, expr rule.Expr) bool {
		return rule.ListsClients(expr) || slices.ContainsFunc(middlewares, func(name string) bool {
			m := p.Middlewares[protocol.Key(name)]
			return len(m.allow) > 0 && !m.denyList
		})
	}
	e := p.Entrypoints[entrypoint]
	for _, name := range e.Routers {
		if r := p.Routers[name]; !lists(TCP, r.Middlewares, r.Rule) {
			return false
		}
	}
	for _, name := range e.udpRouters() {
		if r := p.UDPRouters[name]; !lists(UDP, r.Middlewares, r.Rule) {
			return false
		}
	}
	return true
}

// ScreenRequest is like Screen for an HTTP router. It evaluates only the lists that check the peer's address.
func (p *Plan) ScreenRequest(middlewares []string, client netip.Addr) (refusedBy string, others []string) {
	for _, name := range middlewares {
		switch c := p.HTTP.Middlewares[name].Config; {
		case c.IPAllowList != nil && c.IPAllowList.IPStrategy == nil:
			if !ipset.New(c.IPAllowList.SourceRange).Contains(client.Unmap().WithZone("")) {
				return name, others
			}
		case c.IPDenyList != nil && c.IPDenyList.IPStrategy == nil:
			if ipset.New(c.IPDenyList.SourceRange).Contains(client.Unmap().WithZone("")) {
				return name, others
			}
		default:
			others = append(others, name)
		}
	}
	return "", others
}

// Screen evaluates the allow lists and deny lists of a TCP or UDP router. It returns the first list that refuses
// a client, or "", and the middlewares of other kinds that run earlier.
func (p *Plan) Screen(protocol Protocol, middlewares []string, client netip.Addr) (refusedBy string, others []string) {
	for _, name := range middlewares {
		m := p.Middlewares[protocol.Key(name)]
		if len(m.allow) == 0 && !m.denyList {
			others = append(others, name)
		} else if l4.NewIPAllowList(m.allow).Admit(client, time.Time{}) == accesslog.Denied {
			return name, others
		}
	}
	return "", others
}
