package plan

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// pgpass is PostgreSQL's password file, as a health check uses it.
type pgpass struct {
	text    string
	login   health.Login
	aliases []string // SRV names, which match every server
}

func newPgpass(text []byte, login health.Login) *pgpass {
	return &pgpass{text: string(text), login: login}
}

// As in libpq, a backslash escapes any character, spaces count, and the password ends at a colon.
const pgpassField = `(?:\\[^\r\n]|[^:\\\r\n])*`

var (
	pgpassLine   = regexp.MustCompile(`(?m)^` + strings.Repeat("("+pgpassField+"):", 4) + "(" + pgpassField + `\\?)`)
	pgpassEscape = regexp.MustCompile(`\\(.)`)
)

func unescapePgpass(field string) string { return pgpassEscape.ReplaceAllString(field, "$1") }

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

// password returns the password for a server, or "". checkPort may be zero. An account has the same password in all
// databases, so a line for the fallback database is enough.
func (p *pgpass) password(e upstream.Endpoint, checkPort uint16) string {
	database := cmp.Or(p.login.Database, "postgres")
	return cmp.Or(p.find(e, checkPort, cmp.Or(p.login.FallbackDatabase, database)), p.find(e, checkPort, database))
}

// find returns the password in the first line that matches, or "".
func (p *pgpass) find(e upstream.Endpoint, checkPort uint16, database string) string {
	user := cmp.Or(p.login.User, "weir")
	hosts := append([]string{e.Addr.Addr().String(), e.ServerName(), e.Name}, p.aliases...)
	port := strconv.Itoa(int(cmp.Or(checkPort, e.Addr.Port())))
	matches := func(field string, values ...string) bool {
		return field == "*" || (field != "" && slices.Contains(values, unescapePgpass(field)))
	}
	for _, f := range pgpassLine.FindAllStringSubmatch(p.text, -1) { // no host name matches a comment
		host := matches(f[1], hosts...) || matches(strings.TrimSuffix(f[1], "."), hosts...)
		if host && matches(f[2], port) && matches(f[3], database) && matches(f[4], user) {
			return unescapePgpass(f[5])
		}
	}
	return ""
}
