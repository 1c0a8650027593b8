package plan

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/file/statefile"
)

// Cluster holds the settings of this process as a node of a cluster.
type Cluster struct {
	Name, Node      string
	Bind, Advertise netip.AddrPort // Bind may lack the address or be zero; Advertise is zero if it equals Bind
	Join            []string
	Keys            [][]byte
	Profile         cluster.Profile
	StateFile       string
	Resolver        discovery.ResolverOptions // for the host names in Join
}

func (c *compiler) cluster(n *config.Cluster) *Cluster {
	p := &Cluster{
		Name: n.Name, Node: n.Node, Join: slices.Clone(n.Join), Profile: cluster.Profile(n.Profile),
		Resolver: c.resolverOptions(""),
	}
	p.Resolver.System = true
	if p.Node == "" {
		var err error
		if p.Node, err = os.Hostname(); err != nil {
			c.fail("cluster.node", "missing, and the host name cannot be read: "+err.Error(), "set cluster.node")
		}
	}
	p.Bind, _ = netip.ParseAddrPort(n.Bind) // package config has validated it
	if port, err := strconv.ParseUint(strings.TrimPrefix(n.Bind, ":"), 10, 16); err == nil {
		p.Bind = netip.AddrPortFrom(netip.Addr{}, uint16(port))
	}
	if addr, err := netip.ParseAddr(n.Advertise); err == nil {
		p.Advertise = netip.AddrPortFrom(addr, 0)
	} else if n.Advertise != "" {
		p.Advertise, _ = netip.ParseAddrPort(n.Advertise)
	}
	if n.KeyFile != "" {
		keys, err := config.ParseClusterKeys(n.KeyFile, c.files[n.KeyFile])
		if problems, ok := errors.AsType[config.Problems](err); ok {
			c.problems = append(c.problems, problems...)
		}
		p.Keys = keys
	}
	p.StateFile = cmp.Or(n.StateFile, defaultStateFile(p.Name, p.Node, os.Getenv))
	return p
}

// defaultStateFile is the default of cluster.stateFile. It escapes the names, which may have any printable character.
func defaultStateFile(name, node string, env func(string) string) string {
	return filepath.Join(statefile.Dir(env), "cluster-"+url.PathEscape(name)+"-"+url.PathEscape(node)+".json")
}

// resolver adds a DNS resolver to the plan on its first use, and returns its key in Plan.Resolvers.
func (c *compiler) resolver(name string) (key string) {
	key = cmp.Or(name, "default")
	if _, done := c.plan.Resolvers[key]; !done {
		c.plan.Resolvers[key] = c.resolverOptions(name)
	}
	return key
}

// resolverOptions returns the options of a DNS resolver. An empty name means the default resolver.
func (c *compiler) resolverOptions(name string) discovery.ResolverOptions {
	r := c.cfg.Resolver(name)
	o := discovery.ResolverOptions{
		Nameservers: slices.Clone(r.Nameservers), Transport: transports[r.Transport], ServerName: r.ServerName,
		Timeout: time.Duration(r.Timeout), Attempts: r.Attempts, Search: r.Search,
		MinTTL: time.Duration(r.MinTTL), MaxTTL: time.Duration(r.MaxTTL),
	}
	_, err := discovery.NewResolver(o)
	c.ok("resolvers."+cmp.Or(name, "default"), err)
	return o
}

var transports = map[string]discovery.Transport{"udp": discovery.UDP, "tcp": discovery.TCP, "tls": discovery.TLS}

// newResolver creates a resolver of the plan for validating a source. It returns nil if key is empty.
func (c *compiler) newResolver(key string) *discovery.Resolver {
	if key == "" {
		return nil
	}
	r, err := discovery.NewResolver(c.plan.Resolvers[key])
	if err != nil {
		r, _ = discovery.NewResolver(discovery.ResolverOptions{}) // resolverOptions has reported the error
	}
	return r
}
