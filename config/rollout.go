package config

// Rollout says how a new configuration replaces the active one.
type Rollout struct {
	Trial        Duration `yaml:"trial" min:"0s" max:"10m" doc:"How long one node tests changed files, as weir config apply does, before all nodes activate them or none does. 0 means that each node activates its files immediately."`
	AllowRemoval bool     `yaml:"allowRemoval" doc:"Activates this configuration without weir reload --yes even if it removes most of the active configuration. Default: false, or true with a warning if defaults is traefik."`
}

// AllowsRemoval reports whether this configuration takes effect even if it takes away most of what runs.
func (c *Config) AllowsRemoval() bool {
	return c.Rollout.AllowRemoval || (c.likeTraefik() && !c.Written("rollout.allowRemoval"))
}
