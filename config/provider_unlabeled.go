package config

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// UnlabeledRouters returns the providers, by key, that give an object without labels a router only if exposedByDefault
// is written, and whether it is. A provider is absent if exposedByDefault is false, or if defaultRule or constraints
// show that such objects are meant to be served.
func (c *Config) UnlabeledRouters() map[string]bool {
	written := make(map[string]bool)
	add := func(key string, exposed bool, defaultRule, constraints string) {
		if exposed && strings.TrimSpace(defaultRule+constraints) == "" {
			written[key] = c.Written("providers." + key + ".exposedByDefault")
		}
	}
	all := c.Providers
	if all == nil {
		return nil
	}
	if p := all.Docker; p != nil {
		add("docker", p.ExposedByDefault, p.DefaultRule, p.Constraints)
	}
	if p := all.Swarm; p != nil {
		add("swarm", p.ExposedByDefault, p.DefaultRule, p.Constraints)
	}
	if p := all.ConsulCatalog; p != nil {
		add("consulCatalog", p.ExposedByDefault, p.DefaultRule, p.Constraints)
	}
	if p := all.Nomad; p != nil {
		add("nomad", p.ExposedByDefault, p.DefaultRule, p.Constraints)
	}
	if p := all.ECS; p != nil {
		add("ecs", p.ExposedByDefault, p.DefaultRule, p.Constraints)
	}
	return written
}

// omitImpliedExposure removes exposedByDefault from a dump where writing the key would publish more objects.
func (d *dumper) omitImpliedExposure(root *yaml.Node) {
	for key, written := range d.config.UnlabeledRouters() {
		if !written {
			without(root, []string{"providers", key, "exposedByDefault"})
		}
	}
}
