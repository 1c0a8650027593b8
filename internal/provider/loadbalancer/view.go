package loadbalancer

import (
	"net/netip"
	"strings"
)

// View is what the provider knows at one time. It is immutable.
type View struct {
	options     *Options
	cluster     *cluster
	assignments []*assignment
	current     bool // the API server is reachable
}

// LookupSRV resolves a name such as _PORT._tcp.SERVICE.NAMESPACE.svc to the ready endpoints of a headless Service, as the
// cluster's DNS server would. It returns nil for other names.
func (v *View) LookupSRV(name string) (all []netip.AddrPort) {
	labels := strings.Split(name, ".")
	if len(labels) < 5 || labels[4] != "svc" {
		return nil
	}
	for _, slice := range v.cluster.slices[labels[3]+"/"+labels[2]] {
		for _, e := range slice.endpoints() {
			if e.ready && "_"+e.port == labels[0] {
				all = append(all, e.addr)
			}
		}
	}
	return all
}

// nodeNames returns the set of all Nodes.
func (c *cluster) nodeNames() map[string]bool {
	names := make(map[string]bool, len(c.nodes))
	for _, n := range c.nodes {
		names[n.Metadata.Name] = true
	}
	return names
}
