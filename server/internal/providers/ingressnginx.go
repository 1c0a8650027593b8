package providers

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/gateway"
)

// ingressSettings holds what an Ingress provider depends on outside its own section.
type ingressSettings struct {
	TLS                map[string]any
	MutualTLS, Guarded []string
	OtherClass         *string `json:"-"` // it affects only warnings, so saved results stay valid
}

// addIngressOptions describes the entrypoints to an Ingress provider.
func addIngressOptions(o *gateway.Options, cfg *config.Config, all []config.IngressEntryPoint) ingressSettings {
	own := &o.ForIngresses
	for _, e := range all {
		own.Entrypoints = append(own.Entrypoints, gateway.IngressEntrypoint(e))
		settings, name := cfg.EntryPoints[e.Name].HTTP, "default"
		if settings.TLS != nil {
			name = cmp.Or(settings.TLS.Options, name)
		}
		options := cfg.TLS.Options[name]
		mutual := objectid.HasProvider(name) || // a provider's options may change at any time
			(options != nil && options.ClientAuth != nil &&
				strings.HasPrefix(options.ClientAuth.ClientAuthType, "Require"))
		if mutual {
			own.MutualTLS = append(own.MutualTLS, e.Name)
		}
		if mutual || len(settings.Middlewares) > 0 {
			own.Guarded = append(own.Guarded, e.Name)
		}
	}
	o.TLS = gatewayTLS(cfg.TLS.Options["default"])
	return ingressSettings{TLS: o.TLS, MutualTLS: own.MutualTLS, Guarded: own.Guarded}
}

func ingressNginxPlan(cfg *config.Config) providerPlan {
	c := cfg.Providers.KubernetesIngressNGINX
	flags := nginxOptions(c)
	if other := cfg.Providers.KubernetesIngress; other != nil {
		flags.OtherClass = new(other.IngressClass)
	}
	k := kubernetesProvider{
		name: gateway.NginxProvider, api: c.API(), lease: "weir-ingress-nginx",
		options: gateway.Options{
			ExternalNames: !c.DisableSvcExternalName, CrossProvider: append([]string{}, c.CrossProviderNamespaces...),
			Entrypoints: gatewayEntrypoints(cfg),
		},
		kinds: func() *gateway.Kinds { return gateway.NewNginxKinds(c.WatchNamespaceSelector) },
		translate: func(cluster *gateway.Cluster, o gateway.Options) *gateway.Result {
			return gateway.TranslateNginx(cluster, flags, o)
		},
	}
	settings := addIngressOptions(&k.options, cfg, c.EntryPoints)
	settings.OtherClass = flags.OtherClass
	k.config = []any{c, k.options.Entrypoints, settings}
	if namespace, name, ok := strings.Cut(c.PublishService, "/"); ok {
		k.service = &config.KubernetesService{Name: name, Namespace: namespace}
	}
	return k.plan()
}

func nginxOptions(c *config.KubernetesIngressNGINXProvider) gateway.NginxOptions {
	o := gateway.NginxOptions{
		Class: c.IngressClass, Controller: c.ControllerClass, ClassByName: c.IngressClassByName,
		WithoutClass: c.WatchIngressWithoutClass, Namespace: c.WatchNamespace,
		SelectsNamespaces: c.WatchNamespaceSelector != "", HTTP: c.HTTPEntryPoint, HTTPS: c.HTTPSEntryPoint,
		Addresses: c.PublishStatusAddress, ConfigMap: c.ConfigMap, TCPServices: c.TCPServicesConfigMap,
		UDPServices: c.UDPServicesConfigMap, DefaultCertificate: c.DefaultSSLCertificate,
		DefaultBackend: c.DefaultBackendService,
		Keys: map[string]string{
			"allow-snippet-annotations":       strconv.FormatBool(c.AllowSnippetAnnotations),
			"allow-cross-namespace-resources": strconv.FormatBool(c.AllowCrossNamespaceResources),
			"global-allowed-response-headers": strings.Join(c.GlobalAllowedResponseHeaders, ","),
			"global-auth-url":                 c.GlobalAuthURL,
			"custom-http-errors":              strings.Join(c.CustomHTTPErrors, ","),
			"proxy-body-size":                 strconv.Itoa(c.ProxyBodySize),
			"proxy-connect-timeout":           strconv.Itoa(c.ProxyConnectTimeout),
			"proxy-read-timeout":              strconv.Itoa(c.ProxyReadTimeout),
			"proxy-next-upstream":             c.ProxyNextUpstream,
			"proxy-next-upstream-tries":       strconv.Itoa(c.ProxyNextUpstreamTries),
			"proxy-next-upstream-timeout":     strconv.Itoa(c.ProxyNextUpstreamTimeout),
			"upstream-keepalive-timeout":      strconv.Itoa(c.UpstreamKeepaliveTimeout),
		},
	}
	if s := c.IPAllowListStrategy; s != nil {
		o.IPStrategy = &dynamic.IPStrategy{TrustedProxies: s.TrustedProxies, Depth: s.Depth, IPv6Subnet: s.IPv6Subnet}
		for _, network := range s.ExcludedIPs {
			o.IPStrategy.ExcludedIPs = append(o.IPStrategy.ExcludedIPs, network.String())
		}
	}
	return o
}
