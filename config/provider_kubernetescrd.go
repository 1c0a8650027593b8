package config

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

// API returns how to reach the API server.
func (p *KubernetesCRDProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

func (p *KubernetesCRDProvider) check(c *checker, at string) {
	p.API().check(c, at)
	if p.CrossProviderNamespaces == nil && c.written(at+".crossProviderNamespaces") {
		p.CrossProviderNamespaces = []string{} // an empty list allows no namespace, an absent one all
	}
}
