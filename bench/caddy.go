package main

func caddy() balancer {
	b := balancer{
		name:    "caddy",
		binary:  "caddy",
		version: []string{"version"},
		file:    "Caddyfile",
		args:    []string{"run", "--adapter", "caddyfile", "--config", "{{.Config}}"},
		check:   []string{"validate", "--adapter", "caddyfile", "--config", "{{.Config}}"},
		configs: configsOf("caddy"),
	}
	b.lacks = others(b.configs, "TCP and UDP require a third-party module")
	return b
}
