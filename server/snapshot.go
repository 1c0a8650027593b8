package server

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/weirlb/weir/config"
)

// snapshot is a configuration that can be put in force without its files: on a later day, or on another node. It holds secrets.
type snapshot struct {
	Texts     []config.Text     `json:"texts"`
	Addresses map[string]string `json:"addresses,omitempty"` // of entrypoints, where they are not those of the texts
}

// size returns how much memory the snapshot takes.
func (n snapshot) size() (bytes int) {
	for _, t := range n.Texts {
		bytes += len(t.Data)
	}
	return bytes
}

// config loads the snapshot. The sections that belong to a node and not to its cluster are those of own, the configuration of this
// node's files.
func (n snapshot) config(own *config.Config) (*config.Config, error) {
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

// pack encodes a value as compressed JSON.
func pack(v any) ([]byte, error) {
	var out bytes.Buffer
	zip, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(json.NewEncoder(zip).Encode(v), zip.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// unpack decodes what pack has encoded, up to limit bytes of JSON.
func unpack(packed []byte, limit int64, v any) error {
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(zip, limit+1))
	if err != nil {
		return err
	}
	if int64(len(text)) > limit {
		return fmt.Errorf("more than %d bytes", limit)
	}
	return json.Unmarshal(text, v)
}
