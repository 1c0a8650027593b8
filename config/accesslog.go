package config

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
)

// AccessLog configures the access log: one record for each connection, flow or
// request. Failures also appear in weir's own log, see log.failures.
type AccessLog struct {
	Path    string            `yaml:"path" need:"true" secret:"no" doc:"Destination of the access log: stdout, stderr or the path of a file. SIGUSR1 reopens the file."`
	Format  string            `yaml:"format" enum:"json|common" also:"genericclf=common" doc:"Record format. json writes one JSON object per line. common writes Traefik's common log format."`
	Syslog  *Syslog           `yaml:"syslog" doc:"Sends the records to a syslog server. Cannot be combined with path."`
	Filters *AccessLogFilters `yaml:"filters" doc:"Logs a record only if it matches at least one of these filters."`
	Fields  *AccessLogFields  `yaml:"fields" doc:"Optional fields to add to the records."`

	AddInternals bool `yaml:"addInternals" doc:"Also logs requests to built-in services, such as ping@internal. With Traefik's defaults, the default is false."`
}

func (a *AccessLog) setDefaults() { *a = AccessLog{Path: "stdout", Format: "json", AddInternals: true} }

func (a *AccessLog) check(c *checker) {
	if a == nil {
		return
	}
	if a.Syslog != nil {
		if a.Path != "stdout" {
			c.fail("accessLog.syslog", "and path are mutually exclusive", "remove one of them")
		}
		a.Syslog.check(c)
	}
	if a.Fields != nil && a.Fields.Headers != nil {
		if a.Format != "json" {
			c.warn("accessLog.fields.headers", "has no effect: the format "+a.Format+" has no headers", "write format: json")
		}
		c.enumValues("accessLog.fields.headers.names", a.Fields.Headers.Names, []string{"drop", "keep", "redact"}, "value")
	}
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
}

// AccessLogHeaders says which headers are in the access log.
type AccessLogHeaders struct {
	DefaultMode string            `yaml:"defaultMode" enum:"drop|keep|redact" doc:"How headers are logged. drop omits them. keep logs them, except for credentials and cookies that names does not list. redact logs REDACTED instead of the value."`
	Names       map[string]string `yaml:"names" secret:"no" doc:"Mode for individual headers, by header name: drop, keep or redact. Takes precedence over defaultMode."`
}

func (h *AccessLogHeaders) setDefaults() { h.DefaultMode = "drop" }
