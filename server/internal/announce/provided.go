package announce

import (
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/portfilter"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
)

const (
	// filterCheckInterval is how often the routes and addresses are checked, because other programs can change them.
	filterCheckInterval = time.Second
	// translatedPoll is how often a shutdown counts kube-proxy's connections.
	translatedPoll = 250 * time.Millisecond
)

// providedAddresses decides whether this node may announce the addresses of Kubernetes Services. It announces none
// before its ports are filtered. Only the control goroutine may call setPlan and awaitsConnections.
type providedAddresses struct {
	loop    *control.Loop
	sweeper *sweep.Sweeper
	health  *nodeHealth
	changed chan struct{} // nil until run has started

	plan    atomic.Pointer[plan.ProvidedAddresses] // nil until a plan has the provider
	faults  atomic.Pointer[map[netip.Addr]error]   // the last result of the filter
	applied atomic.Pointer[plan.ProvidedAddresses] // the source of that result

	counting bool        // count has started
	drained  atomic.Bool // count has found no connection
}

func (p *providedAddresses) setPlan(next *plan.ProvidedAddresses) {
	if p.plan.Load() == next || (p.changed == nil && next.Filter == "") {
		return
	}
	p.plan.Store(next)
	p.sweeper.SetPublicPorts(publicPorts(next))
	if p.changed == nil {
		p.changed = make(chan struct{}, 1)
		p.loop.Go(p.run)
		p.loop.Every(nodeHealthInterval, p.health.check)
	}
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

func (p *providedAddresses) all() map[netip.Addr]plan.ProvidedAddress {
	if current := p.plan.Load(); current != nil {
		return current.Addresses
	}
	return nil
}

// publicPorts returns the public port for each private TCP address.
func publicPorts(p *plan.ProvidedAddresses) map[netip.AddrPort]uint16 {
	ports := make(map[netip.AddrPort]uint16)
	for ip, a := range p.Addresses {
		for _, l := range a.Local {
			if l.Private != 0 && l.Protocol == syscall.IPPROTO_TCP {
				ports[netip.AddrPortFrom(ip, l.Private)] = l.Number
			}
		}
	}
	return ports
}

// boundAddr returns the destination that a client's packet has when it reaches the host's firewall.
func (p *providedAddresses) boundAddr(network string, public netip.AddrPort) netip.AddrPort {
	for _, l := range p.all()[public.Addr()].Local {
		if l.Number == public.Port() && (l.Protocol == syscall.IPPROTO_UDP) == (network == "udp") {
			return netip.AddrPortFrom(public.Addr(), l.Bound().Number)
		}
	}
	return public
}

// run maintains the port filter until the server ends.
func (p *providedAddresses) run() {
	for p.loop.Context().Err() == nil {
		name := p.plan.Load().Filter
		if name == "" {
			p.wait()
			continue
		}
		filter := portfilter.New(name, p.loop.Log)
		p.maintain(filter, name)
		if p.loop.Phase().Serving() { // otherwise the filter belongs to the other process of an upgrade
			if err := filter.Remove(); err != nil {
				p.loop.Log.Warn("cannot remove the port filter of the Kubernetes Services", "table", name, "error", err)
			}
		}
		filter.Close()
	}
}

// maintain updates a filter for as long as the plan has its name.
func (p *providedAddresses) maintain(filter *portfilter.Filter, name string) {
	defer p.faults.Store(nil)
	role, failing := p.loop.Phase().Role, false
	for ; p.loop.Context().Err() == nil && p.plan.Load().Filter == name; p.wait() {
		if current := p.loop.Phase().Role; current != role {
			role = current
			filter.Invalidate() // the other process may have changed it
		}
		if role == control.Replaced {
			filter.Close() // its backup would drop the ports that the successor adds
		}
		if role == control.Replaced || (role == control.Standby && len(p.all()) == 0) { // it may lack a result yet
			continue
		}
		var addrs []portfilter.Address
		wanted := p.plan.Load()
		for _, a := range wanted.Addresses {
			addrs = append(addrs, a.Address)
		}
		faults, err := filter.Set(addrs, time.Now())
		if err != nil && !failing {
			p.loop.Log.Error("cannot update the port filter of the Kubernetes Services; retrying", "error", err)
		}
		failing = err != nil
		p.faults.Store(&faults)
		p.applied.Store(wanted)
		p.loop.Wake()
	}
}

func (p *providedAddresses) wait() {
	select {
	case <-p.changed:
	case <-time.After(filterCheckInterval):
	case <-p.loop.Context().Done():
	}
}

// awaitsFilter reports whether an unassigned address is about to be assigned, and is not filtered yet.
func (p *providedAddresses) awaitsFilter() bool {
	applied := p.applied.Load()
	for ip, a := range p.all() {
		if applied != nil && applied.Addresses[ip].Unassigned && !a.Unassigned {
			return true
		}
	}
	return false
}

// fault returns the filter's result for an address.
func (p *providedAddresses) fault(ip netip.Addr) (known bool, err error) {
	if faults := p.faults.Load(); faults != nil {
		err, known = (*faults)[ip]
	}
	return known, err
}

// conditions returns whether this node may announce an address.
func (p *providedAddresses) conditions(ip netip.Addr) vip.Conditions {
	a := p.all()[ip]
	known, err := p.fault(ip)
	penalty, compared := p.health.penalty(a)
	c := vip.Conditions{Failure: a.Ineligible, Unknown: !known || !compared, Penalty: uint16(penalty), Proven: true}
	if err != nil {
		c.Failure = err.Error()
	}
	return c
}

// impaired reports whether this node's path to the pods behind an address may be broken.
func (p *providedAddresses) impaired(ip netip.Addr) bool {
	a, provided := p.all()[ip]
	penalty, _ := p.health.penalty(a)
	return provided && penalty >= viewStale
}

// attach sets the conditions of the provided virtual IPs, and returns its argument.
func (p *providedAddresses) attach(addrs []vip.Address) []vip.Address {
	for i := range addrs {
		ip := addrs[i].IP
		if _, provided := p.all()[ip]; provided {
			addrs[i].Conditions = func() vip.Conditions { return p.conditions(ip) }
		}
	}
	return addrs
}

// restrict returns the BGP routes that the conditions allow.
func (p *providedAddresses) restrict(routes map[netip.Addr]bgp.Preference) map[netip.Addr]bgp.Preference {
	if len(p.all()) > 0 {
		routes = maps.Clone(routes)
	}
	for ip := range p.all() {
		preference, announced := routes[ip]
		if !announced {
			continue
		}
		switch c := p.conditions(ip); {
		case c.Failure != "" || c.Unknown:
			delete(routes, ip)
		case c.Penalty > uint16(nodeLeaving) && preference != bgp.Draining:
			routes[ip] = bgp.Backup
		case c.Penalty > 0 && preference == bgp.Normal:
			routes[ip] = bgp.Degraded
		}
	}
	return routes
}

// Pending implements control.Waiter. A successor that took over earlier would withdraw the BGP routes for a moment.
func (a *Announcer) Pending() []string {
	if a.local.unchecked(a.topology.Plan()) {
		return []string{"adding the BGP addresses"}
	}
	for ip := range a.topology.Plan().Provided.Addresses {
		if known, _ := a.provided.fault(ip); !known {
			return []string{"loading the port filter of the Kubernetes Services"}
		}
	}
	return nil
}

// diagnose reports the addresses that this host cannot serve.
func (p *providedAddresses) diagnose(l *problem.List) {
	p.health.diagnose(l)
	for ip := range p.all() {
		if _, err := p.fault(ip); err != nil {
			l.Add(problem.AddressUnusable, "address "+ip.String(), err.Error())
		}
	}
}

// explain corrects the diagnosis of a virtual IP. It is normal that only some nodes are eligible for a Service.
func (p *providedAddresses) explain(d vip.Diagnosis) vip.Diagnosis {
	if _, provided := p.all()[d.IP]; !provided {
		return d
	}
	switch failure := p.conditions(d.IP).Failure; {
	case failure != "" && d.Owned:
		d.Fault = ""
	case failure != "":
		d.Fault = failure
	}
	return d
}

// AwaitsServices reports whether a shutdown must still wait for the traffic that kube-proxy carries.
func (a *Announcer) AwaitsServices(now time.Time) bool {
	phase, p := a.loop.Phase(), &a.provided
	switch waited := now.Sub(phase.StopAt); {
	case len(p.all()) == 0 || !phase.Serving():
		return false
	case a.AwaitsMove(now), a.routes.speaker != nil && waited < 2*routeWithdrawal:
		return true
	case waited >= p.plan.Load().Grace:
		return false
	}
	return a.OwnsVirtualIP() || p.awaitsConnections()
}

// Attracts reports whether clients still reach the entrypoint of a Service on a stopping node.
func (a *Announcer) Attracts(entrypoint string, now time.Time) bool {
	if !objectid.FromLoadBalancer(entrypoint) {
		return false
	}
	ip := a.topology.Plan().Entrypoints[entrypoint].Addrs[0].Addr()
	if a.provided.all()[ip].Routed {
		return now.Sub(a.loop.Phase().StopAt) < 2*routeWithdrawal
	}
	return a.probeRequests().Owned[ip]
}

// awaitsConnections must not be called while new clients are still being redirected to other nodes.
func (p *providedAddresses) awaitsConnections() bool {
	if !p.counting {
		p.counting = true
		p.loop.Go(p.count)
	}
	return !p.drained.Load()
}

// count returns when kube-proxy carries no connection that depends on this process, or on a Node that is leaving.
func (p *providedAddresses) count() {
	defer p.drained.Store(true)
	isHere := func(ip netip.Addr) bool {
		a := p.all()[ip]
		endangered := !a.Unassigned || p.plan.Load().Node.Leaving
		return endangered && len(a.Translated) > 0 && (a.Routed || p.sweeper.Presence(ip) >= sweep.Shared)
	}
	for first := true; slices.ContainsFunc(slices.Collect(maps.Keys(p.all())), isHere); first = false {
		began := time.Now()
		open, err := sweep.Translated(isHere)
		switch {
		case err != nil:
			p.loop.Log.Warn("cannot wait for the connections that kube-proxy carries", "error", err)
		case first && len(open) > 0:
			p.loop.Log.Info("waiting for the connections that kube-proxy carries", "connections", len(open))
		}
		if len(open) == 0 || backoff.Sleep(p.loop.Context(), max(translatedPoll, 4*time.Since(began))) != nil {
			return
		}
	}
}
