package config

const (
	noPushedMetrics = "weir does not push metrics; Prometheus reads them at the admin endpoint, see admin"

	notImplementedMessage = "not implemented in this version of weir"
	unsupportedMessage    = "not supported by weir"
)

// notImplemented lists keys that weir does not implement yet, by shape of path, each with a hint that
// may be empty. "=value" at the end means one value of a key. Delete the line of what you implement.
var notImplemented = map[string]string{
	"tcp.services.*.loadBalancer.healthCheck.type=grpc": "",
}

// traefikOnly lists keys of Traefik v3 that weir does not support, by shape of path, each with a hint
// that may be empty. "=value" at the end means one value of a supported key.
var traefikOnly = map[string]string{
	// Traefik's static configuration.
	"core.defaultRuleSyntax": "use v2 or v3",
	"providers.file":         "only the files given at start can name further files",
	"tcpServersTransport":    "only its timeouts hold for all services: write serversTransport at the services",

	"tcp.models":                         "",
	"tcp.middlewares.*.plugin":           "",
	"tcp.services.*.mirroring":           "",
	"tcp.services.*.highestRandomWeight": "write loadBalancer with strategy: hrw",
	"tcp.services.*.loadBalancer.sticky": "write strategy: maglev, which keeps a client at its server",
	"tcp.services.*.failover.errors":     "",

	"tcp.services.*.loadBalancer.servers[].tls": "either all servers of a service have it or none: make two services and combine them with weighted",

	"udp.models": "",

	"http.models":                                     "",
	"http.routers.*.tls.passthrough":                  "passthrough belongs to a router in tcp.routers",
	"http.middlewares.*.headers.sslForceHost":         "write a redirectRegex",
	"http.middlewares.*.headers.sslHost":              "write a redirectRegex",
	"http.middlewares.*.headers.sslRedirect":          "write redirections of the entrypoint, or redirectScheme",
	"http.middlewares.*.headers.sslTemporaryRedirect": "write redirections of the entrypoint, or redirectScheme",
	"http.services.*.middlewares":                     "the service is used by others, or by labels: write the middlewares at the routers",
	"http.services.*.loadBalancer.middlewares":        "write the middlewares at the routers",

	"tcp.serversTransports.*.tls.spiffe":                      "",
	"tcp.services.*.loadBalancer.serversTransport.tls.spiffe": "",
	"http.serversTransports.*.spiffe":                         "",

	"http.services.*.loadBalancer.serversTransport.spiffe": "",
}
