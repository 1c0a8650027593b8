package config

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strings"
)

// AccessLog configures the access log: one record for each connection, flow or
// request. Failures also appear in weir's own log, see log.failures.
type AccessLog struct {
	Path    string            `yaml:"path" need:"true" secret:"no" doc:"Destination of the access log: stdout, stderr or the path of a file. SIGUSR1 reopens the file."`
	Format  string            `yaml:"format" enum:"json|common|genericCLF|haproxy" also:"clf=common" doc:"Record format. json writes one JSON object per line. common writes Traefik's common log format. genericCLF writes the Combined Log Format in Traefik's dialect, and is otherwise the same as common. haproxy writes HAProxy's tcplog and httplog formats."`
	Dialect string            `yaml:"dialect" enum:"weir|traefik" doc:"Whose field names and values the records have. traefik is for programs that read Traefik's access log, and also creates a missing directory. Default: the value of defaults."`
	Syslog  *Syslog           `yaml:"syslog" doc:"Sends the records to a syslog server. Cannot be combined with path."`
	Filters *AccessLogFilters `yaml:"filters" doc:"Logs a record only if it matches at least one of these filters."`
	Fields  *AccessLogFields  `yaml:"fields" doc:"Selects the fields and headers of the records."`

	AddInternals bool `yaml:"addInternals" doc:"Also logs requests to built-in services, such as ping@internal. With Traefik's defaults, the default is false."`
	SkipEmpty    bool `yaml:"skipEmpty" json:",omitzero" doc:"Omits TCP connections that end without any data from the client, such as port probes. Connections that weir refuses or cannot forward are still logged."`
}

func (a *AccessLog) setDefaults() { *a = AccessLog{Path: "stdout", Format: "json", AddInternals: true} }

func (a *AccessLog) check(c *checker) {
	if a == nil {
		return
	}
	if a.Format == "genericCLF" && !c.cfg.LogsLikeTraefik() {
		a.Format = "common"
	}
	if a.Syslog != nil {
		if a.Path != "stdout" {
			c.fail("accessLog.syslog", "and path are mutually exclusive", "remove one of them")
		}
		a.Syslog.check(c)
	}
	if a.Fields != nil && a.Fields.Headers != nil {
		c.enumValues("accessLog.fields.headers.names", a.Fields.Headers.Names, []string{"drop", "keep", "redact"}, "value")
	}
	if f := a.Fields; f != nil {
		checkFieldMode(c, "accessLog.fields.defaultMode", f.DefaultMode)
		for name, mode := range sorted(f.Names) {
			checkFieldMode(c, "accessLog.fields.names."+name, mode)
		}
		if q := f.QueryParameters; q != nil {
			checkFieldMode(c, "accessLog.fields.queryParameters.defaultMode", q.DefaultMode)
		}
	}
}

// checkFieldMode only warns about an unknown mode, because Traefik ignores it.
func checkFieldMode(c *checker, at, mode string) {
	if mode != "" && !strings.EqualFold(mode, "keep") && !strings.EqualFold(mode, "drop") {
		c.warnf(at, "write keep or drop", "%q has no effect", abbreviated(mode))
	}
}

// LogsLikeTraefik reports whether the access log is in Traefik's dialect.
func (c *Config) LogsLikeTraefik() bool {
	return c.AccessLog != nil && cmp.Or(c.AccessLog.Dialect, c.Defaults) == "traefik"
}

// Observability excludes the requests of a router or an entrypoint from the access log or from metrics.
type Observability struct {
	AccessLogs     *bool  `yaml:"accessLogs" default:"true" provider:"yes" doc:"Writes the requests to the access log. A router inherits its entrypoint's setting."`
	Metrics        *bool  `yaml:"metrics" default:"true" provider:"yes" doc:"Counts the requests in the metrics with Traefik's names. weir's own metrics always count them. A router inherits its entrypoint's setting."`
	Tracing        *bool  `yaml:"tracing" default:"true" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. Tracing applies to all requests."`
	TraceVerbosity string `yaml:"traceVerbosity" secret:"no" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect."`
}

// Syslog is a syslog server.
type Syslog struct {
	Address  string `yaml:"address" secret:"url" doc:"Address of the syslog server: host:port, or unix:/path for a local socket."`
	Protocol string `yaml:"protocol" enum:"udp|tcp" doc:"Transport protocol, if address is host:port."`
	Facility string `yaml:"facility" enum:"user|daemon|local0|local1|local2|local3|local4|local5|local6|local7" doc:"Syslog facility of the messages. Their severity is always info."`
	Tag      string `yaml:"tag" need:"true" secret:"no" doc:"Program name in the syslog messages."`
}

func (s *Syslog) setDefaults() {
	*s = Syslog{Address: "unix:/dev/log", Protocol: "udp", Facility: "local0", Tag: "weir"}
}

func (s *Syslog) check(c *checker) {
	const at = "accessLog.syslog"
	if path, isUnix := strings.CutPrefix(s.Address, "unix:"); isUnix {
		if !filepath.IsAbs(path) {
			c.fail(at+".address", "the path of the socket is not absolute", `write it like "unix:/dev/log"`)
		}
	} else if host, port, err := net.SplitHostPort(s.Address); err != nil || host == "" || port == "" {
		c.fail(at+".address", fmt.Sprintf("%q is neither host:port nor unix:/path", abbreviated(s.Address)), `write it like "logs.internal:514"`)
	}
	if len(s.Tag) > 32 || strings.ContainsFunc(s.Tag, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("[]:", r) }) {
		c.fail(at+".tag", "must have at most 32 visible ASCII characters, without brackets and colons", "")
	}
}

// AccessLogFilters selects the records of the access log.
type AccessLogFilters struct {
	StatusCodes   []StatusRange `yaml:"statusCodes" doc:"Matches requests with these status codes or ranges, such as 404 or 500-599. Connections and flows have no status code, and match if they failed."`
	RetryAttempts bool          `yaml:"retryAttempts" doc:"Matches requests, connections and flows that needed more than one attempt."`
	MinDuration   Duration      `yaml:"minDuration" doc:"Matches requests, connections and flows that lasted longer than this duration."`
}

// AccessLogFields selects optional fields of the access log.
type AccessLogFields struct {
	Headers *AccessLogHeaders `yaml:"headers" doc:"Request and response headers to log. The format common has only Referer and User-Agent."`

	DefaultMode     string            `yaml:"defaultMode" secret:"no" doc:"Whether the fields that names does not list are logged: keep or drop. Default: keep."`
	Names           map[string]string `yaml:"names" secret:"no" doc:"Mode for individual fields, by their name in the JSON format: keep or drop. Without StartUTC, the format common has local times."`
	QueryParameters *AccessLogQuery   `yaml:"queryParameters" doc:"Whether request paths are logged with their query."`
}

// AccessLogQuery says whether queries are in the access log.
type AccessLogQuery struct {
	DefaultMode string `yaml:"defaultMode" secret:"no" doc:"keep logs the query, and drop omits it. Default: keep."`
}

// AccessLogHeaders says which headers are in the access log.
type AccessLogHeaders struct {
	DefaultMode string            `yaml:"defaultMode" enum:"drop|keep|redact" doc:"How headers are logged. drop omits them. keep logs them, except for credentials and cookies that names does not list. redact logs REDACTED instead of the value."`
	Names       map[string]string `yaml:"names" secret:"no" doc:"Mode for individual headers, by header name: drop, keep or redact. Takes precedence over defaultMode."`
}

func (h *AccessLogHeaders) setDefaults() { h.DefaultMode = "drop" }
