package config

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
)

// AccessLog configures the access log: one record for each connection, flow or
// request. Without it, only failures are logged, see log.failures.
type AccessLog struct {
	Path    string            `yaml:"path" need:"true" secret:"no" doc:"stdout, stderr, or the path of a file; SIGUSR1 reopens it."`
	Format  string            `yaml:"format" enum:"json|common" also:"genericclf=common" doc:"json: one JSON object per line. common: Traefik's common log format."`
	Syslog  *Syslog           `yaml:"syslog" doc:"Sends the records to a syslog server instead of path."`
	Filters *AccessLogFilters `yaml:"filters" doc:"Logs only records for which at least one of the conditions holds."`
	Fields  *AccessLogFields  `yaml:"fields" doc:"Optional fields."`

	AddInternals bool `yaml:"addInternals" doc:"Also logs requests for services that weir has itself, such as ping@internal."`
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
	Address  string `yaml:"address" secret:"url" doc:"host:port, or unix:/path of a local socket."`
	Protocol string `yaml:"protocol" enum:"udp|tcp" doc:"Protocol for host:port."`
	Facility string `yaml:"facility" enum:"user|daemon|local0|local1|local2|local3|local4|local5|local6|local7" doc:"Facility of the messages; their severity is info."`
	Tag      string `yaml:"tag" need:"true" secret:"no" doc:"Name of the program in the messages."`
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
	StatusCodes   []StatusRange `yaml:"statusCodes" doc:"Requests with these statuses, such as 404 or 500-599. Connections and flows, which have no status, if they failed."`
	RetryAttempts bool          `yaml:"retryAttempts" doc:"Whatever needed more than one attempt."`
	MinDuration   Duration      `yaml:"minDuration" doc:"Whatever took longer."`
}

// AccessLogFields selects optional fields of the access log.
type AccessLogFields struct {
	Headers *AccessLogHeaders `yaml:"headers" doc:"Headers of requests and responses; in the format common, Referer and User-Agent alone."`
}

// AccessLogHeaders says which headers are in the access log.
type AccessLogHeaders struct {
	DefaultMode string            `yaml:"defaultMode" enum:"drop|keep|redact" doc:"drop: not logged. keep: logged, but credentials and cookies only if names has them. redact: REDACTED in place of the value."`
	Names       map[string]string `yaml:"names" secret:"no" doc:"The same for single headers, by name."`
}

func (h *AccessLogHeaders) setDefaults() { h.DefaultMode = "drop" }
