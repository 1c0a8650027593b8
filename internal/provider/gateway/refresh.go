package gateway

import (
	"slices"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// pool is a service whose servers are the endpoints of a port.
type pool struct {
	path     string
	service  *Service
	port     ServicePort
	settings dynamic.LoadBalancer // without servers; Scheme is empty for TCP and UDP
}

// Refresh updates a result for a cluster in which only endpoints have changed, the most common change by far. It returns nil if anything else has changed. r may be nil.
func (r *Result) Refresh(c *Cluster) *Result {
	if r == nil || len(r.state.Pool) > 0 || !r.state.sameButEndpoints(c) { // an address of the pool may have become usable
		return nil
	}
	changed := changedServices(r.state.Slices, c.Slices)
	if changed[r.state.Address.Namespace+"/"+r.state.Address.Service] { // weir's own Service maps ports to entrypoints
		return nil
	}
	t := &translator{Cluster: c, Options: r.state.Options, provider: r.state.provider, pools: r.state.pools}
	if t.readSlices(); t.zone != r.state.zone {
		return nil
	}
	next := *r
	next.Items, next.state = slices.Clone(r.Items), t.refreshState()
	for i := range t.pools {
		if p := &t.pools[i]; changed[p.service.Metadata.Key()] {
			at, _ := provider.Find(next.Items, p.path+"@"+t.provider)
			next.Items[at].Value = dynamic.Encode(t.loadBalancer(p))
		}
	}
	return &next
}

// refreshState returns the part of a translator that Refresh needs.
func (t *translator) refreshState() *translator {
	return &translator{Cluster: t.Cluster, Options: t.Options, provider: t.provider, zone: t.zone, pools: t.pools}
}

// sameButEndpoints reports whether only the slices differ. Objects are immutable, so it compares pointers.
func (c *Cluster) sameButEndpoints(o *Cluster) bool {
	return slices.Equal(c.Classes, o.Classes) && slices.Equal(c.Gateways, o.Gateways) && slices.Equal(c.Routes, o.Routes) && slices.Equal(c.Grants, o.Grants) &&
		slices.Equal(c.Services, o.Services) && slices.Equal(c.Secrets, o.Secrets) && slices.Equal(c.ConfigMaps, o.ConfigMaps) && slices.Equal(c.Sets, o.Sets) &&
		slices.Equal(c.Policies, o.Policies) && slices.Equal(c.Namespaces, o.Namespaces) && slices.Equal(c.Ingresses, o.Ingresses) &&
		slices.Equal(c.IngressClasses, o.IngressClasses) && slices.Equal(c.Passwords, o.Passwords) && slices.Equal(c.Customs, o.Customs)
}

// changedServices returns the services, by namespace and name, whose slices differ.
func changedServices(before, after []*EndpointSlice) map[string]bool {
	old := make(map[*EndpointSlice]bool, len(before))
	for _, s := range before {
		old[s] = true
	}
	changed := make(map[string]bool)
	note := func(s *EndpointSlice) { changed[s.Metadata.Namespace+"/"+s.Service] = true }
	for _, s := range after {
		if !old[s] {
			note(s)
		}
		delete(old, s)
	}
	for s := range old {
		note(s)
	}
	return changed
}
