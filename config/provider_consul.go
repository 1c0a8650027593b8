package config

import "strings"

// ConsulProvider reads the keys of Consul. The keys of its own are those of Traefik.
type ConsulProvider struct {
	Endpoints  []string     `yaml:"endpoints" secret:"url" doc:"Agents as host:port or URL; one after the other is tried. Default: 127.0.0.1:8500."`
	RootKey    string       `yaml:"rootKey" secret:"no" doc:"The key that all others are below."`
	Token      string       `yaml:"token" secret:"all" doc:"ACL token with key_prefix read for rootKey."`
	Namespaces []string     `yaml:"namespaces" secret:"no" doc:"Namespaces of Consul Enterprise. Each is a provider of its own, such as consul-team for the namespace team."`
	TLS        *ProviderTLS `yaml:"tls" doc:"TLS settings."`
}

func (p *ConsulProvider) setDefaults() {
	*p = ConsulProvider{Endpoints: []string{"127.0.0.1:8500"}, RootKey: "traefik"}
}

func (p *ConsulProvider) check(c *checker, at string) {
	checkKeyStore(c, at, withoutScheme(p.Endpoints), p.RootKey)
	p.TLS.check(c, at)
	for _, name := range p.Namespaces {
		if name == "" || strings.ContainsAny(name, "@.[/ ") {
			c.failf(at+".namespaces", "%q is not a namespace", abbreviated(name))
		}
	}
}
