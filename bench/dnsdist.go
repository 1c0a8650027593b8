package main

func dnsdist() balancer {
	b := balancer{
		name:    "dnsdist",
		binary:  "dnsdist",
		version: []string{"--version"},
		file:    "dnsdist.conf",
		args:    []string{"--supervised", "--disable-syslog", "--config", "{{.Config}}"},
		configs: configsOf("dnsdist"),
	}
	b.lacks = others(b.configs, "it supports only DNS")
	return b
}
