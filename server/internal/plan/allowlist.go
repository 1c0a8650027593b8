package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
)

// HasUDPAllowList reports whether every router of a UDP entrypoint has an ipAllowList.
func (p *Plan) HasUDPAllowList(entrypoint string) bool {
	isList := func(name string) bool {
		m := p.Middlewares[UDP.Key(name)]
		return len(m.allow) > 0 && !m.denyList
	}
	for _, router := range p.Entrypoints[entrypoint].UDP.Routers {
		if !slices.ContainsFunc(p.UDPRouters[router].Middlewares, isList) {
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
