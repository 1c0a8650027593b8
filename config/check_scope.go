package config

// Scopes of limits.
const (
	ScopeNode    = "node"
	ScopeCluster = "cluster"
)

// scope warns about a cluster-wide limit if there is no cluster.
func (c *checker) scope(at, scope string) {
	if scope == ScopeCluster && c.cfg.Cluster == nil {
		c.warn(at+".scope", "this weir is in no cluster, so it counts for itself", "write the section cluster on every node")
	}
}
