package config

import "time"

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
	if !c.cfg.Written(at+".holdFor") && l.Queue.Limit > 0 {
		l.HoldFor = roleHold
	}
}
