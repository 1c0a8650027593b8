package config

// tcpKeys lists the keys of an entrypoint that do not apply to UDP, each with a hint
// that may be empty.
var tcpKeys = map[string]string{
	"asDefault":                      "a UDP router without entryPoints takes all UDP entrypoints",
	"protocol":                       "",
	"proxyProtocol":                  "",
	"forwardedHeaders":               "",
	"http":                           "",
	"http2":                          "",
	"maxConnections":                 "write udp.maxSessions",
	"transport.sniffTimeout":         "",
	"transport.idleTimeout":          "write udp.timeout",
	"transport.respondingTimeouts":   "",
	"transport.keepAliveMaxRequests": "",
	"transport.keepAliveMaxTime":     "",
	"transport.maxConnectionAge":     "",
}

// checkNetwork checks that the keys of an entrypoint fit its network, and sets the
// limits of UDP entrypoints.
func (e *EntryPoint) checkNetwork(c *checker, at, network string) {
	if network == "tcp" {
		if e.UDP != nil {
			c.failf(at+".udp", "only for an address that ends in /udp")
		}
		if t := &e.Transport; c.written(at+".transport.idleTimeout") && !c.written(at+".transport.respondingTimeouts.streamIdleTimeout") {
			t.RespondingTimeouts.StreamIdleTimeout = t.IdleTimeout
		}
		if t := &e.Transport; t.RespondingTimeouts.ReadTimeout > 0 && !c.written(at+".transport.sniffTimeout") {
			t.SniffTimeout = min(t.SniffTimeout, t.RespondingTimeouts.ReadTimeout)
		}
		return
	}
	for _, key := range sortedKeys(tcpKeys) {
		if c.written(at + "." + key) {
			c.fail(at+"."+key, "has no effect for a UDP entrypoint", tcpKeys[key])
		}
	}
	if e.UDP == nil {
		e.UDP = new(UDPSessions)
		e.UDP.setDefaults()
	}
}
