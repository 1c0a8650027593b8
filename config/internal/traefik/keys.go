package traefik

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// ignoredKeys lists the Traefik keys that weir ignores with a warning, by the shape of their path, each with an
// explanation. A shape that ends in "=value" means one value of a supported key. The list must not contain keys for
// access control.
var ignoredKeys = []struct{ shape, reason string }{
	{"ping", "weir serves /livez and /readyz at the admin endpoint, see admin"},
	{"metrics.prometheus.entryPoint", noMetricsEntryPoint},
	{"metrics.prometheus.manualRouting", noMetricsEntryPoint},
	{"providers.kubernetesGateway.qps", "weir follows the API server and asks it rarely"},
	{"providers.kubernetesGateway.burst", "weir follows the API server and asks it rarely"},
	{"certificatesResolvers.*.tailscale", "weir gets certificates by ACME only"},
	{"log.maxSize", noRotation},
	{"log.maxBackups", noRotation},
	{"log.maxAge", noRotation},
	{"log.compress", noRotation},
	{"log.noColor", "the log has no colours"},
	{"hostResolver", "rules match the host name of the request, not that of which it is an alias"},
	{"ocsp", "weir staples no OCSP responses"},
	{"spiffe", "weir has no SPIFFE identity"},
	{"log.otlp", noLogExport},
	{"accessLog.otlp", noLogExport},
	{"accessLog.dualOutput", noLogExport},
	{"tracing.addInternals", noInternals},
	{"metrics.datadog", noPushedMetrics},
	{"metrics.influxDB", noPushedMetrics},
	{"metrics.influxDB2", noPushedMetrics},
	{"metrics.otlp", noPushedMetrics},
	{"metrics.statsD", noPushedMetrics},
	{"metrics.prometheus.headerLabels", "labels never have what a client sends"},
	{"entryPoints.*.observability.tracing=false", observesAll},
	{"http.routers.*.observability.tracing=false", observesAll},
	{"tcp.routers.*.observability", observesAll},
	{"entryPoints.*.reusePort", "weir always listens with one socket for each event loop"},
	{"entryPoints.*.forwardedHeaders.addXForwardedSchemeHeaders", "servers get X-Forwarded-Proto"},
	{"entryPoints.*.forwardedHeaders.connection", "weir removes headers that are listed in Connection"},
	{"entryPoints.*.http.encodedCharacters.allowEncodedNullCharacter=true", noNull},
	{"http.middlewares.*.encodedCharacters.allowEncodedNullCharacter=true", noNull},
	{"entryPoints.*.http2.maxDecoderHeaderTableSize", "the size of these tables is fixed"},
	{"entryPoints.*.http2.maxEncoderHeaderTableSize", "the size of these tables is fixed"},
	{"http.middlewares.*.forwardAuth.tls.caOptional", "certificates of clients do not matter here"},
	{"providers.*.tls.caOptional", "certificates of clients do not matter here"},
	{"http.middlewares.*.headers.featurePolicy", "browsers no longer read Feature-Policy: write permissionsPolicy"},
	{"http.middlewares.*.stripPrefix.forceSlash=false", "a path is never empty"},
}

const (
	noPushedMetrics     = "weir does not push metrics; Prometheus reads them at the admin endpoint, see admin"
	noMetricsEntryPoint = "weir serves /metrics at the admin endpoint, see admin"

	noRotation = "weir does not rotate its log: let logrotate do it, and send SIGUSR1"

	noLogExport = "weir writes its logs to files, standard output, standard error and syslog"
	noInternals = "weir's own responses are always traced"
	observesAll = "weir traces the requests of all routers, and logs and counts all TCP connections"
	noNull      = "paths with %00 are always refused: only attacks use it"
)

