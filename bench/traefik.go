package main

// traefik returns Traefik. Its dynamic configuration is in the file of the shape.
func traefik() balancer {
	return balancer{
		name:    "traefik",
		binary:  "traefik",
		version: []string{"version"},
		file:    "dynamic.yaml",
		args:    []string{"--configFile={{.Dir}}/static.yaml"},
		ready:   "http://{{.Admin}}/api/{{if .Hosts}}http{{else}}{{.Network}}{{end}}/services/origin@file",
		configs: configsOf("traefik"),
		extras:  extrasOf("traefik"),
	}
}
