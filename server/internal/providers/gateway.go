package providers

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/server/internal/control"
)

// gatewaySettings are all that a provider of the Gateway API depends on.
type gatewaySettings struct {
	*config.KubernetesGatewayProvider
	Entrypoints []gateway.Entrypoint
	TLS         map[string]any
}

func kubernetesGatewayPlan(cfg *config.Config) providerPlan {
	p, entrypoints, tls := cfg.Providers.KubernetesGateway, gatewayEntrypoints(cfg), gatewayTLS(cfg.TLS.Options["default"])
	if p.CrossProviderNamespaces == nil && cfg.Written("providers.kubernetesGateway.crossProviderNamespaces") {
		own := *p
		own.CrossProviderNamespaces = []string{} // an empty list allows no namespace, an absent one all
		p = &own
	}
	k := kubernetesSource{
		name: gateway.Provider, config: gatewaySettings{p, entrypoints, tls}, api: p.API(), lease: "weir-gateway",
		kinds:   func() *gateway.Kinds { return gateway.NewKinds(p.LabelSelector) },
		options: gateway.Options{Entrypoints: entrypoints, TLS: tls, Pool: p.Addresses, Usable: new(portChecker).check}, translate: gateway.Translate,
	}
	k.options.CrossProvider = p.CrossProviderNamespaces
	if a := p.StatusAddress; a != nil {
		k.options.Address, k.service = gateway.StatusAddress{IP: a.IP, Hostname: a.Hostname}, a.Service
	}
	return k.plan()
}

// gatewayEntrypoints returns the entrypoints that listeners can use: those with one port.
func gatewayEntrypoints(cfg *config.Config) (all []gateway.Entrypoint) {
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		if l := cfg.EntryPoints[name].Listen(); l.First != 0 && l.First == l.Last {
			all = append(all, gateway.Entrypoint{Name: name, UDP: l.Network == "udp", Port: int(l.First)})
		}
	}
	return all
}

// gatewayTLS returns the default TLS settings as providers write them, but for the certificates of clients: listeners have their own.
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
	for key, list := range map[string][]string{"cipherSuites": o.CipherSuites, "curvePreferences": o.CurvePreferences, "alpnProtocols": o.ALPNProtocols} {
		var texts []any
		for _, text := range list {
			texts = append(texts, text)
		}
		if len(texts) > 0 {
			all[key] = texts
		}
	}
	all["sniStrict"], all["disableSessionTickets"] = strconv.FormatBool(o.SniStrict), strconv.FormatBool(o.DisableSessionTickets)
	return all
}

// portChecker finds out whether weir can listen on ports that others ask for, before a reload fails because of them.
type portChecker struct{ usable map[string]bool }

// check returns why weir cannot listen on an address; port 0 stands for any. What was usable once is not checked again: weir has opened it.
func (c *portChecker) check(a netip.AddrPort, udp bool) error {
	const most = 10000
	key := fmt.Sprint(a, udp)
	if c.usable[key] {
		return nil
	}
	switch err := tryBind(a, udp); {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("this machine does not have the address %s", a.Addr())
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("another program uses port %d", a.Port())
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("weir may not listen on port %d: it needs the capability NET_BIND_SERVICE", a.Port())
	case err != nil:
		return fmt.Errorf("listen on %s: %w", a, err)
	}
	if c.usable == nil || len(c.usable) >= most {
		c.usable = make(map[string]bool)
	}
	c.usable[key] = true
	return nil
}

// tryBind binds a socket and closes it. It does not listen, so it takes no connection from a weir that does already.
func tryBind(a netip.AddrPort, udp bool) error {
	const reusePort = 15 // SO_REUSEPORT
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
	if err := errors.Join(syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1), syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, reusePort, 1)); err != nil {
		return err
	}
	return syscall.Bind(fd, address)
}
