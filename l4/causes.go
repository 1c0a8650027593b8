package l4

import "github.com/weirlb/weir/internal/telemetry/accesslog"

// Causes of failures that have no underlying error.
var (
	errEntrypointFull = cause("the entrypoint has reached its limit of connections",
		"raise the entrypoint's maxConnections")
	errServerFull = cause("weir has reached its limit of connections",
		"raise engine.maxConnections or the limit of open files")
	errOverloaded     = cause("weir is short of memory", overloadHint)
	errStalled        = cause("the connection was stalled while weir was short of memory", overloadHint)
	errTooManyCancels = cause("too many PostgreSQL cancel requests", "")
	errInFlightLimit  = cause("the client has too many open connections", "raise amount in the inFlightConn middleware")
	errNotAllowed     = cause("the client's address is not allowed", "check allow, deny, or the router's middlewares")
	errUntrustedPeer  = cause("the peer is not trusted to send the required PROXY protocol header",
		"add its address to the entrypoint's proxyProtocol.trustedIPs")
	errNoStartTLS = cause("the client did not ask for TLS", "enable STARTTLS in the client")
	errNotTLS     = cause("the client sent plaintext after it had asked for TLS", "")
	errNoStartup  = cause("the client sent no PostgreSQL startup message, which a router's rule needs",
		"use another entrypoint for other protocols")
	errOtherTLS = cause("the router for this user and database has other TLS settings than the handshake used",
		"use the same tls settings and ALPN matchers in all routers for this host name")

	errNoneUsable = cause("no server became available in time: all were down or drained, or had the wrong role or data",
		`see "weir events"; to let clients wait longer, as for a failover, raise holdFor`)

	errTLSRefused   = cause("the server refused to use TLS", "enable TLS on the server")
	errSSLReply     = cause("the server did not respond to the SSLRequest like PostgreSQL", "check the server's port")
	errUnavailable  = cause("the database server is starting, stopping or full", "read the server's log")
	errGreeting     = cause("the server's MySQL greeting is empty", "check the server's port")
	errClosedLogin  = cause("the server closed the connection during the login", "read the server's log")
	errRDPSelection = cause("the server selected another RDP security protocol than weir had announced to the client",
		"use the same security settings on all servers")
)

const overloadHint = "raise engine.maxMemoryBytes, GOMEMLIMIT or the container's memory limit"

// middlewareCauses has the cause for each reason with which a built-in middleware rejects a connection.
var middlewareCauses = map[accesslog.Reason]error{accesslog.Limit: errInFlightLimit, accesslog.Denied: errNotAllowed}

func cause(text, hint string) error { return &accesslog.Cause{Text: text, Hint: hint} }
