package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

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
	file, variable, pgpass string // with the password; at most one is set
	tls                    string // the value of that key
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
	_, err := textfile.Read(path, textfile.MaxSize)
	if err != nil && named != "" {
		return l, fmt.Errorf("PGPASSFILE: %w", err)
	}
	if err == nil {
		l.pgpass = path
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

// roleCheck returns the lines of the health check.
func (l login) roleCheck(role string) []string {
	lines := []string{"type: " + l.scheme, "role: " + role}
	lines = appendKey(lines, "user", l.user)
	lines = appendKey(lines, "database", l.database)
	lines = appendKey(lines, "passwordFile", l.file)
	lines = appendKey(lines, "passwordEnv", l.variable)
	lines = appendKey(lines, "pgpassFile", l.pgpass)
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
