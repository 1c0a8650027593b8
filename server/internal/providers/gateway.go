package providers

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// gatewaySettings holds everything that the Gateway API provider depends on. Its JSON is part of a saved checksum.
type gatewaySettings struct {
	*config.KubernetesGatewayProvider
	Entrypoints []gateway.Entrypoint
	TLS         map[string]any

	virtual []netip.Addr // the virtual IPs among the provider's addresses
}

func gatewayPlan(cfg *config.Config, isOwn func(netip.AddrPort) bool) providerPlan {
	c := *cfg.Providers.KubernetesGateway
	if c.CrossProviderNamespaces == nil && cfg.Written("providers.kubernetesGateway.crossProviderNamespaces") {
		c.CrossProviderNamespaces = []string{} // an empty list allows no namespace, but an absent list allows all
	}
	entrypoints, tls := gatewayEntrypoints(cfg), gatewayTLS(cfg.TLS.Options["default"])
	virtual := virtualIPsIn(c.Addresses, cfg.Cluster)
	ports := &portChecker{isOwn: isOwn, isVirtual: func(ip netip.Addr) bool { return slices.Contains(virtual, ip) }}
	k := kubernetesProvider{
		name: gateway.Provider, config: gatewaySettings{&c, entrypoints, tls, virtual}, api: c.API(),
		kinds: func() *gateway.Kinds { return gateway.NewKinds(c.LabelSelector) }, translate: gateway.Translate,
		afterSnapshot: ports.endRound, lease: "weir-gateway",
		options: gateway.Options{
			Entrypoints: entrypoints, TLS: tls, Pool: c.Addresses, Usable: ports.check,
			CrossProvider: c.CrossProviderNamespaces,
		},
	}
	if a := c.StatusAddress; a != nil {
		k.options.Address, k.service = gateway.StatusAddress{IP: a.IP, Hostname: a.Hostname}, a.Service
	}
	return k.plan()
}

func virtualIPsIn(networks []netip.Prefix, c *config.Cluster) (all []netip.Addr) {
	for _, a := range plan.VirtualIPs(c) {
		for _, ip := range append(a.Secondary, a.IP) {
			if slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) }) {
				all = append(all, ip)
			}
		}
	}
	return all
}

// gatewayEntrypoints returns the entrypoints that listeners can use: those that have a single port and are not dedicated.
func gatewayEntrypoints(cfg *config.Config) (all []gateway.Entrypoint) {
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		e := cfg.EntryPoints[name]
		if l := e.Listen(); l.First != 0 && l.First == l.Last && !e.Dedicated {
			all = append(all, gateway.Entrypoint{Name: name, UDP: l.Network == "udp", Port: int(l.First)})
		}
	}
	return all
}

// gatewayTLS returns the default TLS options in the form that providers emit. It omits client authentication, which
// each listener configures itself.
func gatewayTLS(o *config.TLSOptions) map[string]any {
	all := make(map[string]any)
	if o == nil {
		return all
	}
	for key, value := range map[string]string{"minVersion": o.MinVersion, "maxVersion": o.MaxVersion} {
		if value != "" {
			all[key] = value
		}
	}
	for key, list := range map[string][]string{
		"cipherSuites": o.CipherSuites, "curvePreferences": o.CurvePreferences, "alpnProtocols": o.ALPNProtocols,
	} {
		for _, value := range list {
			values, _ := all[key].([]any)
			all[key] = append(values, value)
		}
	}
	all["sniStrict"] = strconv.FormatBool(o.SniStrict)
	all["disableSessionTickets"] = strconv.FormatBool(o.DisableSessionTickets)
	return all
}

// portChecker tests whether weir can listen on the ports that a provider requests, before one makes a reload fail.
type portChecker struct {
	isOwn            func(netip.AddrPort) bool
	isVirtual        func(netip.Addr) bool // weir listens on the address even while another node has it
	usable, previous map[string]bool
	taken            bool // another program has one of the ports
	retry            *time.Timer
}

const portRetryInterval = 2 * time.Second

// endRound forgets the addresses that were not checked since the last call. weir closes them, so another program may
// take them. While a port is taken, it schedules a call of repeat.
func (c *portChecker) endRound(repeat func()) {
	c.usable, c.previous = make(map[string]bool), c.usable
	if c.retry != nil {
		c.retry.Stop()
	}
	if c.taken {
		c.retry = time.AfterFunc(portRetryInterval, repeat)
	}
	c.taken = false
}

// mayListenOn reports whether this process, or the one that it replaces, may listen on an address. It is safe on any
// goroutine.
func (m *Manager) mayListenOn(a netip.AddrPort) bool {
	v := m.topology.View()
	if v.Engine == nil {
		return m.loop.Inherited
	}
	for _, e := range v.Plan.Entrypoints {
		if slices.Contains(e.BoundAddrs(), a) {
			return true
		}
	}
	return slices.Contains(v.DrainingUDP, a)
}

// check returns why weir cannot listen on an address, in which port 0 means any port. An address that weir has opened
// is not tested again.
func (c *portChecker) check(a netip.AddrPort, udp bool) error {
	key := fmt.Sprint(a, udp)
	if c.usable[key] || c.previous[key] {
		c.usable[key] = true
		return nil
	}
	switch err := tryBind(a, udp, c.isOwn(a), c.isVirtual(a.Addr())); {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("this machine does not have the address %s", a.Addr())
	case errors.Is(err, syscall.EADDRINUSE):
		c.taken = true
		return fmt.Errorf("another program uses port %d", a.Port())
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("weir may not listen on port %d: it needs the capability NET_BIND_SERVICE", a.Port())
	case err != nil:
		return fmt.Errorf("listen on %s: %w", a, err)
	}
	if c.usable == nil {
		c.usable = make(map[string]bool)
	}
	c.usable[key] = true
	return nil
}

// tryBind binds a socket and closes it. It does not listen, so it takes no connection from a running weir process.
// With shared, it succeeds next to sockets that have SO_REUSEPORT, as weir's have.
func tryBind(a netip.AddrPort, udp, shared, nonLocal bool) error {
	const soReusePort = 15
	family, kind := syscall.AF_INET6, syscall.SOCK_STREAM
	var address syscall.Sockaddr = &syscall.SockaddrInet6{Port: int(a.Port()), Addr: a.Addr().As16()}
	if a.Addr().Is4() {
		family, address = syscall.AF_INET, &syscall.SockaddrInet4{Port: int(a.Port()), Addr: a.Addr().As4()}
	}
	if udp {
		kind = syscall.SOCK_DGRAM
	}
	fd, err := syscall.Socket(family, kind|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	enable := func(option int) error { return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, option, 1) }
	if shared {
		err = enable(soReusePort)
	}
	if shared || !udp {
		err = cmp.Or(err, enable(syscall.SO_REUSEADDR))
	}
	if nonLocal {
		err = cmp.Or(err, syscall.SetsockoptInt(fd, syscall.SOL_IP, syscall.IP_FREEBIND, 1))
	}
	return cmp.Or(err, syscall.Bind(fd, address))
}
