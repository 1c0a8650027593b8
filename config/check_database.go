package config

import (
	"net"
	"slices"
	"strings"
)

// databases log or punish connections without a login. Each entry has what identifies the database, what it does, and
// the check type to use.
var databases = []struct {
	ports, names []string
	kind, effect string
	always       bool // even if the check sends something
}{
	{
		[]string{"3306", "33060"}, []string{"mysql", "mariadb"}, "mysql",
		"MySQL and MariaDB block weir's address after max_connect_errors connections without a login", true,
	},
	{[]string{"5432"}, []string{"postgres"}, "postgres", "PostgreSQL writes a line to its log for every connection without a login", false},
}

// warnIfDatabase warns if a check only connects and the ports or names suggest that the server is a database.
func (h *HealthCheck) warnIfDatabase(c *checker, at string) {
	name := strings.TrimSuffix(strings.TrimPrefix(at, "tcp.services."), ".loadBalancer.healthCheck")
	s := c.cfg.TCP.Services[name]
	if h.Type != "tcp" || h.Port != 0 || s == nil || s.LoadBalancer == nil {
		return
	}
	if slices.ContainsFunc(s.LoadBalancer.Servers, func(s Server) bool { return s.CheckPort != 0 }) {
		return
	}
	for _, d := range databases {
		if !d.always && h.Send != "" {
			continue
		}
		is := containsAny(name, d.names)
		for i := range s.LoadBalancer.Servers {
			host, port, _ := net.SplitHostPort(s.LoadBalancer.Servers[i].Address)
			for _, known := range d.ports {
				is = is || port == known
			}
			is = is || containsAny(host, d.names)
		}
		if is {
			c.warn(at, d.effect, "write type: "+d.kind)
			return
		}
	}
}

func containsAny(s string, words []string) bool {
	for _, w := range words {
		if strings.Contains(strings.ToLower(s), w) {
			return true
		}
	}
	return false
}
