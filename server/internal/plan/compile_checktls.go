package plan

import (
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/l4/peek"
)

// tlsStart is how a service's traffic begins TLS with the servers.
type tlsStart struct {
	known    bool          // false if the service has no router, or if its entrypoints differ
	protocol peek.StartTLS // zero means that TLS begins with the connection
}

// compileTLSStarts makes the tcp checks that inherit TLS begin their connections like their service's traffic.
func (c *compiler) compileTLSStarts() {
	// Without STARTTLS, a check does not depend on routers, which lets Patch replace them.
	hasStartTLS := anyValue(c.plan.Entrypoints, func(e Entrypoint) bool { return e.Options.StartTLS != 0 })
	var starts map[ServiceKey]tlsStart
	if hasStartTLS {
		starts = c.plan.tlsStarts()
	}
	for key, s := range c.plan.Services {
		switch {
		case s.Pool == nil || s.Pool.Check == nil || s.Pool.Check.Kind != "tcp" || s.Pool.Check.trafficTLS == nil:
		case hasStartTLS:
			s.Pool.Check.setTLSStart(starts[key])
		default:
			s.Pool.Check.setTLSStart(tlsStart{known: true})
		}
	}
}

// tlsStarts returns the tlsStart of each service that a TCP router leads to.
func (p *Plan) tlsStarts() map[ServiceKey]tlsStart {
	starts := make(map[ServiceKey]tlsStart)
	for _, e := range p.Entrypoints {
		reachable := make(map[ServiceKey]bool)
		for _, router := range e.Routers {
			p.walk(p.Routers[router].Service, reachable)
		}
		for key := range reachable {
			start := tlsStart{known: true, protocol: e.Options.StartTLS}
			if other, ok := starts[key]; ok && other != start {
				start = tlsStart{}
			}
			starts[key] = start
		}
	}
	return starts
}

func (c *HealthCheck) setTLSStart(start tlsStart) {
	c.tlsStart = start
	if c.variants == nil { // a pool that is recognized as MySQL negotiates TLS with all its servers, at any entrypoint
		mysql := *c
		mysql.tlsStart = tlsStart{known: true, protocol: peek.MySQL}
		c.variants = map[string]*HealthCheck{appproto.MySQL.DefaultCheck: &mysql}
	}
}

// applyTo configures the TLS of a tcp probe.
func (s tlsStart) applyTo(t *health.TLS) {
	const notTLSAlert = `^[^\x15]`
	t.Detect = true
	t.Direct = s.known && s.protocol == 0
	if s.protocol != 0 {
		t.Opening = &health.SendExpect{Send: []byte(s.protocol.Steps()[0].Send), Regexp: notTLSAlert}
	}
}
