package config

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
)

// headerModes lists what the access log can do with a header.
var headerModes = [...]string{"drop", "keep", "redact"}

// check checks the access log.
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
		a.Fields.Headers.check(c)
	}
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

func (h *AccessLogHeaders) check(c *checker) {
	for _, name := range sortedKeys(h.Names) {
		i := slices.IndexFunc(headerModes[:], func(mode string) bool { return strings.EqualFold(mode, h.Names[name]) })
		if i < 0 {
			c.fail("accessLog.fields.headers.names."+name, fmt.Sprintf("unknown value %q", abbreviated(h.Names[name])), "one of "+strings.Join(headerModes[:], ", "))
			continue
		}
		h.Names[name] = headerModes[i]
	}
}
