package loadbalancer

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
)

// mayStay is more lenient than checkSharing, so that installing weir or changing a sharing key renumbers no Service.
func (a *allocator) mayStay(s *service, ip netip.Addr) bool {
	return !slices.ContainsFunc(a.holders[ip], func(other *service) bool { return portsOverlap(s, other) })
}

// checkSharing returns why a Service cannot join the holders of an address.
func (a *allocator) checkSharing(s *service, ip netip.Addr, pool *Pool) error {
	for _, other := range a.holders[ip] {
		switch {
		case !sameNamespace(s, other) && !pool.ShareAcrossNamespaces:
			return fmt.Errorf("the requested address %s is in use in another namespace; sharing it needs "+
				"pools.%s.shareAcrossNamespaces", ip, pool.Name)
		case !sameKey(s, other) && !sharesWithoutKey(s, other):
			return fmt.Errorf("the requested address %s is in use; to share it, give the Services the same %s", ip,
				sharingAnnotations[0])
		case portsOverlap(s, other):
			return fmt.Errorf("another Service has the same port at the requested address %s", ip)
		case a.followsPods(s) && a.followsPods(other) && !maps.Equal(s.Spec.Selector, other.Spec.Selector):
			return fmt.Errorf("the requested address %s follows the pods of another Service; to share it, use the same "+
				"selector or externalTrafficPolicy: Cluster", ip)
		}
	}
	return nil
}

// suitsHolders reports whether a Service has the same mode, and needs the same Nodes, as the holders of an address.
func (a *allocator) suitsHolders(s *service, ip netip.Addr) bool {
	return !slices.ContainsFunc(a.holders[ip], func(other *service) bool {
		restricted := a.followsPods(s) || a.followsPods(other)
		return a.proxies(s) != a.proxies(other) || (restricted && !samePods(s, other))
	})
}

// followsPods reports whether only the Nodes with an endpoint can serve a Service.
func (o *Options) followsPods(s *service) bool { return s.isLocal() && !o.proxies(s) }

func samePods(a, b *service) bool {
	return sameNamespace(a, b) && len(a.Spec.Selector) > 0 && maps.Equal(a.Spec.Selector, b.Spec.Selector)
}

// sharesWithoutKey implements kube-vip's sharing. Between namespaces, the holder must have chosen it.
func sharesWithoutKey(s, holder *service) bool {
	return holder.annotation(kubeVIPAddresses) != "" || (sameNamespace(s, holder) && s.annotation(kubeVIPAddresses) != "")
}

func sameNamespace(a, b *service) bool { return a.Metadata.Namespace == b.Metadata.Namespace }

func sameKey(a, b *service) bool {
	key := a.annotation(sharingAnnotations...)
	return key != "" && key == b.annotation(sharingAnnotations...)
}

func portsOverlap(a, b *service) bool {
	ports := make(map[Port]bool)
	for _, p := range a.Spec.Ports {
		ports[portOf(p.Protocol, p.Port)] = true
	}
	return slices.ContainsFunc(b.Spec.Ports, func(p servicePort) bool { return ports[portOf(p.Protocol, p.Port)] })
}