// removeIgnored removes the ignored keys from a tree. It returns one warning for each
// explanation, at the first key.
func removeIgnored(root *tree.Node) tree.Problems {
	var warnings tree.Problems
	more := make(map[string]int) // further keys with the same explanation
	for _, key := range ignoredKeys {
		shape, value, _ := strings.Cut(key.shape, "=")
		removeKeys(root, tree.Path{}, strings.Split(shape, "."), value, func(p tree.Path, e tree.Entry) {
			if n, said := more[key.reason]; said {
				more[key.reason] = n + 1
				return
			}
			more[key.reason] = 0
			warnings = append(warnings, e.Pos.Problem(p.Text, key.reason, ""))
		})
	}
	for i := range warnings {
		w := &warnings[i]
		switch n := more[w.Message]; n {
		case 0:
			w.Message = "has no effect: " + w.Message
		case 1:
			w.Message = "has no effect, like 1 similar key: " + w.Message
		default:
			w.Message = fmt.Sprintf("has no effect, like %d similar keys: %s", n, w.Message)
		}
	}
	return warnings
}

// removeKeys removes the keys that match a shape and calls taken for each. It also removes unsupported objects that
// become empty. If value is not empty, it removes only keys with that value.
func removeKeys(n *tree.Node, p tree.Path, shape []string, value string, taken func(tree.Path, tree.Entry)) {
	for _, e := range n.Entries() {
		if shape[0] != "*" && !strings.EqualFold(shape[0], e.Key) {
			continue
		}
		here := p.Key(e.Key)
		switch {
		case len(shape) == 1 && value != "" && !strings.EqualFold(e.Value.Value, value):
		case len(shape) == 1:
			n.Drop(e.Key)
			taken(here, e)
		case e.Value.Kind == tree.Mapping && len(e.Value.Entries()) > 0:
			removeKeys(e.Value, here, shape[1:], value, taken)
			if _, unknown := Unsupported[here.Shape]; unknown && len(e.Value.Entries()) == 0 {
				n.Drop(e.Key)
			}
		}
	}
}

// Unsupported lists the Traefik v3 keys that weir rejects, by the shape of their path, each with a hint that may be
// empty. A shape that ends in "=value" means one value of a supported key.
var Unsupported = map[string]string{
	// Traefik's static configuration.
	"core.defaultRuleSyntax":     "use v2 or v3",
	"providers.docker.swarmMode": "use providers.swarm, as in Traefik v3",
	"providers.file":             "only the files given at start can name further files",
	"tcpServersTransport":        "only its timeouts apply to all services: set serversTransport on each service",

	"tcp.models":                         "",
	"tcp.middlewares.*.plugin":           "",
	"tcp.services.*.mirroring":           "",
	"tcp.services.*.highestRandomWeight": "write loadBalancer with strategy: hrw",
	"tcp.services.*.loadBalancer.sticky": "write strategy: maglev, which keeps a client at its server",
	"tcp.services.*.failover.errors":     "",

	"tcp.services.*.loadBalancer.servers[].tls": "either all servers of a service have it or none: make two " +
		"services and combine them with weighted",

	"udp.models": "",

	"http.models":                                     "",
	"http.routers.*.tls.passthrough":                  "passthrough belongs to a router in tcp.routers",
	"http.middlewares.*.headers.sslForceHost":         "write a redirectRegex",
	"http.middlewares.*.headers.sslHost":              "write a redirectRegex",
	"http.middlewares.*.headers.sslRedirect":          "write redirections of the entrypoint, or redirectScheme",
	"http.middlewares.*.headers.sslTemporaryRedirect": "write redirections of the entrypoint, or redirectScheme",
	"http.services.*.middlewares": "the service is used by others, or by labels: write the " +
		"middlewares at the routers",
	"http.services.*.loadBalancer.middlewares": "write the middlewares at the routers",

	"tcp.serversTransports.*.tls.spiffe":                      "",
	"tcp.services.*.loadBalancer.serversTransport.tls.spiffe": "",
	"http.serversTransports.*.spiffe":                         "",

	"http.services.*.loadBalancer.serversTransport.spiffe": "",
}
