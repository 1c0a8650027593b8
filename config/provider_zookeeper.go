package config

// ZooKeeperProvider reads the nodes of ZooKeeper. The keys of its own are those of Traefik.
type ZooKeeperProvider struct {
	Endpoints []string `yaml:"endpoints" secret:"url" doc:"Servers as host:port; one after the other is tried. Default: 127.0.0.1:2181."`
	RootKey   string   `yaml:"rootKey" secret:"no" doc:"Name of the node that all others are below."`
	Username  string   `yaml:"username" secret:"no" doc:"User for the scheme digest."`
	Password  string   `yaml:"password" secret:"all" doc:"Password of the user."`
}

func (p *ZooKeeperProvider) setDefaults() {
	*p = ZooKeeperProvider{Endpoints: []string{"127.0.0.1:2181"}, RootKey: "traefik"}
}

func (p *ZooKeeperProvider) check(c *checker, at string) {
	checkKeyStore(c, at, p.Endpoints, p.RootKey)
}
