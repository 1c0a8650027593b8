package plan

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/upstream"
)

// pgpass is PostgreSQL's password file, as a health check uses it.
type pgpass struct {
	text           string
	database, user string
	aliases        []string // SRV names, which match every server
}

const pgpassField = `((?:[^:\\\r\n]|\\.)*)`

var (
	pgpassLine   = regexp.MustCompile(`(?m)^` + strings.Repeat(pgpassField+":", 4) + pgpassField)
	pgpassEscape = regexp.MustCompile(`\\(.)`)
)

// HasServerPasswords reports whether the result of NewProber also depends on the endpoint's address.
func (c *HealthCheck) HasServerPasswords() bool { return c.pgpass != nil }

// addAliases makes lines with the SRV name of a source match. p may be nil.
func (p *pgpass) addAliases(sources []Source) {
	for _, s := range sources {
		if p != nil && s.srv != nil {
			p.aliases = append(p.aliases, s.srv.Name)
		}
	}
}

// password returns the password in the first line that matches a server, or "". checkPort may be zero.
func (p *pgpass) password(e upstream.Endpoint, checkPort uint16) string {
	hosts := append([]string{e.Addr.Addr().String(), e.ServerName(), e.Name}, p.aliases...)
	port := strconv.Itoa(int(cmp.Or(checkPort, e.Addr.Port())))
	unescape := func(field string) string { return pgpassEscape.ReplaceAllString(field, "$1") }
	matches := func(field string, values ...string) bool {
		return field == "*" || (field != "" && slices.Contains(values, unescape(field)))
	}
	for _, f := range pgpassLine.FindAllStringSubmatch(p.text, -1) {
		host := matches(f[1], hosts...) || matches(strings.TrimSuffix(f[1], "."), hosts...)
		if host && matches(f[2], port) && matches(f[3], p.database) && matches(f[4], p.user) {
			return unescape(f[5])
		}
	}
	return ""
}
