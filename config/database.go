package config

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// database describes how to recognize services with servers of a database.
type database struct {
	check string   // type of health check
	port  int      // default port
	names []string // parts of a service's name that identify it
}

var (
	postgres = database{check: "postgres", port: 5432}
	mysql    = database{check: "mysql", port: 3306, names: []string{"mysql", "mariadb", "galera"}}
)

// HasPostgres reports whether a service, or one that it refers to, has PostgreSQL
// servers, as far as health check type or port 5432 show.
func (t *TCP) HasPostgres(service string) bool {
	s := t.Services[service]
	switch {
	case s == nil:
		return false
	case s.LoadBalancer != nil:
		return s.LoadBalancer.runs(service, postgres)
	case s.Failover != nil:
		return t.HasPostgres(s.Failover.Service) || t.HasPostgres(s.Failover.Fallback)
	}
	return s.Weighted != nil && slices.ContainsFunc(s.Weighted.Services, func(w WeightedService) bool { return t.HasPostgres(w.Name) })
}

// runs reports whether the servers of a load balancer are recognized as those of a
// database. An explicit health check type decides alone.
func (l *LoadBalancer) runs(name string, d database) bool {
	switch h := l.HealthCheck; {
	case h == nil:
	case h.Type == "patroni":
		return d.check == postgres.check
	case slices.Contains([]string{postgres.check, mysql.check, "redis", "mongodb"}, h.Type):
		return h.Type == d.check
	}
	port := fmt.Sprint(":", d.port)
	return slices.ContainsFunc(l.Servers, func(s Server) bool { return strings.HasSuffix(s.Address, port) }) ||
		slices.ContainsFunc(l.Discovery, func(s *Source) bool { return s.DNS != nil && s.DNS.Port == d.port }) ||
		slices.ContainsFunc(d.names, func(part string) bool { return strings.Contains(strings.ToLower(name), part) })
}

// checkMySQL warns of services that distribute the connections of one client
// over several MySQL servers. A client cancels a query on a new connection, by a
// connection number that each server assigns by itself.
func (s *TCPService) checkMySQL(c *checker, at, name string) {
	const (
		danger = "MySQL clients cancel a query on a new connection, by a number that is not unique: " +
			"on another server, it can end a query of another client"
		cure = "write strategy: hrw, which always uses the same server for a client address"
	)
	switch l := s.LoadBalancer; {
	case l != nil:
		if !l.sticks() && l.spreads() && l.runs(name, mysql) {
			c.warn(at+".loadBalancer", danger, cure)
		}
	case s.Weighted != nil:
		n := 0
		for _, w := range s.Weighted.Services {
			if of := c.cfg.TCP.Services[w.Name]; w.Weight > 0 && of != nil && of.LoadBalancer != nil && of.LoadBalancer.runs(w.Name, mysql) {
				n++
			}
		}
		if n > 1 {
			c.warn(at+".weighted", danger, "use one service with all servers and strategy: hrw")
		}
	}
}

// sticks reports whether a client's address decides which server it gets.
func (l *LoadBalancer) sticks() bool {
	return (l.Strategy == "hrw" || l.Strategy == "maglev" || l.StickTable != "") && l.HashKey == "sourceIP"
}

// spreads reports whether several servers of a load balancer can get connections at
// the same time, discovered ones included.
func (l *LoadBalancer) spreads() bool {
	if l.usesOneServer() {
		return false
	}
	tiers := map[int]int{}
	for _, s := range l.Servers {
		if s.Weight > 0 {
			tiers[s.Priority]++
		}
	}
	for _, n := range tiers {
		if n > 1 {
			return true
		}
	}
	return len(l.Discovery) > 0
}

// SpeaksMySQL reports whether the servers are MySQL or MariaDB, as far as health check
// type or port 3306 show.
func (l *LoadBalancer) SpeaksMySQL() bool { return l.runs("", mysql) }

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
		if !d.always && (h.Send != "" || len(h.Steps) > 0) {
			continue
		}
		is := containsAny(name, d.names)
		for i := range s.LoadBalancer.Servers {
			host, port, _ := net.SplitHostPort(s.LoadBalancer.Servers[i].Address)
			is = is || slices.Contains(d.ports, port) || containsAny(host, d.names)
		}
		if is {
			c.warn(at, d.effect, "write type: "+d.kind)
			return
		}
	}
}

// roleHold is the default of holdFor with a role check. Most clients wait longer for a login.
const roleHold = Duration(10 * time.Second)

// hasRole reports whether the servers must have a role.
func (l *LoadBalancer) hasRole() bool { return l.HealthCheck != nil && l.HealthCheck.Role != "" }

// checkRole sets the defaults of a load balancer whose servers must have a role: connections leave a server that has lost it, and wait until
// another one has it. Servers without it must not get any.
func (l *LoadBalancer) checkRole(c *checker, at string) {
	if !l.hasRole() {
		return
	}
	if l.PanicThreshold > 0 {
		c.fail(at+".panicThreshold", "sends connections to servers that do not have the role of the health check", "remove it")
	}
	splits := l.HealthCheck.Role == "replica" && l.spreads() && !l.sticks()
	if splits && !c.cfg.Written(at+".strategy") && !l.SpeaksMySQL() { // MySQL has its own warning
		c.warn(at, "spreads the connections of one client over several replicas, which breaks cursors, parallel dumps and cancel requests",
			"write strategy: hrw, which always uses the same server for a client address, or strategy: wrr to accept that")
	}
	if !c.cfg.Written(at + ".onUnhealthy") {
		l.OnUnhealthy = "close"
	}
	holdDuringFailover(c, at, &l.HoldFor, l.Queue)
}
