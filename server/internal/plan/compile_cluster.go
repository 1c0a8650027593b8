package plan

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
)

// Cluster is this process as a node of a cluster.
type Cluster struct {
	Name, Node      string
	Bind, Advertise netip.AddrPort // advertise is zero if it equals bind
	Join            []string
	Keys            [][]byte
	Profile         cluster.Profile
	StateFile       string
	Resolver        discovery.ResolverOptions // for the names in join
}

// cluster plans the section cluster, nil if there is none.
func (c *compiler) cluster() *Cluster {
	n := c.cfg.Cluster
	if n == nil {
		return nil
	}
	p := &Cluster{
		Name: n.Name, Node: n.Node, Join: slices.Clone(n.Join), Profile: cluster.Profile(n.Profile), StateFile: n.StateFile,
		Resolver: c.resolverOptions(""),
	}
	if p.Node == "" {
		var err error
		if p.Node, err = os.Hostname(); err != nil {
			c.fail("cluster.node", "missing, and the host name cannot be read: "+err.Error(), "set cluster.node")
		}
	}
	p.Bind, _ = netip.ParseAddrPort(n.Bind) // config has parsed it
	if addr, err := netip.ParseAddr(n.Advertise); err == nil {
		p.Advertise = netip.AddrPortFrom(addr, 0)
	} else if n.Advertise != "" {
		p.Advertise, _ = netip.ParseAddrPort(n.Advertise)
	}
	if n.KeyFile != "" {
		keys, err := config.ParseClusterKeys(n.KeyFile, c.files[n.KeyFile])
		var problems config.Problems
		if errors.As(err, &problems) {
			c.problems = append(c.problems, problems...)
		}
		p.Keys = keys
	}
	if p.StateFile == "" {
		p.StateFile = defaultStateFile(p.Name, p.Node, os.Getenv)
	}
	return p
}

// defaultStateFile returns where a node saves its state if stateFile is not configured. Names may contain any printable character
// and are escaped.
func defaultStateFile(name, node string, env func(string) string) string {
	return filepath.Join(stateDirectory(env), "cluster-"+url.PathEscape(name)+"-"+url.PathEscape(node)+".json")
}

// stateDirectory returns where weir keeps what must survive a restart.
func stateDirectory(env func(string) string) string {
	dir, _, _ := strings.Cut(env("STATE_DIRECTORY"), ":") // set by systemd, for this service alone
	switch {
	case dir != "":
	case os.Geteuid() == 0:
		dir = "/var/lib/weir"
	default:
		dir = filepath.Join(cmp.Or(env("XDG_STATE_HOME"), filepath.Join(env("HOME"), ".local", "state")), "weir")
	}
	return dir
}

// resolver plans a resolver that a source uses and returns its key in plan.resolvers. Unused resolvers are not planned.
func (c *compiler) resolver(name string) (key string) {
	key = cmp.Or(name, "default")
	if _, done := c.plan.Resolvers[key]; done {
		return key
	}
	c.plan.Resolvers[key] = c.resolverOptions(name)
	return key
}

// resolverOptions returns the options of a resolver, the default one if name is empty.
func (c *compiler) resolverOptions(name string) discovery.ResolverOptions {
	r := c.cfg.Resolver(name)
	o := discovery.ResolverOptions{
		Nameservers: slices.Clone(r.Nameservers), Transport: transports[r.Transport], ServerName: r.ServerName,
		Timeout: time.Duration(r.Timeout), Attempts: r.Attempts, MinTTL: time.Duration(r.MinTTL), MaxTTL: time.Duration(r.MaxTTL),
		Search: r.Search,
	}
	if _, err := discovery.NewResolver(o); err != nil {
		c.fail("resolvers."+cmp.Or(name, "default"), err.Error(), "")
	}
	return o
}

var transports = map[string]discovery.Transport{"udp": discovery.UDP, "tcp": discovery.TCP, "tls": discovery.TLS}

// resolverFor creates a planned resolver to check a source with, nil if the source needs none.
func (c *compiler) resolverFor(key string) *discovery.Resolver {
	if key == "" {
		return nil
	}
	r, err := discovery.NewResolver(c.plan.Resolvers[key])
	if err != nil {
		r, _ = discovery.NewResolver(discovery.ResolverOptions{}) // reported already
	}
	return r
}
