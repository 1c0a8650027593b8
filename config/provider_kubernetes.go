package config

import "net/url"

// KubernetesAPI says how a provider reaches the API server of a cluster, and what it reads there.
type KubernetesAPI struct {
	Endpoint, Token, CertAuthFilePath string
	Namespaces                        []string
}

// KubernetesService names a service.
type KubernetesService struct {
	Name      string `yaml:"name" need:"true" secret:"no" doc:"Name of the service."`
	Namespace string `yaml:"namespace" secret:"no" doc:"Its namespace; default: that of weir."`
}

func (p KubernetesAPI) check(c *checker, at string) {
	if u, err := url.Parse(p.Endpoint); p.Endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http") {
		c.fail(at+".endpoint", "not the URL of an API server", "write it like https://10.0.0.1:6443")
	}
}
