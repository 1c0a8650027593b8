package history

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/weirlb/weir/config"
)

// Snapshot is a configuration that can be put in force without its files: on a later day, or on another node. It holds secrets.
type Snapshot struct {
	Texts     []config.Text     `json:"texts"`
	Addresses map[string]string `json:"addresses,omitempty"` // of entrypoints, where they are not those of the texts
}

// size returns how much memory the snapshot takes.
func (n Snapshot) size() (bytes int) {
	for _, t := range n.Texts {
		bytes += len(t.Data)
	}
	return bytes
}

// Config loads the snapshot. The sections that belong to a node and not to its cluster are those of own, the configuration of this
// node's files.
func (n Snapshot) Config(own *config.Config) (*config.Config, error) {
	loaded, err := config.LoadTexts(n.Texts)
	if err != nil {
		return nil, err
	}
	c := *loaded
	c.Log, c.AccessLog, c.Metrics, c.Admin, c.Engine, c.Cluster = own.Log, own.AccessLog, own.Metrics, own.Admin, own.Engine, own.Cluster
	if own.Cluster != nil {
		keepIdentity(&c, loaded, own)
	}
	c.EntryPoints = make(map[string]*config.EntryPoint, len(loaded.EntryPoints))
	for name, e := range loaded.EntryPoints {
		here := *e
		if address, ok := n.Addresses[name]; ok {
			here.Address = address
		}
		c.EntryPoints[name] = &here
	}
	return &c, nil
}

// keepIdentity mixes the sections that describe both a node and its cluster. A configuration without virtual IPs or without the section bgp
// leaves those of the node as they are.
func keepIdentity(c, loaded, own *config.Config) {
	if loaded.Cluster != nil && len(loaded.Cluster.Addresses) > 0 {
		cluster := *own.Cluster
		cluster.Addresses = slices.Clone(loaded.Cluster.Addresses)
		for i, a := range cluster.Addresses {
			if j := slices.IndexFunc(own.Cluster.Addresses, func(b config.ClusterAddress) bool { return b.Address == a.Address }); j >= 0 {
				cluster.Addresses[i].Interface = own.Cluster.Addresses[j].Interface
			}
		}
		c.Cluster = &cluster
	}
	if c.BGP = own.BGP; own.BGP != nil && loaded.BGP != nil {
		bgp := *own.BGP
		bgp.Addresses, bgp.Communities = loaded.BGP.Addresses, loaded.BGP.Communities
		c.BGP = &bgp
	}
	if p, here := loaded.Providers, own.Providers; p != nil && p.Docker != nil && here != nil && here.Docker != nil {
		providers, docker, d := *p, *p.Docker, here.Docker
		docker.Endpoint, docker.Username, docker.Password, docker.TLS, docker.Share = d.Endpoint, d.Username, d.Password, d.TLS, d.Share
		providers.Docker, c.Providers = &docker, &providers
	}
}

// textSum returns the checksum of the files of a configuration, as written.
func textSum(texts []config.Text) string {
	h := sha256.New()
	for _, t := range texts {
		fmt.Fprintf(h, "%q %d\n", t.File, len(t.Data))
		_, _ = h.Write(t.Data) // never fails
	}
	return hex.EncodeToString(h.Sum(nil))
}

// ClusterSum is the checksum of the settings that should be equal on all nodes. Addresses, logs and the sections cluster,
// admin and engine may differ, and so may the address of Docker, and the identity and peers of BGP.
func ClusterSum(cfg *config.Config) uint64 {
	shared := *cfg
	shared.Cluster, shared.Admin, shared.Engine = nil, config.Admin{}, config.Engine{}
	shared.Log, shared.AccessLog, shared.Metrics = config.Log{}, nil, nil
	if b := cfg.BGP; b != nil {
		shared.BGP = &config.BGP{Addresses: b.Addresses, Communities: b.Communities}
	}
	shared.EntryPoints = make(map[string]*config.EntryPoint, len(cfg.EntryPoints))
	for name, e := range cfg.EntryPoints {
		here := *e
		here.Address = ""
		shared.EntryPoints[name] = &here
	}
	if p := cfg.Providers; p != nil && p.Docker != nil { // each node reads its own one
		providers, docker := *p, *p.Docker
		docker.Endpoint, docker.Username, docker.Password, docker.TLS, docker.Share = "", "", "", nil, true
		providers.Docker, shared.Providers = &docker, &providers
	}
	sum := shared.Sum()
	return binary.BigEndian.Uint64(sum[:])
}

// Hash returns the checksum of a configuration in hexadecimal.
func Hash(cfg *config.Config) string {
	sum := cfg.Sum()
	return hex.EncodeToString(sum[:])
}
