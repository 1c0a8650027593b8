package config

import (
	"fmt"
	"strings"
)

// command checks a program with its arguments. An empty list is allowed.
func (c *checker) command(at string, args []string) {
	const hint = "list the program and each argument, as in [/usr/local/bin/check, --quiet]"
	switch {
	case len(args) == 0:
	case strings.TrimSpace(args[0]) == "":
		c.fail(at, "has no program", hint)
	case strings.ContainsRune(strings.Join(args, ""), 0):
		c.fail(at, "contains a zero byte", "")
	case len(args) == 1 && strings.Contains(args[0], " "):
		c.warn(at, "runs without a shell, so the spaces are part of the program's name", hint)
	}
}

// commands returns all commands of the configuration by their paths.
func (c *Config) commands() map[string][]string {
	all := make(map[string][]string)
	add := func(args []string, format string, names ...any) {
		if len(args) > 0 {
			all[fmt.Sprintf(format, names...)+".command"] = args
		}
	}
	addService := func(protocol, name string, h *HealthCheck, o *OnDemand) {
		if h != nil {
			add(h.Command, "%s.services.%s.loadBalancer.healthCheck", protocol, name)
		}
		if o != nil {
			add(o.Command, "%s.services.%s.loadBalancer.onDemand", protocol, name)
		}
	}
	for name, s := range c.TCP.Services {
		if l := s.LoadBalancer; l != nil {
			addService("tcp", name, l.HealthCheck, l.OnDemand)
		}
	}
	for name, s := range c.http().Services {
		if l := s.LoadBalancer; l != nil {
			addService("http", name, l.HealthCheck, l.OnDemand)
		}
	}
	for name, s := range c.udp().Services {
		if l := s.LoadBalancer; l != nil {
			addService("udp", name, l.HealthCheck, nil)
		}
	}
	for i, a := range c.virtualIPs() {
		if a.Driver != nil {
			add(a.Driver.Command, "cluster.addresses[%d].driver", i)
		}
		for j, n := range a.Notify {
			add(n.Command, "cluster.addresses[%d].notify[%d]", i, j)
		}
		for j, t := range a.Track {
			add(t.Command, "cluster.addresses[%d].track[%d]", i, j)
		}
	}
	return all
}

// CheckCommands returns [Problems] if the configuration has a command that files does not have with the same
// arguments. Use it for a configuration that does not come from this machine's files.
func (c *Config) CheckCommands(files *Config) error {
	allowed := make(map[string]bool)
	for _, args := range files.commands() {
		allowed[strings.Join(args, "\x00")] = true
	}
	var problems Problems
	for at, args := range sorted(c.commands()) {
		if !allowed[strings.Join(args, "\x00")] {
			problems = append(problems, c.positionOf(at).Problem(at, "is not in this node's configuration files",
				"add the command, with the same arguments, to the files of every node first"))
		}
	}
	return asError(problems)
}
