package providers

import (
	"net/netip"
	"sync/atomic"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/provider/loadbalancer"
)

// ServiceLink connects the provider for Kubernetes Services to the other parts of the server.
type ServiceLink struct {
	// Announcements must be set before Manager.Await. See loadbalancer.Options.
	Announcements func() map[netip.Addr]loadbalancer.Announcement

	view atomic.Pointer[loadbalancer.View] // nil unless the provider runs and has a result
}

func (l *ServiceLink) lookupSRV(name string) []netip.AddrPort {
	if v := l.view.Load(); v != nil {
		return v.LookupSRV(name)
	}
	return nil
}

func (l *ServiceLink) pools() (all []admin.AddressPool) {
	if v := l.view.Load(); v != nil {
		for _, u := range v.Usage() {
			all = append(all, admin.AddressPool(u))
		}
	}
	return all
}
