package server

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/gateway"
)

func kubernetesCRDPlan(p *config.KubernetesCRDProvider) providerPlan {
	k := kubernetesSource{
		name: gateway.CustomProvider, config: p, api: p.API(), options: gateway.Options{ExternalNames: p.AllowExternalNameServices, CrossProvider: p.CrossProviderNamespaces},
		kinds: func() *gateway.Kinds { return gateway.NewCustomKinds(p.LabelSelector) },
		translate: func(c *gateway.Cluster, o gateway.Options) *gateway.Result {
			own := gateway.CustomOptions{Class: p.IngressClass, CrossNamespace: p.AllowCrossNamespace, TLSNamespace: p.DefaultTLSNamespace, SafeNaming: p.SafeNaming}
			return gateway.TranslateCustoms(c, own, o)
		},
	}
	return k.plan()
}
