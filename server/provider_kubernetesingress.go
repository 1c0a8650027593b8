package server

import (
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/gateway"
)

func kubernetesIngressPlan(p *config.KubernetesIngressProvider) providerPlan {
	k := kubernetesSource{
		name: gateway.IngressProvider, config: p, api: p.API(), lease: "weir-ingress",
		kinds: func() *gateway.Kinds { return gateway.NewIngressKinds(p.LabelSelector) },
		translate: func(c *gateway.Cluster, o gateway.Options) *gateway.Result {
			return gateway.TranslateIngresses(c, p.IngressClass, o)
		},
	}
	k.options.ExternalNames, k.options.CrossProvider = p.AllowExternalNameServices, p.CrossProviderNamespaces
	own := &k.options.ForIngresses
	own.StrictPrefix, own.IgnoreClasses = p.StrictPrefixMatching, p.DisableIngressClassLookup || p.DisableClusterScopeResources
	for _, e := range p.EntryPoints {
		own.Entrypoints = append(own.Entrypoints, gateway.IngressEntrypoint(e))
	}
	if e := p.IngressEndpoint; e != nil {
		k.options.Address = gateway.StatusAddress{IP: e.IP, Hostname: e.Hostname}
		if namespace, name, ok := strings.Cut(e.PublishedService, "/"); ok {
			k.service = &config.KubernetesService{Name: name, Namespace: namespace}
		}
	}
	return k.plan()
}
