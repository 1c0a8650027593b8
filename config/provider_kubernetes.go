package config

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
)

// KubernetesAPI says how a provider reaches the API server of a cluster, and what it reads there.
type KubernetesAPI struct {
	Endpoint, Token, CertAuthFilePath string
	Namespaces                        []string
}

func (p KubernetesAPI) check(c *checker, at string) {
	if u, err := url.Parse(p.Endpoint); p.Endpoint != "" && (err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http")) {
		c.fail(at+".endpoint", "not the URL of an API server", "write it like https://10.0.0.1:6443")
	}
}

// KubernetesService names a service.
type KubernetesService struct {
	Name      string `yaml:"name" need:"true" secret:"no" doc:"Name of the Kubernetes Service."`
	Namespace string `yaml:"namespace" secret:"no" doc:"Namespace of the Kubernetes Service. Default: weir's own namespace."`
}

// KubernetesGatewayProvider serves the routes of the Kubernetes Gateway API. The keys are those of Traefik.
type KubernetesGatewayProvider struct {
	Endpoint                string                   `yaml:"endpoint" secret:"url" doc:"URL of the Kubernetes API server. Default: the API server of the cluster that weir runs in, or of the file that KUBECONFIG names."`
	Token                   string                   `yaml:"token" secret:"all" doc:"Bearer token for the API server, or the path of a file that contains it. Default: the token of the pod's service account."`
	CertAuthFilePath        string                   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA certificate of the API server. Default: the CA certificate of the pod's service account."`
	Namespaces              []string                 `yaml:"namespaces" secret:"no" doc:"Namespaces to watch. Default: all namespaces."`
	LabelSelector           string                   `yaml:"labelSelector" secret:"no" doc:"Label selector that a GatewayClass must match, such as tier=edge."`
	StatusAddress           *KubernetesStatusAddress `yaml:"statusAddress" doc:"Address at which clients reach weir. weir publishes it in the status of Gateways."`
	Addresses               []netip.Prefix           `yaml:"addresses" doc:"Addresses or networks of this host to assign to Gateways. Each Gateway gets its own address, on which weir listens at the ports of the Gateway's listeners. Default: Gateways share the entrypoints in the files."`
	CrossProviderNamespaces []string                 `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose routes may use middlewares from the files through an ExtensionRef. An empty list allows no namespace. Default: all namespaces."`
	ThrottleDuration        Duration                 `yaml:"throttleDuration" doc:"Accepted for compatibility with Traefik, and has no effect. Use providersThrottleDuration."`
	ExperimentalChannel     bool                     `yaml:"experimentalChannel" doc:"Accepted for compatibility with Traefik, and has no effect. weir uses every route kind that the cluster has."`
	NativeLBByDefault       bool                     `yaml:"nativeLBByDefault" doc:"Accepted for compatibility with Traefik, and has no effect. weir always balances directly across a Service's pods."`
}

func (p *KubernetesGatewayProvider) check(c *checker, at string) { p.API().check(c, at) }

// KubernetesStatusAddress says where clients reach weir.
type KubernetesStatusAddress struct {
	IP       string             `yaml:"ip" secret:"no" doc:"IP address to publish in the status."`
	Hostname string             `yaml:"hostname" secret:"no" doc:"Host name to publish in the status."`
	Service  *KubernetesService `yaml:"service" doc:"Kubernetes Service in front of weir. Listeners then use the Service's ports, which the Service maps to the entrypoints."`
}

// API returns how to reach the API server.
func (p *KubernetesGatewayProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

// KubernetesIngressProvider serves the ingresses of a Kubernetes cluster. The keys are those of Traefik.
type KubernetesIngressProvider struct {
	Endpoint                     string           `yaml:"endpoint" secret:"url" doc:"URL of the Kubernetes API server. Default: the API server of the cluster that weir runs in, or of the file that KUBECONFIG names."`
	Token                        string           `yaml:"token" secret:"all" doc:"Bearer token for the API server, or the path of a file that contains it. Default: the token of the pod's service account."`
	CertAuthFilePath             string           `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA certificate of the API server. Default: the CA certificate of the pod's service account."`
	Namespaces                   []string         `yaml:"namespaces" secret:"no" doc:"Namespaces to watch. Default: all namespaces."`
	LabelSelector                string           `yaml:"labelSelector" secret:"no" doc:"Label selector that an Ingress must match, such as tier=edge."`
	IngressClass                 string           `yaml:"ingressClass" secret:"no" doc:"Name of an ingress class to serve, such as nginx, in addition to the IngressClasses with the controller github.com/weirlb/weir. If there is neither, weir serves the same Ingresses as Traefik: Ingresses without a class, and Ingresses of Traefik's classes."`
	IngressEndpoint              *IngressEndpoint `yaml:"ingressEndpoint" doc:"Address at which clients reach weir. weir publishes it in the status of Ingresses."`
	CrossProviderNamespaces      []string         `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose Ingresses and Services may refer to middlewares, TLS options and transports in annotations, such as auth@file. An empty list allows no namespace. Default: all namespaces."`
	ThrottleDuration             Duration         `yaml:"throttleDuration" doc:"Accepted for compatibility with Traefik, and has no effect. Use providersThrottleDuration."`
	AllowEmptyServices           bool             `yaml:"allowEmptyServices" doc:"Accepted for compatibility with Traefik, and has no effect. A Service without pods always responds with 503."`
	AllowExternalNameServices    bool             `yaml:"allowExternalNameServices" doc:"Uses the external name of an ExternalName Service as its server. Otherwise, such Services respond with 503. Anyone who can create such a Service can then reach every host that weir can reach."`
	DisableClusterScopeResources bool             `yaml:"disableClusterScopeResources" doc:"Ignores IngressClasses, and Ingresses that have an ingressClassName."`
	NativeLBByDefault            bool             `yaml:"nativeLBByDefault" doc:"Accepted for compatibility with Traefik, and has no effect. weir always balances directly across a Service's pods."`
	DisableIngressClassLookup    bool             `yaml:"disableIngressClassLookup" doc:"Ignores IngressClasses, and Ingresses that have an ingressClassName."`
	StrictPrefixMatching         bool             `yaml:"strictPrefixMatching" doc:"Makes a prefix match only whole path segments where weir matches paths as Traefik does: /a matches /a/b, but not /ab."`

	EntryPoints []IngressEntryPoint `yaml:",set" json:"-"` // set by the loader: the TCP entrypoints of the files, sorted
}

func (p *KubernetesIngressProvider) check(c *checker, at string) {
	p.API().check(c, at)
	if p.CrossProviderNamespaces == nil && c.cfg.Written(at+".crossProviderNamespaces") {
		p.CrossProviderNamespaces = []string{} // an empty list allows no namespace, an absent one all
	}
	p.EntryPoints = ingressEntryPoints(c)
	if e := p.IngressEndpoint; e != nil && e.PublishedService != "" && strings.Count(e.PublishedService, "/") != 1 {
		c.fail(at+".ingressEndpoint.publishedService", "not the name of a service", "write it like weir/weir: the namespace, then the name")
	}
}

func ingressEntryPoints(c *checker) (all []IngressEntryPoint) {
	defaults := c.defaultEntryPoints("tcp")
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		if e := c.cfg.EntryPoints[name]; e.Listen().Network == "tcp" && !objectid.HasProvider(name) {
			all = append(all, IngressEntryPoint{name, e.HTTP.TLS != nil, slices.Contains(defaults, name)})
		}
	}
	return all
}

