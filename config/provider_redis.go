package config

// RedisProvider reads the keys of Redis. The keys of its own are those of Traefik.
type RedisProvider struct {
	Endpoints []string       `yaml:"endpoints" secret:"url" doc:"The server as host:port; with sentinel, the Sentinels. Default: 127.0.0.1:6379."`
	RootKey   string         `yaml:"rootKey" secret:"no" doc:"The key that all others are below."`
	Username  string         `yaml:"username" secret:"no" doc:"User; empty = the default one."`
	Password  string         `yaml:"password" secret:"all" doc:"Password of the user."`
	DB        int            `yaml:"db" min:"0" doc:"Number of the database."`
	TLS       *ProviderTLS   `yaml:"tls" doc:"TLS settings, for Sentinels, too."`
	Sentinel  *RedisSentinel `yaml:"sentinel" doc:"Ask Sentinels for the server."`
}

func (p *RedisProvider) setDefaults() {
	*p = RedisProvider{Endpoints: []string{"127.0.0.1:6379"}, RootKey: "traefik"}
}

// RedisSentinel says which server Sentinels are asked for.
type RedisSentinel struct {
	MasterName              string `yaml:"masterName" need:"true" secret:"no" doc:"Name of the master."`
	Username                string `yaml:"username" secret:"no" doc:"User of the Sentinels."`
	Password                string `yaml:"password" secret:"all" doc:"Password of that user."`
	LatencyStrategy         bool   `yaml:"latencyStrategy" doc:"Accepted for compatibility with Traefik; like replicaStrategy."`
	RandomStrategy          bool   `yaml:"randomStrategy" doc:"Accepted for compatibility with Traefik; like replicaStrategy."`
	ReplicaStrategy         bool   `yaml:"replicaStrategy" doc:"Read from a replica, if there is one."`
	UseDisconnectedReplicas bool   `yaml:"useDisconnectedReplicas" doc:"Also read from replicas that have lost their master."`
}

func (p *RedisProvider) check(c *checker, at string) {
	checkKeyStore(c, at, p.Endpoints, p.RootKey)
	p.TLS.check(c, at)
	if p.Sentinel == nil {
		if len(p.Endpoints) > 1 {
			c.fail(at+".endpoints", "several servers need sentinel", "name one, or add sentinel: { masterName: NAME } and list the Sentinels")
		}
		return
	}
	strategies := 0
	for _, chosen := range []bool{p.Sentinel.LatencyStrategy, p.Sentinel.RandomStrategy, p.Sentinel.ReplicaStrategy} {
		if chosen {
			strategies++
		}
	}
	if strategies > 1 {
		c.fail(at+".sentinel", "latencyStrategy, randomStrategy and replicaStrategy exclude each other", "keep one of them")
	}
}
