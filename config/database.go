package config

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/objectid"
)

// HasPostgres reports whether a service, or one that it refers to, has PostgreSQL
// servers, as far as health check type or port 5432 show.
func (t *TCP) HasPostgres(service string) bool {
	s := t.Services[service]
	switch {
	case s == nil:
		return false
	case s.LoadBalancer != nil:
		return s.LoadBalancer.protocol() == appproto.Postgres
	case s.Failover != nil:
		return t.HasPostgres(s.Failover.Service) || t.HasPostgres(s.Failover.Fallback)
	}
	return s.Weighted != nil && slices.ContainsFunc(s.Weighted.Services, func(w WeightedService) bool { return t.HasPostgres(w.Name) })
}

// writtenProtocol returns the protocol of a service as far as the configuration shows it. Discovered servers may reveal
// it later. h may be nil.
func writtenProtocol(network string, h *HealthCheck, servers []Server, discovery Discovery) *appproto.Protocol {
	var ports []uint16
	for _, s := range servers {
		ports = append(ports, s.port())
	}
	for _, s := range discovery {
		if s.DNS != nil {
			ports = append(ports, uint16(s.DNS.Port))
		}
	}
	return appproto.Recognize(network, cmp.Or(h, &HealthCheck{}).Type, ports)
}

func (l *LoadBalancer) protocol() *appproto.Protocol {
	return writtenProtocol("tcp", l.HealthCheck, l.Servers, l.Discovery)
}

// suggestsMySQL is like SpeaksMySQL, but also considers the name of the service.
func (l *LoadBalancer) suggestsMySQL(name string) bool {
	p := l.protocol()
	return p == appproto.MySQL || (p == appproto.Unknown && containsAny(name, appproto.MySQL.Names))
}

// DefaultsToHRW reports whether a TCP load balancer uses hrw because it has no written strategy, and a cancel request
// could otherwise reach another server than its session. mysql says that its discovered servers have MySQL's port.
//
// LoadBalancer.Strategy remains wrr, because discovery can change the result, and because it is part of Sum.
func (c *Config) DefaultsToHRW(service string, mysql bool) bool {
	s := c.TCP.Services[service]
	if s == nil || s.LoadBalancer == nil || c.Written("tcp.services."+service+".loadBalancer.strategy") {
		return false
	}
	return s.LoadBalancer.needsHash(service, mysql)
}

// needsHash reports whether the strategy wrr would misdirect cancel requests, and hrw would not.
func (l *LoadBalancer) needsHash(name string, mysql bool) bool {
	standby := l.ActiveStandby != nil && *l.ActiveStandby
	if l.Strategy != "wrr" || l.HashKey != "sourceIP" || l.sticks() || standby {
		return false
	}
	isName := func(s Server) bool { host, _ := s.HostPort(); return host != "" } // it may have several addresses
	mayGrow := len(l.Discovery) > 0 || objectid.HasProvider(name) || slices.ContainsFunc(l.Servers, isName)
	if l.hasRole() && l.HealthCheck.Role == "primary" { // it may be behind several poolers
		return mayGrow || len(l.Servers) > 1
	}
	return (mysql || l.hasRole() || l.suggestsMySQL(name)) && (mayGrow || l.spreads())
}

// checkMySQL warns of services that distribute the connections of one client
// over several MySQL servers. A client cancels a query on a new connection, by a
// connection number that each server assigns by itself.
func (s *TCPService) checkMySQL(c *checker, at, name string) {
	switch l := s.LoadBalancer; {
	case l != nil:
		if !l.sticks() && l.spreads() && l.suggestsMySQL(name) && !c.cfg.DefaultsToHRW(name, false) {
			c.warn(at+".loadBalancer", appproto.MySQLCancels, appproto.UseHash)
		}
	case s.Weighted != nil:
		n := 0
		for _, w := range s.Weighted.Services {
			if of := c.cfg.TCP.Services[w.Name]; w.Weight > 0 && of != nil && of.LoadBalancer != nil && of.LoadBalancer.suggestsMySQL(w.Name) {
				n++
			}
		}
		if n > 1 {
			c.warn(at+".weighted", appproto.MySQLCancels, "use one service with all servers and strategy: hrw")
		}
	}
}

// checkMongoDB warns of a service that distributes the connections of one client over several MongoDB servers.
func (l *LoadBalancer) checkMongoDB(c *checker, at, name string) {
	usesPrimary := l.hasRole() && l.HealthCheck.Role == "primary"
	if !usesPrimary && !l.sticks() && l.spreads() && l.protocol() == appproto.MongoDB && !c.cfg.DefaultsToHRW(name, false) {
		c.warn(at, appproto.MongoDBCursors, appproto.UseHash)
	}
}

// sticks reports whether a client's address decides which server it gets.
func (l *LoadBalancer) sticks() bool {
	return (hashes(l.Strategy) || l.StickTable != "") && l.HashKey == "sourceIP"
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
func (l *LoadBalancer) SpeaksMySQL() bool { return l.protocol() == appproto.MySQL }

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
	sends := h.Send != "" || len(h.Steps) > 0
	for _, p := range appproto.All {
		if p.WithoutLogin == "" || (sends && !p.NeedsLogin) {
			continue
		}
		suggests := func(s Server) bool {
			host, _ := s.HostPort()
			related := p.NeedsLogin && slices.Contains(p.RelatedPorts, s.port())
			return related || containsAny(host, p.Names)
		}
		l := s.LoadBalancer
		if l.protocol() == p || containsAny(name, p.Names) || slices.ContainsFunc(l.Servers, suggests) {
			c.warn(at, p.WithoutLogin, "write type: "+p.DefaultCheck)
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
	if !c.cfg.Written(at + ".onUnhealthy") {
		l.OnUnhealthy = "close"
	}
	holdDuringFailover(c, at, &l.HoldFor, l.Queue)
}

// warnOfHTTPOnDatabasePort warns about entrypoints on a database's port that have only HTTP routers.
func warnOfHTTPOnDatabasePort(c *checker) {
	if c.cfg.Providers != nil { // a provider may add a TCP router
		return
	}
	onlyHTTP := make(map[string]bool)
	for _, r := range c.cfg.http().Routers {
		for _, name := range r.EntryPoints {
			onlyHTTP[name] = true
		}
	}
	for _, r := range c.cfg.TCP.Routers {
		for _, name := range r.EntryPoints {
			delete(onlyHTTP, name)
		}
	}
	for name, e := range c.cfg.EntryPoints {
		port := e.Listen().First
		if p := appproto.OnPort("tcp", port); onlyHTTP[name] && p.Database && p.HasPort(port) {
			c.warnf("entryPoints."+name, "use a TCP router, or an entry of listen with the address "+p.Checks[0]+"://",
				"has only HTTP routers, but port %d is usually a database's", port)
		}
	}
}
