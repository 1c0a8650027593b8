package loadbalancer

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// An address can be outside the requested pool because the annotation has changed, or because the pools have, as in a
// migration. Only a changed annotation renumbers a Service. To tell the two apart, the condition records the pools.

// poolChangeReason marks a Service that moves as soon as the requested pool has an address for it.
const poolChangeReason = "PoolChangePending"

// origin returns the message of the condition for some assigned addresses.
func (o *Options) origin(addrs []netip.Addr) string {
	var parts []string
	for _, ip := range addrs {
		if pool := o.PoolOf(ip); pool != nil {
			parts = append(parts, fmt.Sprintf("%s is from the pool %s", ip, pool.Name))
		}
	}
	return strings.Join(parts, "; ")
}

// inOtherPool reports whether an address is in a pool, but not in the requested pool.
func (o *Options) inOtherPool(s *service, ip netip.Addr) bool {
	pool, named := o.PoolOf(ip), s.annotation(poolAnnotations...)
	return pool != nil && named != "" && named != pool.Name
}

// checkPool returns an error if the Service stays outside the requested pool.
func (o *Options) checkPool(x *assignment) error {
	i := slices.IndexFunc(x.next, func(ip netip.Addr) bool { return o.inOtherPool(x.service, ip) })
	if i < 0 {
		return nil
	}
	return fmt.Errorf("the Service keeps %s, which is in the pool %s instead of the requested pool %.64q; correct the "+
		"annotation or the pools, or request another address", x.next[i], o.PoolOf(x.next[i]).Name,
		x.annotation(poolAnnotations...))
}

// changesPool reports whether a Service has requested another pool since it got its addresses.
func (o *Options) changesPool(x *assignment) bool {
	if !slices.ContainsFunc(x.held, func(ip netip.Addr) bool { return o.inOtherPool(x.service, ip) }) {
		return false
	}
	last := x.condition(assignedType)
	return last.Reason == poolChangeReason || last.Message == o.origin(x.addresses())
}
