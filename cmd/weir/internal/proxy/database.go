package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/file/textfile"
)

// DatabaseOptions are the flags for the schemes that follow a primary.
type DatabaseOptions struct {
	ReplicaPort        int // zero means none
	ReadPort           int // zero means none
	User, PasswordFile string
}

// databases describes these schemes. MongoDB reports its role without a login.
var databases = map[string]struct{ defaultUser, userVariable, passwordVariable string }{
	"postgres": {"weir", "PGUSER", "PGPASSWORD"},
	"mysql":    {"weir", "MYSQL_USER", "MYSQL_PWD"},
	"redis":    {"default", "", "REDISCLI_AUTH"},
	"mongodb":  {},
}

func (o DatabaseOptions) check(from Address) error {
	db, isDatabase := databases[from.Scheme]
	switch {
	case o.ReplicaPort != 0 && !isDatabase:
		return errors.New("--replica-port needs the scheme postgres, mysql, redis or mongodb")
	case o.ReplicaPort < 0 || o.ReplicaPort > 65535 || o.ReplicaPort == from.Port:
		return errors.New("--replica-port must be a port from 1 to 65535 that --from does not use")
	case o.ReadPort != 0 && !isDatabase:
		return errors.New("--read-port needs the scheme postgres, mysql, redis or mongodb")
	case o.ReadPort < 0 || o.ReadPort > 65535 || o.ReadPort == from.Port || (o.ReadPort != 0 && o.ReadPort == o.ReplicaPort):
		return errors.New("--read-port must be a port from 1 to 65535 that --from and --replica-port do not use")
	case o.User+o.PasswordFile != "" && db.passwordVariable == "":
		return errors.New("--user and --password-file apply only to the schemes postgres, mysql and redis")
	}
	return nil
}

// login is how the health check logs in. The configuration says only where the password is.
type login struct {
	scheme, user, database string
	file, variable         string // with the password; at most one is set
	tls                    string // the value of that key

	pgpass, password string // set if Prepare must copy the password from PostgreSQL's password file to the variable
}

// findLogin reads the flags, and then the variables of the database's own client.
func findLogin(p *Proxy) (login, error) {
	o, db := p.options.Database, databases[p.From.Scheme]
	l := login{scheme: p.From.Scheme, user: cmp.Or(o.User, os.Getenv(db.userVariable)), file: o.PasswordFile}
	if l.file == "" && os.Getenv(db.passwordVariable) != "" {
		l.variable = db.passwordVariable
	}
	if l.scheme != "postgres" {
		return l, nil
	}
	l.database, l.tls = os.Getenv("PGDATABASE"), postgresTLS()
	if l.file != "" || l.variable != "" {
		return l, nil
	}
	named := os.Getenv("PGPASSFILE")
	path := cmp.Or(named, filepath.Join(os.Getenv("HOME"), ".pgpass"))
	text, err := textfile.Read(path, textfile.MaxSize)
	if err != nil && named != "" {
		return l, fmt.Errorf("PGPASSFILE: %w", err)
	}
	l.password = sharedPassword(string(text), slices.Concat(p.To, p.SRV), cmp.Or(l.database, "postgres"),
		cmp.Or(l.user, db.defaultUser))
	if l.password != "" {
		l.pgpass, l.variable = path, db.passwordVariable
	}
	return l, nil
}

// postgresTLS returns settings that are at least as strict as PGSSLMODE, or "".
func postgresTLS() string {
	switch mode, roots := os.Getenv("PGSSLMODE"), os.Getenv("PGSSLROOTCERT"); {
	case roots == "system":
		return "{}"
	case slices.Contains([]string{"", "disable", "allow", "prefer"}, mode):
		return ""
	case roots != "":
		return "{rootCAs: [" + scalar(roots) + "]}"
	case mode == "require":
		return "{insecureSkipVerify: true}"
	}
	return "{rootCAs: [" + scalar(filepath.Join(os.Getenv("HOME"), ".postgresql/root.crt")) + "]}"
}

// sharedPassword returns the password that PostgreSQL's password file has for all servers, or "".
func sharedPassword(text string, servers []Address, database, user string) (password string) {
	for i, s := range servers {
		own := lookUpPassword(text, s.Host, strconv.Itoa(s.Port), database, user)
		if i > 0 && own != password {
			return ""
		}
		password = own
	}
	return password
}

const pgpassField = `((?:[^:\\\r\n]|\\.)*)`

var (
	pgpassLine   = regexp.MustCompile(`(?m)^` + strings.Repeat(pgpassField+":", 4) + pgpassField)
	pgpassEscape = regexp.MustCompile(`\\(.)`)
)

// lookUpPassword returns the password in the first line whose four other fields match.
func lookUpPassword(text string, wanted ...string) string {
	unescape := func(field string) string { return pgpassEscape.ReplaceAllString(field, "$1") }
	matches := func(field, value string) bool { return field == "*" || unescape(field) == value }
	for _, fields := range pgpassLine.FindAllStringSubmatch(text, -1) {
		if slices.EqualFunc(fields[1:5], wanted, matches) {
			return unescape(fields[5])
		}
	}
	return ""
}

// roleCheck returns the lines of the health check.
func (l login) roleCheck(role string) []string {
	lines := []string{"type: " + l.scheme, "role: " + role}
	lines = appendKey(lines, "user", l.user)
	lines = appendKey(lines, "database", l.database)
	lines = appendKey(lines, "passwordFile", l.file)
	lines = appendKey(lines, "passwordEnv", l.variable)
	if l.tls != "" {
		lines = append(lines, "tls: "+l.tls)
	}
	return lines
}

// describe tells the user which credentials are in use. It returns "" if the check does not log in.
func (l login) describe() string {
	db := databases[l.scheme]
	if db.passwordVariable == "" {
		return ""
	}
	password := "without a password"
	if source := cmp.Or(l.file, l.pgpass, l.variable); source != "" {
		password = "with the password in " + source
	}
	return fmt.Sprintf("Health checks log in as %q, %s. To change that, use --user, and --password-file or %s.\n",
		cmp.Or(l.user, db.defaultUser), password, db.passwordVariable)
}
