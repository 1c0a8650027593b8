package config

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// KubernetesAPI says how a provider reaches the API server of a cluster, and what it reads there.
type KubernetesAPI struct {
	Endpoint, Token, CertAuthFilePath string
	Namespaces                        []string
}

func (p KubernetesAPI) check(c *checker, at string) {
	if u, err := url.Parse(p.Endpoint); p.Endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http") {
		c.fail(at+".endpoint", "not the URL of an API server", "write it like https://10.0.0.1:6443")
	}
}

// KubernetesService names a service.
type KubernetesService struct {
	Name      string `yaml:"name" need:"true" secret:"no" doc:"Name of the service."`
	Namespace string `yaml:"namespace" secret:"no" doc:"Its namespace; default: that of weir."`
}

// KubernetesGatewayProvider serves the routes of the Kubernetes Gateway API. The keys are those of Traefik.
type KubernetesGatewayProvider struct {
	Endpoint                string                   `yaml:"endpoint" secret:"url" doc:"URL of the API server; default: that of the cluster weir runs in, or of the file that KUBECONFIG names."`
	Token                   string                   `yaml:"token" secret:"all" doc:"Token for the API server, or the path of a file that has it; default: that of the pod's service account."`
	CertAuthFilePath        string                   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA of the API server; default: that of the service account."`
	Namespaces              []string                 `yaml:"namespaces" secret:"no" doc:"Namespaces whose objects are used; default: all."`
	LabelSelector           string                   `yaml:"labelSelector" secret:"no" doc:"Labels that a GatewayClass must have, such as tier=edge."`
	StatusAddress           *KubernetesStatusAddress `yaml:"statusAddress" doc:"Where clients reach weir: the addresses in the status of gateways."`
	Addresses               []netip.Prefix           `yaml:"addresses" doc:"Addresses or networks of this machine for gateways. Each gateway gets an address of its own, and weir listens there on the ports of its listeners. Default: gateways share the entrypoints of the files."`
	CrossProviderNamespaces []string                 `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose routes may use middlewares of the files by ExtensionRef; an empty list means none. Default: all."`
	ThrottleDuration        Duration                 `yaml:"throttleDuration" doc:"No effect: see providersThrottleDuration."`
	ExperimentalChannel     bool                     `yaml:"experimentalChannel" doc:"No effect: all kinds of routes that the cluster has are used."`
	NativeLBByDefault       bool                     `yaml:"nativeLBByDefault" doc:"No effect: weir balances the pods of a service itself."`
}

func (p *KubernetesGatewayProvider) check(c *checker, at string) { p.API().check(c, at) }

// KubernetesStatusAddress says where clients reach weir.
type KubernetesStatusAddress struct {
	IP       string             `yaml:"ip" secret:"no" doc:"An IP address."`
	Hostname string             `yaml:"hostname" secret:"no" doc:"A host name."`
	Service  *KubernetesService `yaml:"service" doc:"The service in front of weir. Listeners then have its ports, and it leads to the entrypoints."`
}

// API returns how to reach the API server.
func (p *KubernetesGatewayProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

// KubernetesIngressProvider serves the ingresses of a Kubernetes cluster. The keys are those of Traefik.
type KubernetesIngressProvider struct {
	Endpoint                     string           `yaml:"endpoint" secret:"url" doc:"URL of the API server; default: that of the cluster weir runs in, or of the file that KUBECONFIG names."`
	Token                        string           `yaml:"token" secret:"all" doc:"Token for the API server, or the path of a file that has it; default: that of the pod's service account."`
	CertAuthFilePath             string           `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA of the API server; default: that of the service account."`
	Namespaces                   []string         `yaml:"namespaces" secret:"no" doc:"Namespaces whose objects are used; default: all."`
	LabelSelector                string           `yaml:"labelSelector" secret:"no" doc:"Labels that an Ingress must have, such as tier=edge."`
	IngressClass                 string           `yaml:"ingressClass" secret:"no" doc:"Name of a class whose ingresses are served, such as nginx, beside those whose IngressClass has the controller github.com/weirlb/weir. Without either, weir serves what Traefik does: ingresses without a class, and those of Traefik's."`
	IngressEndpoint              *IngressEndpoint `yaml:"ingressEndpoint" doc:"Where clients reach weir: the address in the status of ingresses."`
	CrossProviderNamespaces      []string         `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose ingresses and Services may name middlewares, TLS options and transports in annotations, such as auth@file; an empty list means none. Default: all."`
	ThrottleDuration             Duration         `yaml:"throttleDuration" doc:"No effect: see providersThrottleDuration."`
	AllowEmptyServices           bool             `yaml:"allowEmptyServices" doc:"No effect: services without pods answer 503."`
	AllowExternalNameServices    bool             `yaml:"allowExternalNameServices" doc:"Services of the type ExternalName have that name as their server; without it, they answer 503. Who may create one can then reach whatever weir reaches."`
	DisableClusterScopeResources bool             `yaml:"disableClusterScopeResources" doc:"Ignore IngressClasses, and ingresses that have an ingressClassName."`
	NativeLBByDefault            bool             `yaml:"nativeLBByDefault" doc:"No effect: weir balances the pods of a service itself."`
	DisableIngressClassLookup    bool             `yaml:"disableIngressClassLookup" doc:"Ignore IngressClasses, and ingresses that have an ingressClassName."`
	StrictPrefixMatching         bool             `yaml:"strictPrefixMatching" doc:"Where weir matches paths as Traefik does, a prefix matches whole path elements: /a matches /a/b, but not /ab."`

	EntryPoints []IngressEntryPoint `yaml:",set" json:"-"` // set by the loader: the TCP entrypoints of the files, sorted
}

func (p *KubernetesIngressProvider) check(c *checker, at string) {
	p.API().check(c, at)
	if p.CrossProviderNamespaces == nil && c.cfg.Written(at+".crossProviderNamespaces") {
		p.CrossProviderNamespaces = []string{} // an empty list allows no namespace, an absent one all
	}
	p.EntryPoints = nil
	defaults := c.defaultEntryPoints("tcp")
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		if e := c.cfg.EntryPoints[name]; e.Listen().Network == "tcp" && !isProvided(name) {
			p.EntryPoints = append(p.EntryPoints, IngressEntryPoint{name, e.HTTP.TLS != nil, slices.Contains(defaults, name)})
		}
	}
	if e := p.IngressEndpoint; e != nil && e.PublishedService != "" && strings.Count(e.PublishedService, "/") != 1 {
		c.fail(at+".ingressEndpoint.publishedService", "not the name of a service", "write it like weir/weir: the namespace, then the name")
	}
}

