package main

// haproxy returns HAProxy as packaged by Debian.
func haproxy() balancer {
	return balancer{
		name:     "haproxy",
		binary:   "haproxy",
		version:  []string{"-v"},
		file:     "haproxy.cfg",
		args:     []string{"-db", "-f", "{{.Config}}"},
		check:    []string{"-c", "-f", "{{.Config}}"},
		lacks:    map[shape]string{shapeUDP: haproxyNoUDP, shapeUDPDNS: haproxyNoUDP},
		configs:  configsOf("haproxy"),
		optional: map[shape]optional{shapeHTTP3: {[]string{"-vv"}, "+QUIC", noHTTP3}},
		extras:   extrasOf("haproxy"),
	}
}

const haproxyNoUDP = "it supports UDP only for syslog"
