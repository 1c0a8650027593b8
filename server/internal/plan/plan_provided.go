package plan

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/network/portfilter"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/control"
)

// ProvidedAddresses are the addresses of Kubernetes Services.
type ProvidedAddresses struct {
	Filter    string        // the name of their port filter; empty without the provider
	Grace     time.Duration // how long a shutdown waits for kube-proxy's connections
	Addresses map[netip.Addr]ProvidedAddress
	OnNode    bool
	Node      NodeState // zero without addresses
}

// NodeState describes the Kubernetes Node that this process runs on.
type NodeState struct {
	IP                 netip.Addr
	Leaving            bool // it is cordoned or not ready
	NetworkUnavailable bool
}

// ProvidedAddress is a virtual IP, or a BGP address if it is routed.
type ProvidedAddress struct {
	portfilter.Address
	Pool       string
	Interface  string
	Ineligible string // why this node must not announce the address
	Reluctant  bool   // other nodes should be preferred
}

// Provide adds addresses to a plan that has just been compiled. It takes their local ports from the entrypoints, so the
// port of a rejected entrypoint stays closed.
func (p *Plan) Provide(settings ProvidedAddresses, all []ProvidedAddress) {
	p.Provided = settings
	p.Provided.Addresses = make(map[netip.Addr]ProvidedAddress, len(all))
	if p.BGP != nil {
		p.BGP = new(*p.BGP)
		p.BGP.Addresses = slices.Clone(p.BGP.Addresses)
	}
	local := p.providedPorts()
	for _, a := range all {
		a.Local = local[a.IP]
		p.Provided.Addresses[a.IP] = a
		if a.Routed {
			p.BGP.Addresses = append(p.BGP.Addresses, a.IP.String())
		} else {
			p.VirtualIPs = append(p.VirtualIPs, vip.Address{
				IP: a.IP, Interface: a.Interface, InterfaceKey: "pools." + a.Pool + ".interface", Beside: settings.Node.IP,
				Translated: settings.OnNode, Unassigned: a.Unassigned,
			})
		}
	}
}

// servicePort returns the port in the name of a Service's entrypoint, such as shop/db:5432/tcp4@kubernetesservice. It
// returns 0 for other entrypoints.
func servicePort(entrypoint string) uint16 {
	if !objectid.FromLoadBalancer(entrypoint) {
		return 0
	}
	_, rest, _ := strings.Cut(entrypoint, ":")
	number, _, _ := strings.Cut(rest, "/")
	port, _ := strconv.ParseUint(number, 10, 16) // 0 for another form
	return uint16(port)
}

// BoundAddrs returns the addresses of the entrypoint's sockets.
func (p Entrypoint) BoundAddrs() []netip.AddrPort {
	if p.PrivatePort == 0 {
		return p.Addrs
	}
	return []netip.AddrPort{netip.AddrPortFrom(p.Addrs[0].Addr(), p.PrivatePort)}
}

func (p *Plan) providedPorts() map[netip.Addr][]portfilter.Listener {
	ports := make(map[netip.Addr][]portfilter.Listener)
	for _, name := range control.SortedKeys(p.Entrypoints) {
		if !objectid.FromLoadBalancer(name) {
			continue
		}
		e := p.Entrypoints[name]
		ip, port := e.Addrs[0].Addr(), portfilter.Port{Protocol: syscall.IPPROTO_TCP, Number: e.Addrs[0].Port()}
		if e.UDP != nil {
			port.Protocol = syscall.IPPROTO_UDP
		}
		ports[ip] = append(ports[ip], portfilter.Listener{Port: port, Private: e.PrivatePort})
	}
	return ports
}