// IngressEntryPoint is an entrypoint that can serve ingresses.
type IngressEntryPoint struct {
	Name    string
	TLS     bool // it has http.tls
	Default bool // it serves routers that name no entrypoint
}

// IngressEndpoint says where clients reach weir.
type IngressEndpoint struct {
	IP               string `yaml:"ip" secret:"no" doc:"An IP address."`
	Hostname         string `yaml:"hostname" secret:"no" doc:"A host name."`
	PublishedService string `yaml:"publishedService" secret:"no" doc:"The service in front of weir, as NAMESPACE/NAME."`
}

// API returns how to reach the API server.
func (p *KubernetesIngressProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

// KubernetesCRDProvider serves the routes that are written in Traefik's own kinds of objects. The keys are those of Traefik.
type KubernetesCRDProvider struct {
	Endpoint                     string   `yaml:"endpoint" secret:"url" doc:"URL of the API server; default: that of the cluster weir runs in, or of the file that KUBECONFIG names."`
	Token                        string   `yaml:"token" secret:"all" doc:"Token for the API server, or the path of a file that has it; default: that of the pod's service account."`
	CertAuthFilePath             string   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA of the API server; default: that of the service account."`
	Namespaces                   []string `yaml:"namespaces" secret:"no" doc:"Namespaces whose objects are used; default: all."`
	LabelSelector                string   `yaml:"labelSelector" secret:"no" doc:"Labels that a route must have, such as tier=edge."`
	IngressClass                 string   `yaml:"ingressClass" secret:"no" doc:"ingressClassName of the routes to serve, or their annotation kubernetes.io/ingress.class; default: those without a class, and traefik."`
	AllowCrossNamespace          bool     `yaml:"allowCrossNamespace" doc:"Let objects refer to those of other namespaces."`
	CrossProviderNamespaces      []string `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose objects may refer to those of files and other providers, such as api@internal; an empty list means none. Default: all."`
	ThrottleDuration             Duration `yaml:"throttleDuration" doc:"No effect: see providersThrottleDuration."`
	AllowEmptyServices           bool     `yaml:"allowEmptyServices" doc:"No effect: services without pods answer 503."`
	AllowExternalNameServices    bool     `yaml:"allowExternalNameServices" doc:"Services of the type ExternalName have that name as their server; without it, they answer 503. Who may create one can then reach whatever weir reaches."`
	NativeLBByDefault            bool     `yaml:"nativeLBByDefault" doc:"No effect: weir balances the pods of a service itself."`
	SafeNaming                   bool     `yaml:"safeNaming" doc:"Name objects NAMESPACE_NAME instead of NAMESPACE-NAME, so that names of different namespaces cannot collide."`
	DefaultTLSNamespace          string   `yaml:"defaultTLSResourcesNamespace" secret:"no" doc:"Only the TLSOption and the TLSStore called default in this namespace are for all routes; default: any namespace."`
	DisableClusterScopeResources bool     `yaml:"disableClusterScopeResources" doc:"No effect: weir needs none."`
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
