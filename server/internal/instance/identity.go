package instance

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"slices"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Identity has the settings by which an instance is recognized after a restart. Any of them may have been edited.
type Identity struct {
	Origin  []string `json:"origin,omitempty"`  // the paths of the configuration, or a name
	Listen  []string `json:"listen,omitempty"`  // sorted
	Servers []string `json:"servers,omitempty"` // sorted; only servers about which something is stored
	Admin   string   `json:"admin,omitempty"`
	Cluster string   `json:"cluster,omitempty"`
	Node    string   `json:"node,omitempty"` // empty if the node has the host's name
	Host    string   `json:"host,omitempty"`
}

// Identify returns the identity of the instance that runs a plan.
func Identify(origin []string, p *plan.Plan) Identity {
	id := Identity{Origin: origin, Admin: p.Start.Admin}
	id.Host, _ = os.Hostname() // the other settings are enough
	if c := p.Start.Cluster; c != nil {
		id.Cluster = c.Name
		if c.Node != id.Host {
			id.Node = c.Node
		}
	}
	for _, e := range p.Entrypoints {
		for _, addr := range e.Addrs {
			if addr.Port() != 0 {
				ip, _ := addr.Addr().MarshalText() // never fails
				id.Listen = append(id.Listen, fmt.Sprintf("%s:%d udp=%t", ip, addr.Port(), e.UDP != nil))
			}
		}
	}
	for _, pool := range plan.PoolsOf(p) {
		id.Servers = append(id.Servers, storedServers(pool)...)
	}
	slices.Sort(id.Listen)
	slices.Sort(id.Servers)
	id.Servers = slices.Compact(id.Servers)
	return id
}

// storedServers returns the servers and sources of a pool that appear in records or in DNS results.
func storedServers(p *plan.Pool) (names []string) {
	recorded := p.Check.Role() != "" || p.Standby != nil
	for _, s := range p.Sources {
		if recorded || s.DNSQuery() != "" {
			names = append(names, s.Name())
		}
	}
	if recorded {
		for _, e := range p.Endpoints {
			names = append(names, upstream.Show(e.Addr))
		}
	}
	return names
}

// hash covers everything but the host name.
func (id Identity) hash() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []any{id.Origin, id.Listen, id.Servers, id.Admin, id.Cluster, id.Node}))
	return hex.EncodeToString(sum[:8])
}

func (id Identity) equal(o Identity) bool { return id.Host == o.Host && id.hash() == o.hash() }

func (id Identity) sameOrigin(o Identity) bool {
	return len(id.Origin) > 0 && slices.Equal(id.Origin, o.Origin)
}

// related reports whether id may be the result of editing o.
func (id Identity) related(o Identity) bool {
	if id.sameOrigin(o) || overlap(id.Listen, o.Listen) || overlap(id.Servers, o.Servers) {
		return true
	}
	return id.hash() == o.hash()
}

// similarity is higher for a likelier match. Each criterion outweighs all later criteria.
func (id Identity) similarity(o Identity) (score int) {
	for _, same := range []bool{
		id.hash() == o.hash(), overlap(id.Servers, o.Servers), id.sameOrigin(o), overlap(id.Listen, o.Listen),
		id.Node == o.Node, id.Admin == o.Admin, id.Host == o.Host,
	} {
		score *= 2
		if same {
			score++
		}
	}
	return score
}

func overlap(a, sorted []string) bool {
	return slices.ContainsFunc(a, func(item string) bool {
		_, found := slices.BinarySearch(sorted, item)
		return found
	})
}
