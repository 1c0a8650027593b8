package announce

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/loopback"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
)

// addressCheckInterval is how often the BGP addresses are checked, because a deleted route causes no notification.
const addressCheckInterval = time.Second

// errOtherOwner is why a BGP address that is also a virtual IP is not announced. That is not a problem.
var errOtherOwner = errors.New("another node owns the virtual IP")

// bgpAddresses gives this host the addresses in the bgp section, and withholds the routes of those that it lacks. The
// addresses of Kubernetes Services belong to providedAddresses. Only the control goroutine may call setPlan and
// restrict.
type bgpAddresses struct {
	loop    *control.Loop
	plan    *plan.Plan
	changed chan struct{} // nil until run has started

	wanted atomic.Pointer[map[netip.Addr]bool]  // true if weir may add the address
	faults atomic.Pointer[map[netip.Addr]error] // the result of the last check
}

func (b *bgpAddresses) setPlan(p *plan.Plan) {
	if p == b.plan || (b.changed == nil && p.BGP == nil) {
		return
	}
	b.plan = p
	wanted := make(map[netip.Addr]bool)
	for _, ip := range plan.AnnouncedAddrs(p.BGP) {
		if _, provided := p.Provided.Addresses[ip]; !provided {
			wanted[ip] = true
		}
	}
	for _, virtual := range p.VirtualIPs {
		if wanted[virtual.IP] {
			wanted[virtual.IP] = false // every node would answer ARP requests for it
		}
	}
	b.wanted.Store(&wanted)
	if b.changed == nil {
		b.changed = make(chan struct{}, 1)
		b.loop.Go(b.run)
		go loopback.Watch(b.loop.Context().Done(), func(ip netip.Addr) {
			if _, announced := mapOf(&b.wanted)[ip]; announced && mapOf(&b.faults)[ip] == nil {
				b.wake()
			}
		})
	}
	b.wake()
}

func mapOf[V any](p *atomic.Pointer[map[netip.Addr]V]) map[netip.Addr]V {
	if m := p.Load(); m != nil {
		return *m
	}
	return nil
}

func (b *bgpAddresses) wake() {
	select {
	case b.changed <- struct{}{}:
	default:
	}
}

// run maintains the addresses until the server ends.
func (b *bgpAddresses) run() {
	var host loopback.Addresses
	for b.loop.Context().Err() == nil {
		if !b.loop.Phase().Replaced() {
			b.check(&host)
		}
		select {
		case <-b.changed:
		case <-time.After(addressCheckInterval):
		case <-b.loop.Context().Done():
		}
	}
	if b.loop.Phase().Serving() { // otherwise the addresses belong to the other process of an upgrade
		if err := host.Remove(); err != nil {
			b.loop.Log.Warn("BGP: cannot remove the addresses from lo", "error", err)
		}
	}
}

func (b *bgpAddresses) check(host *loopback.Addresses) {
	wanted, before := mapOf(&b.wanted), mapOf(&b.faults)
	addable := slices.DeleteFunc(slices.Collect(maps.Keys(wanted)), func(ip netip.Addr) bool { return !wanted[ip] })
	faults := host.Set(addable, time.Now())
	for ip, err := range faults {
		if err != nil && before[ip] == nil {
			b.loop.Log.Error("BGP: not announcing an address that this host cannot serve", "address", ip.String(),
				"error", err)
		}
	}
	for ip, mayAdd := range wanted {
		switch {
		case mayAdd:
		case loopback.IsLocal(ip):
			faults[ip] = nil
		default:
			faults[ip] = errOtherOwner
		}
	}
	b.faults.Store(&faults)
	if !maps.EqualFunc(before, faults, func(x, y error) bool { return (x == nil) == (y == nil) }) {
		b.loop.Wake()
	}
}

// restrict returns the routes without the addresses that this host is not known to have.
func (b *bgpAddresses) restrict(routes map[netip.Addr]bgp.Preference) map[netip.Addr]bgp.Preference {
	routes, faults := maps.Clone(routes), mapOf(&b.faults)
	for ip := range mapOf(&b.wanted) {
		if err, checked := faults[ip]; !checked || err != nil {
			delete(routes, ip)
		}
	}
	return routes
}

// unchecked reports whether an address of a plan has no result yet.
func (b *bgpAddresses) unchecked(p *plan.Plan) bool {
	return slices.ContainsFunc(plan.AnnouncedAddrs(p.BGP), func(ip netip.Addr) bool {
		_, provided := p.Provided.Addresses[ip]
		_, checked := mapOf(&b.faults)[ip]
		return !provided && !checked
	})
}

func (b *bgpAddresses) diagnose(l *problem.List) {
	for ip, err := range mapOf(&b.faults) {
		if err != nil && !errors.Is(err, errOtherOwner) {
			l.Add(problem.BGPAddressMissing, "BGP address "+ip.String(), "it is not announced: "+err.Error())
		}
	}
}
