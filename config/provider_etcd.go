package config

// EtcdProvider reads the keys of etcd. The keys of its own are those of Traefik.
type EtcdProvider struct {
	Endpoints []string     `yaml:"endpoints" secret:"url" doc:"Members of the cluster as host:port or URL; one after the other is tried. Default: 127.0.0.1:2379."`
	RootKey   string       `yaml:"rootKey" secret:"no" doc:"The key that all others are below."`
	Username  string       `yaml:"username" secret:"no" doc:"User, who needs the right to read what is below rootKey."`
	Password  string       `yaml:"password" secret:"all" doc:"Password of the user."`
	TLS       *ProviderTLS `yaml:"tls" doc:"TLS settings."`
}

func (p *EtcdProvider) setDefaults() {
	*p = EtcdProvider{Endpoints: []string{"127.0.0.1:2379"}, RootKey: "traefik"}
}

func (p *EtcdProvider) check(c *checker, at string) {
	checkKeyStore(c, at, withoutScheme(p.Endpoints), p.RootKey)
	p.TLS.check(c, at)
}
