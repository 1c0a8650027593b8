package config

import (
	"maps"
	"slices"
)

// ForwardingChoice says who forwards at an entrypoint with forwarding: auto.
type ForwardingChoice struct {
	EntryPoint string `json:"entryPoint"`
	Kernel     bool   `json:"kernel"`
	Why        string `json:"why,omitempty"` // a relay is needed
}

// ForwardingChoices returns the choices for all entrypoints with forwarding: auto.
func (c *Config) ForwardingChoices() []ForwardingChoice { return c.forwardingChoices }

// choose lets the kernel forward at an entrypoint if nothing is lost by that.
func (c *forwardingCheck) choose(e *EntryPoint) {
	d := *c.decoder
	d.problems, d.broken = nil, maps.Clone(d.broken)
	trial := &forwardingCheck{&checker{decoder: &d, cfg: c.cfg}, c.entrypoint}
	entrypoints := make(map[*HTTPRouter][]string) // the checks change them
	if c.cfg.HTTP != nil {
		for _, r := range c.cfg.HTTP.Routers {
			entrypoints[r] = slices.Clone(r.EntryPoints)
		}
	}
	trial.checkEntryPoint(e)
	trial.checkRetries()
	trial.checkCancels(trial.fail)
	for r, all := range entrypoints {
		r.EntryPoints = all
	}
	choice := ForwardingChoice{EntryPoint: c.entrypoint, Kernel: len(d.problems) == 0}
	if !choice.Kernel {
		choice.Why = d.problems[0].Path + ": " + d.problems[0].Message
	}
	e.Forwarding = "relay"
	if choice.Kernel {
		e.Forwarding = "kernel"
	}
	c.cfg.forwardingChoices = append(c.cfg.forwardingChoices, choice)
}

// checkRetries reports a service whose clients would notice a server that is down.
func (c *forwardingCheck) checkRetries() {
	routed := false
	need := func(entrypoints []string, at string, check *HealthCheck) {
		if !slices.Contains(entrypoints, c.entrypoint) {
			return
		}
		routed = true
		if check == nil {
			c.fail(at, "has no healthCheck, and the kernel tries no other server if one refuses", "")
		}
	}
	for _, r := range c.cfg.TCP.Routers {
		if s := c.cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			need(r.EntryPoints, "tcp.services."+r.Service+".loadBalancer", s.LoadBalancer.HealthCheck)
		}
	}
	if c.cfg.UDP != nil {
		for _, r := range c.cfg.UDP.Routers {
			if s := c.cfg.UDP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
				need(r.EntryPoints, "udp.services."+r.Service+".loadBalancer", s.LoadBalancer.HealthCheck)
			}
		}
	}
	if !routed {
		c.fail("entryPoints."+c.entrypoint, "has no TCP or UDP router with a loadBalancer", "")
	}
}
