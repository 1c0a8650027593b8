package main

// nginx returns nginx with the stream module, as packaged by Debian.
func nginx() balancer {
	return balancer{
		name:     "nginx",
		binary:   "nginx",
		version:  []string{"-v"},
		file:     "nginx.conf",
		args:     []string{"-p", "{{.Dir}}", "-e", "stderr", "-c", "{{.Config}}"},
		check:    []string{"-p", "{{.Dir}}", "-e", "stderr", "-t", "-c", "{{.Config}}"},
		lacks:    map[shape]string{},
		configs:  configsOf("nginx"),
		optional: map[shape]optional{shapeHTTP3: {[]string{"-V"}, "http_v3_module", noHTTP3}},
	}
}
