package history

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
)

// Snapshot is a configuration that can be activated without its files, later or on another node. It holds secrets.
type Snapshot struct {
	Texts     []config.Text     `json:"texts"`
	Addresses map[string]string `json:"addresses,omitempty"` // by entrypoint; they replace the addresses in Texts
}

func (s Snapshot) size() (bytes int) {
	for _, t := range s.Texts {
		bytes += len(t.Data)
	}
	return bytes
}

// Config loads the snapshot. It takes the node-specific sections from own, the configuration in this node's files.
func (s Snapshot) Config(own *config.Config) (*config.Config, error) {
	loaded, err := config.LoadTexts(s.Texts)
	if err != nil {
		return nil, err
	}
	c := *loaded
	c.Log, c.AccessLog, c.Metrics = own.Log, own.AccessLog, own.Metrics
	c.Admin, c.Engine, c.Cluster = own.Admin, own.Engine, own.Cluster
	if own.Cluster != nil {
		keepIdentity(&c, loaded, own)
	}
	c.EntryPoints = make(map[string]*config.EntryPoint, len(loaded.EntryPoints))
	for name, e := range loaded.EntryPoints {
		local := *e
		if address, ok := s.Addresses[name]; ok {
			local.Address = address
		}
		c.EntryPoints[name] = &local
	}
	return &c, nil
}

// keepIdentity merges the sections that describe both a node and its cluster. A configuration without virtual IPs or
// without a bgp section leaves the node's own settings unchanged.
func keepIdentity(c, loaded, own *config.Config) {
	if loaded.Cluster != nil && len(loaded.Cluster.Addresses) > 0 {
		cluster := *own.Cluster
		cluster.Addresses = slices.Clone(loaded.Cluster.Addresses)
		for i, a := range cluster.Addresses {
			same := func(b config.ClusterAddress) bool { return b.IP() == a.IP() }
			if j := slices.IndexFunc(own.Cluster.Addresses, same); j >= 0 {
				local, merged := own.Cluster.Addresses[j], &cluster.Addresses[i]
				merged.Interface, merged.Driver, merged.Track = local.Interface, local.Driver, local.Track
				merged.Notify = local.Notify
			}
		}
		c.Cluster = &cluster
	}
	c.BGP = own.BGP
	if own.BGP != nil && loaded.BGP != nil {
		bgp := *own.BGP
		bgp.Addresses, bgp.Communities = loaded.BGP.Addresses, loaded.BGP.Communities
		c.BGP = &bgp
	}
	if p, local := loaded.Providers, own.Providers; p != nil && p.Docker != nil && local != nil && local.Docker != nil {
		providers, docker, d := *p, *p.Docker, local.Docker
		docker.Endpoint, docker.TLS, docker.Share = d.Endpoint, d.TLS, d.Share
		docker.Username, docker.Password = d.Username, d.Password
		providers.Docker, c.Providers = &docker, &providers
	}
}

// textSum returns the checksum of a configuration's files, byte for byte.
func textSum(texts []config.Text) string {
	h := sha256.New()
	for _, t := range texts {
		fmt.Fprintf(h, "%q %d\n", t.File, len(t.Data))
		_, _ = h.Write(t.Data) // never fails
	}
	return hex.EncodeToString(h.Sum(nil))
}

// contentSum is like textSum, but ignores the names of the files. "weir proxy" has a new temporary file at each start.
func contentSum(texts []config.Text) string {
	nameless := make([]config.Text, len(texts))
	for i, t := range texts {
		nameless[i].Data = t.Data
	}
	return textSum(nameless)
}

// ClusterSum returns the checksum of the settings that should be equal on all nodes. It omits addresses, logs, the
// cluster, admin and engine sections, the connection to Docker, and the identity and peers of BGP. It also omits the
// keys that plan.WithoutLoginOptions removes.
func ClusterSum(cfg *config.Config) uint64 {
	compared := *cfg
	compared.TCP.Services = maps.Clone(cfg.TCP.Services)
	for name, s := range cfg.TCP.Services {
		if s.LoadBalancer != nil {
			service, balancer := *s, *s.LoadBalancer
			balancer.HealthCheck = plan.WithoutLoginOptions(balancer.HealthCheck)
			service.LoadBalancer, compared.TCP.Services[name] = &balancer, &service
		}
	}
	return sharedSum(&compared)
}

// sharedSum is like ClusterSum, but covers all keys of health checks.
func sharedSum(cfg *config.Config) uint64 {
	shared := *cfg
	shared.Cluster, shared.Admin, shared.Engine = nil, config.Admin{}, config.Engine{}
	shared.Log, shared.AccessLog, shared.Metrics = config.Log{}, nil, nil
	if b := cfg.BGP; b != nil {
		shared.BGP = &config.BGP{Addresses: b.Addresses, Communities: b.Communities}
	}
	shared.EntryPoints = make(map[string]*config.EntryPoint, len(cfg.EntryPoints))
	for name, e := range cfg.EntryPoints {
		local := *e
		local.Address = ""
		shared.EntryPoints[name] = &local
	}
	if p := cfg.Providers; p != nil && p.Docker != nil { // each node reads its own Docker
		providers, docker := *p, *p.Docker
		docker.Endpoint, docker.Username, docker.Password, docker.TLS, docker.Share = "", "", "", nil, true
		providers.Docker, shared.Providers = &docker, &providers
	}
	sum := shared.Sum()
	return binary.BigEndian.Uint64(sum[:])
}
