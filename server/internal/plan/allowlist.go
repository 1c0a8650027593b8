package plan

import "slices"

// HasUDPAllowList reports whether every router of a UDP entrypoint has an ipAllowList.
func (p *Plan) HasUDPAllowList(entrypoint string) bool {
	isList := func(name string) bool { return len(p.Middlewares[UDP.Key(name)].allow) > 0 }
	for _, router := range p.Entrypoints[entrypoint].UDP.Routers {
		if !slices.ContainsFunc(p.UDPRouters[router].Middlewares, isList) {
			return false
		}
	}
	return true
}
