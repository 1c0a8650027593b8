package plan

import "net/netip"

// AllowLists returns the networks that each middleware of a kernel entrypoint's router admits. A middleware that is
// missing or of another kind has an empty list, which leaves all clients to the relay.
func (p *Plan) AllowLists(k *Kernel) (lists [][]netip.Prefix) {
	names := p.Routers[k.Router].Middlewares
	if k.Service.Protocol == UDP {
		names = p.UDPRouters[k.Router].Middlewares
	}
	for _, name := range names {
		lists = append(lists, p.Middlewares[k.Service.Protocol.Key(name)].allow)
	}
	return lists
}
