package config

// usesOneServer reports whether activeStandby is on, or is the default if the servers turn out to run Galera.
func (l *LoadBalancer) usesOneServer() bool {
	if l.ActiveStandby != nil {
		return *l.ActiveStandby
	}
	return l.hasRole() && l.HealthCheck.Type == "mysql" && l.HealthCheck.Role == "primary"
}

// checkActiveStandby checks activeStandby, and sets the defaults that depend on it.
func (l *LoadBalancer) checkActiveStandby(c *checker, at string) {
	checkFailback(c, at, l.usesOneServer(), l.FailbackAfter)
	if l.ActiveStandby == nil || !*l.ActiveStandby {
		return
	}
	checkOneServer(c, at, l.PanicThreshold, l.Rebalance)
	holdDuringFailover(c, at, &l.HoldFor, l.Queue)
	if l.HealthCheck != nil {
		return
	}
	l.HealthCheck = withDefaults[HealthCheck]()
	l.HealthCheck.Type = l.protocol().DefaultCheck
}

func (l *HTTPLoadBalancer) checkActiveStandby(c *checker, at string) {
	checkFailback(c, at, l.ActiveStandby, l.FailbackAfter)
	if !l.ActiveStandby {
		return
	}
	checkOneServer(c, at, l.PanicThreshold, l.Rebalance)
	holdDuringFailover(c, at, &l.HoldFor, l.Queue)
	if l.HealthCheck == nil {
		l.HealthCheck = withDefaults[HealthCheck]()
		l.HealthCheck.Type = "tcp"
	}
}

func (l *UDPLoadBalancer) checkActiveStandby(c *checker, at string) {
	checkFailback(c, at, l.ActiveStandby, l.FailbackAfter)
	if !l.ActiveStandby {
		return
	}
	checkOneServer(c, at, l.PanicThreshold, 0)
	if l.FailbackAfter > 0 && l.HealthCheck == nil {
		c.fail(at+".failbackAfter", "needs a health check, which shows when a server has recovered", "add healthCheck")
	}
}

func checkFailback(c *checker, at string, activeStandby bool, after Duration) {
	if after > 0 && !activeStandby {
		c.fail(at+".failbackAfter", "has no effect without activeStandby", "add activeStandby: true")
	}
}

// checkOneServer rejects the keys that spread clients over several servers.
func checkOneServer(c *checker, at string, panicThreshold int, rebalance Duration) {
	if panicThreshold > 0 {
		c.fail(at+".panicThreshold", "has no effect with activeStandby", "remove it")
	}
	if rebalance > 0 {
		c.fail(at+".rebalance", "has no effect with activeStandby", "set failbackAfter to return to a preferred server")
	}
}

// holdDuringFailover sets the default of holdFor for a service that has no usable server during a failover.
func holdDuringFailover(c *checker, at string, holdFor *Duration, q Queue) {
	if !c.cfg.Written(at+".holdFor") && q.Limit > 0 {
		*holdFor = roleHold
	}
}
