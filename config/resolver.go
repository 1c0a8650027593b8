package config

import "time"

// Resolver is a set of DNS servers for discovery.
type Resolver struct {
	Nameservers  []string `yaml:"nameservers" secret:"no" doc:"Up to 8 DNS servers as ip:port, or ip for port 53 (853 with transport tls). Default: those of /etc/resolv.conf, which is read again when it changes."`
	Transport    string   `yaml:"transport" enum:"udp|tcp|tls" doc:"Transport of the queries."`
	ServerName   string   `yaml:"serverName" secret:"no" doc:"transport tls: name to verify in the certificates of the DNS servers; default: the address of each."`
	Search       bool     `yaml:"search" doc:"Also try the search list of resolv.conf for names without a final dot."`
	Timeout      Duration `yaml:"timeout" min:"10ms" doc:"Timeout of one query to one DNS server."`
	Attempts     int      `yaml:"attempts" min:"1" max:"10" doc:"Maximum number of queries to each DNS server until a lookup fails."`
	MinTTL       Duration `yaml:"minTTL" min:"1ms" doc:"Minimum time for which an answer is cached."`
	MaxTTL       Duration `yaml:"maxTTL" min:"1ms" doc:"Maximum time for which an answer is cached."`
	HoldObsolete Duration `yaml:"holdObsolete" min:"0s" doc:"How long a server is kept after it vanished from the answers."`
	MaxStale     Duration `yaml:"maxStale" min:"0s" doc:"How long the last valid answer is used while no DNS server responds; 0 means no limit."`
}

func (r *Resolver) setDefaults() {
	*r = Resolver{
		Transport: "udp", Timeout: Duration(2 * time.Second), Attempts: 3,
		MinTTL: Duration(time.Second), MaxTTL: Duration(time.Minute), HoldObsolete: Duration(30 * time.Second),
	}
}

// defaultResolver is the resolver of sources that name none. It need not be defined.
const defaultResolver = "default"

// Resolver returns the resolver with a name; an empty name means default. If default is
// not defined, it has default values and uses the servers of /etc/resolv.conf. Resolver
// never returns nil.
func (c *Config) Resolver(name string) *Resolver {
	if r := c.Resolvers[orDefault(name, defaultResolver)]; r != nil {
		return r
	}
	system := new(Resolver)
	system.setDefaults()
	return system
}
