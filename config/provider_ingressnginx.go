package config

import (
	"maps"
	"slices"
	"strings"
)

// KubernetesIngressNGINXProvider replaces ingress-nginx. It has Traefik's keys, and keys for the controller's flags.
type KubernetesIngressNGINXProvider struct {
	Endpoint                 string   `yaml:"endpoint" secret:"url" doc:"URL of the Kubernetes API server. Default: the API server of the cluster that weir runs in, or of the file that KUBECONFIG names."`
	Token                    string   `yaml:"token" secret:"all" doc:"Bearer token for the API server, or the path of a file that contains it. Default: the token of the pod's service account."`
	CertAuthFilePath         string   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA certificate of the API server. Default: the CA certificate of the pod's service account."`
	WatchNamespace           string   `yaml:"watchNamespace" secret:"no" doc:"The only namespace whose Ingresses are served. Default: all namespaces."`
	WatchNamespaceSelector   string   `yaml:"watchNamespaceSelector" secret:"no" doc:"Label selector for the namespaces whose Ingresses are served."`
	IngressClass             string   `yaml:"ingressClass" secret:"no" doc:"Value of the annotation kubernetes.io/ingress.class to serve."`
	ControllerClass          string   `yaml:"controllerClass" secret:"no" doc:"Controller of the IngressClasses to serve."`
	IngressClassByName       bool     `yaml:"ingressClassByName" doc:"Also serves the IngressClass with the name in ingressClass, whatever its controller."`
	WatchIngressWithoutClass bool     `yaml:"watchIngressWithoutClass" doc:"Also serves Ingresses without a class."`
	PublishService           string   `yaml:"publishService" secret:"no" doc:"Kubernetes Service in front of weir, as NAMESPACE/NAME. weir publishes its addresses in the status of Ingresses."`
	PublishStatusAddress     []string `yaml:"publishStatusAddress" secret:"no" doc:"IP addresses or host names to publish in the status of Ingresses."`
	HTTPEntryPoint           string   `yaml:"httpEntryPoint" secret:"no" doc:"Entrypoint for HTTP requests. Default: the default entrypoints, except httpsEntryPoint."`
	HTTPSEntryPoint          string   `yaml:"httpsEntryPoint" secret:"no" doc:"Entrypoint for HTTPS requests. Default: the default entrypoints, except httpEntryPoint."`

	ConfigMap             string `yaml:"configMap" secret:"no" doc:"ConfigMap of ingress-nginx, as NAMESPACE/NAME. Its keys take precedence over the keys of this provider. While it is missing, all requests are refused."`
	TCPServicesConfigMap  string `yaml:"tcpServicesConfigMap" secret:"no" doc:"ConfigMap that maps TCP ports to Services, as NAMESPACE/NAME. Each port needs an entrypoint."`
	UDPServicesConfigMap  string `yaml:"udpServicesConfigMap" secret:"no" doc:"ConfigMap that maps UDP ports to Services, as NAMESPACE/NAME. Each port needs an entrypoint."`
	DefaultSSLCertificate string `yaml:"defaultSSLCertificate" secret:"no" doc:"Secret with the certificate for hosts that have none, as NAMESPACE/NAME."`
	DefaultBackendService string `yaml:"defaultBackendService" secret:"no" doc:"Service for requests that match no Ingress, and for error pages, as NAMESPACE/NAME."`

	AllowSnippetAnnotations      bool        `yaml:"allowSnippetAnnotations" doc:"Translates snippet annotations. Otherwise, an Ingress with a snippet refuses all requests."`
	AllowCrossNamespaceResources bool        `yaml:"allowCrossNamespaceResources" doc:"Allows annotations to name Secrets and ConfigMaps in other namespaces."`
	CrossProviderNamespaces      []string    `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose Ingresses and Services may refer to middlewares, TLS options and transports in Traefik's annotations, such as auth@file. Default: no namespace."`
	DisableSvcExternalName       bool        `yaml:"disableSvcExternalName" doc:"Makes ExternalName Services respond with 503, and ignores mirror-target. Otherwise, anyone who can create such a Service can reach every host that weir can reach."`
	GlobalAllowedResponseHeaders []string    `yaml:"globalAllowedResponseHeaders" secret:"no" doc:"Response headers that the annotation custom-headers may set. Default: all headers."`
	GlobalAuthURL                string      `yaml:"globalAuthURL" secret:"url" doc:"Default of the annotation auth-url."`
	IPAllowListStrategy          *IPStrategy `yaml:"ipAllowListStrategy" doc:"Selects the client address for the source range annotations. Default: the client behind the entrypoint's trusted proxies."`
	CustomHTTPErrors             []string    `yaml:"customHTTPErrors" secret:"no" doc:"Default of the annotation custom-http-errors."`
	ProxyBodySize                int         `yaml:"proxyBodySize" min:"0" doc:"Default of the annotation proxy-body-size, in bytes. 0 means no limit."`
	ProxyConnectTimeout          int         `yaml:"proxyConnectTimeout" min:"0" doc:"Default of the annotation proxy-connect-timeout, in seconds."`
	ProxyReadTimeout             int         `yaml:"proxyReadTimeout" min:"0" doc:"Default of the annotation proxy-read-timeout, in seconds."`
	ProxyNextUpstream            string      `yaml:"proxyNextUpstream" secret:"no" doc:"Default of the annotation proxy-next-upstream."`
	ProxyNextUpstreamTries       int         `yaml:"proxyNextUpstreamTries" min:"0" doc:"Default of the annotation proxy-next-upstream-tries."`
	ProxyNextUpstreamTimeout     int         `yaml:"proxyNextUpstreamTimeout" min:"0" doc:"Default of the annotation proxy-next-upstream-timeout, in seconds."`
	UpstreamKeepaliveTimeout     int         `yaml:"upstreamKeepaliveTimeout" min:"0" doc:"Number of seconds after which an idle connection to a pod is closed."`

	ThrottleDuration       Duration `yaml:"throttleDuration" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ClientBodyBufferSize   int      `yaml:"clientBodyBufferSize" min:"0" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ProxyBuffering         bool     `yaml:"proxyBuffering" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ProxyBufferSize        int      `yaml:"proxyBufferSize" min:"0" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ProxyBuffersNumber     int      `yaml:"proxyBuffersNumber" min:"0" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ProxyRequestBuffering  bool     `yaml:"proxyRequestBuffering" doc:"Accepted for compatibility with Traefik, and has no effect."`
	ProxySendTimeout       int      `yaml:"proxySendTimeout" min:"0" doc:"Accepted for compatibility with Traefik, and has no effect."`
	StrictValidatePathType bool     `yaml:"strictValidatePathType" doc:"Accepted for compatibility with Traefik, and has no effect."`

	EntryPoints []IngressEntryPoint `yaml:",set" json:"-"` // set by the loader: the TCP entrypoints of the files, sorted
}

func (p *KubernetesIngressNGINXProvider) setDefaults() {
	*p = KubernetesIngressNGINXProvider{
		IngressClass: "nginx", ControllerClass: "k8s.io/ingress-nginx", ProxyBodySize: 1 << 20, ProxyConnectTimeout: 5,
		ProxyReadTimeout: 60, ProxyNextUpstream: "error timeout", ProxyNextUpstreamTries: 3,
		UpstreamKeepaliveTimeout: 60,
	}
}

// objects returns the names of Kubernetes objects by key.
func (p *KubernetesIngressNGINXProvider) objects() map[string]string {
	all := map[string]string{
		"publishService": p.PublishService, "configMap": p.ConfigMap, "tcpServicesConfigMap": p.TCPServicesConfigMap,
		"udpServicesConfigMap": p.UDPServicesConfigMap, "defaultSSLCertificate": p.DefaultSSLCertificate,
		"defaultBackendService": p.DefaultBackendService,
	}
	maps.DeleteFunc(all, func(_, name string) bool { return name == "" })
	return all
}

func (p *KubernetesIngressNGINXProvider) check(c *checker, at string) {
	p.API().check(c, at)
	p.IPAllowListStrategy.check(c, at+".ipAllowListStrategy")
	p.EntryPoints = ingressEntryPoints(c)
	objects := p.objects()
	for _, key := range sortedKeys(objects) {
		if namespace, name, _ := strings.Cut(objects[key], "/"); namespace == "" || name == "" {
			c.fail(at+"."+key, "is not the name of a Kubernetes object", "write NAMESPACE/NAME")
		}
	}
	for _, e := range [][2]string{{"httpEntryPoint", p.HTTPEntryPoint}, {"httpsEntryPoint", p.HTTPSEntryPoint}} {
		named := func(own IngressEntryPoint) bool { return own.Name == e[1] }
		if e[1] != "" && !slices.ContainsFunc(p.EntryPoints, named) {
			c.failf(at+"."+e[0], "entryPoints has no TCP entrypoint %q", abbreviated(e[1]))
		}
	}
}

// API returns how to reach the API server. The namespaces include every object that the provider's keys name.
func (p *KubernetesIngressNGINXProvider) API() KubernetesAPI {
	api := KubernetesAPI{Endpoint: p.Endpoint, Token: p.Token, CertAuthFilePath: p.CertAuthFilePath}
	if p.WatchNamespace != "" {
		watched := map[string]bool{p.WatchNamespace: true}
		for _, name := range p.objects() {
			namespace, _, _ := strings.Cut(name, "/")
			watched[namespace] = true
		}
		api.Namespaces = sortedKeys(watched)
	}
	return api
}
