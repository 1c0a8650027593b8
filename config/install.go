package config

import (
	"fmt"
	"slices"
	"strings"
)

// ignoredKeys lists keys of Traefik that weir ignores with a warning, by shape of path, with
// an explanation. "=value" at the end means one value of a supported key. It must not contain
// keys for access control.
var ignoredKeys = []struct{ shape, instead string }{
	{"ping", "weir answers /livez and /readyz at the admin endpoint, see admin"},
	{"metrics.prometheus.entryPoint", noMetricsEntryPoint},
	{"metrics.prometheus.manualRouting", noMetricsEntryPoint},
	{"metrics.prometheus.buckets", "weir's buckets are fixed"},
	{"providers.kubernetesGateway.qps", "weir follows the API server and asks it rarely"},
	{"providers.kubernetesGateway.burst", "weir follows the API server and asks it rarely"},
	{"certificatesResolvers.*.tailscale", "weir gets certificates by ACME only"},
	{"log.maxSize", noRotation},
	{"log.maxBackups", noRotation},
	{"log.maxAge", noRotation},
	{"log.compress", noRotation},
	{"log.noColor", "the log has no colours"},
	{"experimental", "weir has no such features; middlewares of your own are compiled in, see docs/development/writing-middleware.md"},
	{"hostResolver", "rules match the host name of the request, not that of which it is an alias"},
	{"ocsp", "weir staples no OCSP responses"},
	{"spiffe", "weir has no SPIFFE identity"},
	{"log.otlp", noLogExport},
	{"accessLog.otlp", noLogExport},
	{"accessLog.dualOutput", noLogExport},
	{"metrics.addInternals", noInternals},
	{"tracing.addInternals", noInternals},
	{"accessLog.fields.defaultMode", allFields},
	{"accessLog.fields.names", allFields},
	{"accessLog.fields.queryParameters", "the log has paths without their queries"},
	{"metrics.datadog", noPushedMetrics},
	{"metrics.influxDB2", noPushedMetrics},
	{"metrics.otlp", noPushedMetrics},
	{"metrics.statsD", noPushedMetrics},
	{"metrics.prometheus.headerLabels", "labels never have what a client sends"},
	{"entryPoints.*.observability", observesAll},
	{"http.routers.*.observability", observesAll},
	{"tcp.routers.*.observability", observesAll},
	{"entryPoints.*.reusePort", "weir always listens with one socket for each event loop"},
	{"entryPoints.*.forwardedHeaders.addXForwardedSchemeHeaders", "servers get X-Forwarded-Proto"},
	{"entryPoints.*.forwardedHeaders.connection", "weir removes headers that are listed in Connection"},
	{"entryPoints.*.http.encodedCharacters.allowEncodedNullCharacter=true", noNull},
	{"http.middlewares.*.encodedCharacters.allowEncodedNullCharacter=true", noNull},
	{"entryPoints.*.http2.maxDecoderHeaderTableSize", "the size of these tables is fixed"},
	{"entryPoints.*.http2.maxEncoderHeaderTableSize", "the size of these tables is fixed"},
	{"http.middlewares.*.forwardAuth.tls.caOptional", "certificates of clients do not matter here"},
	{"http.middlewares.*.headers.featurePolicy", "browsers no longer read Feature-Policy: write permissionsPolicy"},
	{"http.middlewares.*.stripPrefix.forceSlash=false", "a path is never empty"},
}

const (
	noMetricsEntryPoint = "weir serves /metrics at the admin endpoint, see admin"

	noRotation = "weir does not rotate its log: let logrotate do it, and send SIGUSR1"

	noLogExport = "weir writes its logs to files, standard output, standard error and syslog"
	noInternals = "weir's own responses are in its logs, metrics and traces in any case"
	allFields   = "weir logs all fields; select headers with fields.headers"
	observesAll = "logs, metrics and traces are for all routers; accessLog.filters selects records"
	noNull      = "paths with %00 are always refused: only attacks use it"
)

// constructWith converts the merged tree of all files, without ignored keys, to a Config with
// the warnings about them. override may change it before the final checks.
func constructWith(root *node, warnings Problems, override func(*Config, *decoder)) (*Config, error) {
	convertLogFile(root)
	convertAccessLog(root)
	transport := convertServersTransport(root)
	cfg, d := decodeRoot(root)
	cfg.warnings = warnings
	override(cfg, d)
	if cfg.Providers != nil {
		cfg.base = &base{root, warnings, override, transport}
	}
	return validate(cfg, d)
}

