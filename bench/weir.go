package main

// weir returns weir at path.
func weir(path string) balancer {
	return balancer{
		name:    weirName,
		binary:  path,
		version: []string{"version"},
		file:    "weir.yaml",
		args:    []string{"run", "-c", "{{.Config}}"},
		check:   []string{"check", "-c", "{{.Config}}"},
		ready:   "http://{{.Admin}}/readyz",
		configs: configsOf("weir"),
	}
}