// IngressEntryPoint is an entrypoint that can serve ingresses.
type IngressEntryPoint struct {
	Name    string
	TLS     bool // it has http.tls
	Default bool // it serves routers that name no entrypoint
}

// IngressEndpoint says where clients reach weir.
type IngressEndpoint struct {
	IP               string `yaml:"ip" secret:"no" doc:"IP address to publish in the status."`
	Hostname         string `yaml:"hostname" secret:"no" doc:"Host name to publish in the status."`
	PublishedService string `yaml:"publishedService" secret:"no" doc:"Kubernetes Service in front of weir, as NAMESPACE/NAME. weir publishes its addresses in the status."`
}

// API returns how to reach the API server.
func (p *KubernetesIngressProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

// KubernetesCRDProvider serves the routes that are written in Traefik's own kinds of objects. The keys are those of Traefik.
type KubernetesCRDProvider struct {
	Endpoint                     string   `yaml:"endpoint" secret:"url" doc:"URL of the Kubernetes API server. Default: the API server of the cluster that weir runs in, or of the file that KUBECONFIG names."`
	Token                        string   `yaml:"token" secret:"all" doc:"Bearer token for the API server, or the path of a file that contains it. Default: the token of the pod's service account."`
	CertAuthFilePath             string   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA certificate of the API server. Default: the CA certificate of the pod's service account."`
	Namespaces                   []string `yaml:"namespaces" secret:"no" doc:"Namespaces to watch. Default: all namespaces."`
	LabelSelector                string   `yaml:"labelSelector" secret:"no" doc:"Label selector that a route must match, such as tier=edge."`
	IngressClass                 string   `yaml:"ingressClass" secret:"no" doc:"Class of the routes to serve, given by their ingressClassName or their annotation kubernetes.io/ingress.class. Default: routes without a class, and routes of the class traefik."`
	AllowCrossNamespace          bool     `yaml:"allowCrossNamespace" doc:"Allows objects to refer to objects in other namespaces."`
	CrossProviderNamespaces      []string `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose objects may refer to objects in the files and in other providers, such as api@internal. An empty list allows no namespace. Default: all namespaces."`
	ThrottleDuration             Duration `yaml:"throttleDuration" doc:"Accepted for compatibility with Traefik, and has no effect. Use providersThrottleDuration."`
	AllowEmptyServices           bool     `yaml:"allowEmptyServices" doc:"Accepted for compatibility with Traefik, and has no effect. A Service without pods always responds with 503."`
	AllowExternalNameServices    bool     `yaml:"allowExternalNameServices" doc:"Uses the external name of an ExternalName Service as its server. Otherwise, such Services respond with 503. Anyone who can create such a Service can then reach every host that weir can reach."`
	NativeLBByDefault            bool     `yaml:"nativeLBByDefault" doc:"Accepted for compatibility with Traefik, and has no effect. weir always balances directly across a Service's pods."`
	SafeNaming                   bool     `yaml:"safeNaming" doc:"Names objects NAMESPACE_NAME instead of NAMESPACE-NAME, so that names from different namespaces cannot collide."`
	DefaultTLSNamespace          string   `yaml:"defaultTLSResourcesNamespace" secret:"no" doc:"The only namespace whose TLSOption and TLSStore named default apply to all routes. Default: any namespace."`
	DisableClusterScopeResources bool     `yaml:"disableClusterScopeResources" doc:"Accepted for compatibility with Traefik, and has no effect. This provider needs no cluster-scoped resources."`
}

func (p *KubernetesCRDProvider) check(c *checker, at string) {
	p.API().check(c, at)
	if p.CrossProviderNamespaces == nil && c.cfg.Written(at+".crossProviderNamespaces") {
		p.CrossProviderNamespaces = []string{} // an empty list allows no namespace, an absent one all
	}
}

// API returns how to reach the API server.
func (p *KubernetesCRDProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}
