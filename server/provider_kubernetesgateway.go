package server

import (
	"strconv"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/gateway"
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
	for _, name := range sortedKeys(cfg.EntryPoints) {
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
