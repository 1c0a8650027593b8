package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// probeCallbacks is what the checkers of all pools share.
type probeCallbacks struct {
	pace         *health.Pace                             // spreads the first probes over time; nil = no spreading
	onTransition func(context.Context, health.Transition) // on a change of health; must return when the context ends
	onWarning    func(*upstream.Backend, health.Status)   // on a new warning of a check; must not block; may be nil
	// onProbe is called after a probe that failed or differs from the one before it. It must not block. nil = not in a cluster.
	onProbe func(cluster.Key)
}

// startChecks starts a checker for each backend. Checkers whose settings have not changed go on. Without a check (c is nil) all are
// stopped, and the health of the backends is unknown.
func (p *pool) startChecks(c *checkPlan, callbacks probeCallbacks, now time.Time) error {
	p.revision++
	if probed := waitsForFirstCheck(p.live.Service(), c); p.options.Probed != probed {
		p.options.Probed = probed
		p.update(now)
	}
	if c == nil {
		for _, m := range p.backends {
			m.stopCheck()
			m.status = health.Status{}
			m.live.SetHealth(upstream.Unknown, now)
		}
		p.update(now)
		return nil
	}
	p.awaitRoles(c, now)
	type target struct {
		host string
		port uint16
	}
	probers := make(map[target]health.Prober)
	for _, m := range p.backends {
		host, port := m.live.Endpoint().Host, m.live.Endpoint().CheckPort
		if m.checker != nil && m.host == host && m.port == port && same(m.check, c) {
			continue
		}
		at := target{host, port}
		if probers[at] == nil {
			prober, err := c.prober(m.live.Endpoint(), p.roles)
			if err != nil {
				return err
			}
			probers[at] = prober
		}
		before := m.checkedRole()
		another := m.checker != nil && m.host != host
		if c.params.Role.Want != "" && p.roles.Peers != nil && !another {
			p.roles.Peers.Keep(m.live.Addr())
		}
		if m.stopCheck(); another || c.asksNewRole(before) {
			m.status = health.Status{} // it belongs to a server with another name, or says nothing about the role
		}
		o := c.options
		o.Prober, o.Pace, m.host, m.port = probers[at], callbacks.pace, host, port
		m.startCheck(c, o, callbacks)
	}
	return nil
}

// awaitRoles keeps connections from backends whose role nobody has asked for yet, all at once, until their first answer.
func (p *pool) awaitRoles(c *checkPlan, now time.Time) {
	asked := false
	for _, m := range p.backends {
		if p.options.Probed && c.asksNewRole(m.checkedRole()) {
			m.live.SetUnproven()
			asked = true
		}
	}
	if asked {
		p.update(now)
	}
}

// role returns the type of the check and the role that it requires; empty = it requires none.
func (c *checkPlan) role() string {
	if c == nil || c.params.Role.Want == "" {
		return ""
	}
	return c.kind + " " + string(c.params.Role.Want)
}

// asksNewRole reports whether the check requires another role than the one before.
func (c *checkPlan) asksNewRole(before string) bool { return c.role() != "" && c.role() != before }

// checkedRole returns the role of the check that the health of the backend comes from, in this process or the one that it replaces.
func (m *poolBackend) checkedRole() string { return cmp.Or(m.check.role(), m.inheritedRole) }

// stopChecks stops all checkers.
func (p *pool) stopChecks() {
	p.revision++
	for _, m := range p.backends {
		m.stopCheck()
	}
}

// specFor returns the hash of all settings that affect the result of a probe of e.
func (c *checkPlan) specFor(e upstream.Endpoint) uint64 {
	if e.CheckPort == 0 {
		return cluster.SpecOf(c.spec)
	}
	return cluster.SpecOf(fmt.Sprintf("%s port=%d", c.spec, e.CheckPort))
}

// prober returns the prober for backends with the host name and check port of e. Unless the check sets a host, a backend with a name gets that
// name as Host, as in requests, and as TLS server name. shared is what role checks share.
func (c *checkPlan) prober(e upstream.Endpoint, shared health.RoleCheck) (health.Prober, error) {
	params := c.params
	params.Role.Sessions, params.Role.Peers = shared.Sessions, shared.Peers
	if e.CheckPort != 0 { // another service of the server, as with healthCheck.port
		params.Port, params.ProxyProtocol, params.HTTP.HTTP2 = e.CheckPort, 0, false
	}
	if host := e.Host; host != "" {
		if params.Port != 0 {
			host = net.JoinHostPort(e.ServerName(), strconv.Itoa(int(params.Port)))
		}
		if params.HTTP.Headers.Get("Host") == "" {
			params.HTTP.Host = cmp.Or(params.HTTP.Host, host)
		}
		params.GRPC.Host = cmp.Or(params.GRPC.Host, host)
		if params.TLS != nil {
			t := *params.TLS
			t.ServerName = cmp.Or(t.ServerName, e.ServerName())
			params.TLS = &t
		}
	}
	if c.tls != nil {
		t := newClientTLS(c.tls)
		transport := health.TLS{
			ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, RootCAs: t.RootCAs, Certificates: t.Certificates, Verify: true,
		}
		if s := &params.Role.Sentinel; s.DetectTLS || s.TLS != nil {
			s.TLS = &transport
		}
		server := transport
		server.ServerName = cmp.Or(t.ServerName, e.ServerName())
		params.TLS = &server
	}
	return health.New(c.kind, params)
}

// startCheck starts a checker that continues from the status of the last one.
func (m *poolBackend) startCheck(c *checkPlan, o health.Options, callbacks probeCallbacks) {
	ctx, cancel := context.WithCancel(context.Background())
	m.check, m.cancel, m.done, m.assignment = c, cancel, make(chan struct{}), cluster.ProbeAssignment{}
	m.inheritedRole = ""
	m.checker = health.NewChecker(m.live, o, func(t health.Transition) { callbacks.onTransition(ctx, t) })
	if callbacks.onWarning != nil {
		m.checker.OnWarning(func(s health.Status) { callbacks.onWarning(m.live, s) })
	}
	if m.evaluated = callbacks.onProbe != nil; m.evaluated {
		key := cluster.HealthKey(cluster.IDOf(m.live.Key().Service, m.live.Addr()), c.specFor(m.live.Endpoint()))
		m.checker.OnChange(func() { callbacks.onProbe(key) })
	}
	m.checker.Resume(m.status)
	go func(c *health.Checker, done chan struct{}) {
		defer close(done)
		c.Run(ctx)
	}(m.checker, m.done)
}

// stopCheck stops the checker and keeps its status.
func (m *poolBackend) stopCheck() {
	if m.checker == nil {
		return
	}
	m.cancel()
	<-m.done
	// Do not keep a change that has not reached the backend: the next checker must report it again.
	if status := m.checker.Status(); m.evaluated || status.Health == m.live.Health() {
		m.status = status
	}
	m.check, m.checker, m.cancel, m.done = nil, nil, nil, nil
}