// removeIgnored removes the ignored keys from a tree. It returns one warning for each
// explanation, at the first key.
func removeIgnored(root *node) Problems {
	var warnings Problems
	more := make(map[string]int) // further keys with the same explanation
	for _, key := range ignoredKeys {
		shape, value, _ := strings.Cut(key.shape, "=")
		root.removeKeys(path{}, strings.Split(shape, "."), value, func(p path, e entry) {
			if n, said := more[key.instead]; said {
				more[key.instead] = n + 1
				return
			}
			more[key.instead] = 0
			warnings = append(warnings, Problem{File: e.pos.file, Line: e.pos.line, Col: e.pos.col, Path: p.text, Message: key.instead})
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

// removeKeys removes the keys of a shape, and objects that weir does not support if they
// are empty afterwards. If value is not empty, only keys with that value are meant.
func (n *node) removeKeys(p path, shape []string, value string, taken func(path, entry)) {
	for _, e := range slices.Clone(n.entries) {
		if shape[0] != "*" && !strings.EqualFold(shape[0], e.key) {
			continue
		}
		here := p.key(e.key)
		switch {
		case len(shape) == 1 && value != "" && !strings.EqualFold(e.value.value, value):
		case len(shape) == 1:
			n.drop(e.key)
			taken(here, e)
		case e.value.kind == mapping && len(e.value.entries) > 0:
			e.value.removeKeys(here, shape[1:], value, taken)
			if _, unknown := traefikOnly[here.shape]; unknown && len(e.value.entries) == 0 {
				n.drop(e.key)
			}
		}
	}
}

// drop removes a key.
func (n *node) drop(key string) {
	entries := slices.DeleteFunc(slices.Clone(n.entries), func(e entry) bool { return e.key == key })
	n.entries, n.index = nil, nil
	for _, e := range entries {
		n.put(e)
	}
}

// section returns the mapping at a key and creates it if necessary. It returns nil if
// the key has a value of another kind.
func (n *node) section(key string, pos position) *node {
	if n.get(key) == nil {
		n.put(entry{key: key, pos: pos, value: &node{kind: mapping, pos: pos}})
	}
	if inner := n.get(key); inner.kind == mapping {
		return inner
	}
	return nil
}

// convertLogFile converts Traefik's log.filePath to path.
func convertLogFile(root *node) {
	log := root.get("log")
	if log != nil && log.kind == mapping {
		log.spell("filePath")
	}
	if log == nil || log.kind != mapping || log.get("path") != nil || log.get("filePath") == nil {
		return
	}
	e := log.entries[log.index["filePath"]]
	log.drop(e.key)
	log.put(entry{key: "path", pos: e.pos, value: e.value})
}

// convertAccessLog converts Traefik's accessLog.filePath to path. The default format is
// then Traefik's.
func convertAccessLog(root *node) {
	log := root.get("accessLog")
	if log != nil && log.kind == mapping {
		log.spell("filePath")
	}
	if log == nil || log.get("path") != nil || log.get("filePath") == nil {
		return
	}
	e := log.entries[log.index["filePath"]]
	log.drop(e.key)
	log.put(entry{key: "path", pos: e.pos, value: e.value})
	if log.get("format") == nil {
		log.put(entry{key: "format", pos: e.pos, value: &node{kind: text, pos: e.pos, value: "common"}})
	}
}

// convertServersTransport converts Traefik's global serversTransport to an entry of
// http.serversTransports, for the services that have none. It returns the name of that entry, or "".
func convertServersTransport(root *node) string {
	i, ok := root.index["serversTransport"]
	if !ok {
		return ""
	}
	e := root.entries[i]
	http := root.section("http", e.pos)
	if http == nil {
		return ""
	}
	transports := http.section("serversTransports", e.pos)
	if transports == nil {
		return ""
	}
	name := "default"
	for transports.get(name) != nil {
		name += "-of-all"
	}
	root.drop(e.key)
	transports.put(entry{key: name, pos: e.pos, value: e.value})
	services := http.get("services")
	if services == nil {
		return name
	}
	for _, s := range services.entries {
		s.value.setTransport(name, e.pos)
	}
	return name
}

// setTransport sets the serversTransport of an HTTP service that has none.
func (n *node) setTransport(name string, pos position) {
	if lb := n.get("loadBalancer"); lb != nil && lb.kind == mapping && lb.get("serversTransport") == nil {
		lb.put(entry{key: "serversTransport", pos: pos, value: &node{kind: text, pos: pos, value: name}})
	}
}
