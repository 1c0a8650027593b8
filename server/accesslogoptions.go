package server

import (
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

func accessLogOf(a *config.AccessLog) accesslog.Options {
	if a == nil {
		return accesslog.Options{}
	}
	o := accesslog.Options{Format: accesslog.JSON, Path: a.Path, Syslog: syslogOf(a.Syslog), Filter: filterOf(a.Filters)}
	o.Filter.OmitOwn = !a.AddInternals
	if a.Format == "common" {
		o.Format = accesslog.Common
	}
	if a.Fields != nil && a.Fields.Headers != nil {
		h := a.Fields.Headers
		o.Headers = accesslog.Headers{Default: headerModes[h.DefaultMode], Names: make(map[string]accesslog.HeaderMode, len(h.Names))}
		for name, mode := range h.Names {
			o.Headers.Names[name] = headerModes[mode]
		}
	}
	return o
}

var headerModes = map[string]accesslog.HeaderMode{
	"drop": accesslog.DropHeader, "keep": accesslog.KeepHeader, "redact": accesslog.RedactHeader,
}

func syslogOf(s *config.Syslog) accesslog.Syslog {
	if s == nil {
		return accesslog.Syslog{}
	}
	to := accesslog.Syslog{Network: s.Protocol, Address: s.Address, Facility: accesslog.Facility(s.Facility), Tag: s.Tag}
	if path, isUnix := strings.CutPrefix(s.Address, "unix:"); isUnix {
		to.Network, to.Address = "unixgram", path
	}
	return to
}

func filterOf(f *config.AccessLogFilters) accesslog.Filter {
	if f == nil {
		return accesslog.Filter{}
	}
	out := accesslog.Filter{Retries: f.RetryAttempts, MinDuration: time.Duration(f.MinDuration)}
	for _, r := range f.StatusCodes {
		out.Statuses.Add(r.First, r.Last)
	}
	return out
}
