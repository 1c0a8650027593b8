package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/weirlb/weir/internal/address"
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

// LogsIn reports whether the health check of a scheme uses a password.
func LogsIn(scheme string) bool { return databases[scheme].passwordVariable != "" }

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
	case strings.Contains(o.User, ":"): // the value must not be shown
		return fmt.Errorf("--user takes only a name, without a colon: pass the password with --password-file or %s",
			db.passwordVariable)
	}
	return nil
}

// login is how the health check logs in. The configuration says only where the password is.
type login struct {
	scheme, user, database string
	file, variable, pgpass string // with the password
	tls                    address.TLS
	ownTLS                 bool   // the check uses tls, and traffic does not
	cert, key              string // files of the client certificate
	certErr                error  // why the client certificate is not used
}

// findLogin reads the flags, then the URLs, and then the variables of the database's own client.
func findLogin(p *Proxy) (login, error) {
	o, db := p.options.Database, databases[p.From.Scheme]
	url := p.service.Login
	l := login{scheme: p.From.Scheme, user: cmp.Or(o.User, url.User, os.Getenv(db.userVariable)), file: o.PasswordFile}
	if l.file == "" && os.Getenv(db.passwordVariable) != "" {
		l.variable = db.passwordVariable
	}
	tls := p.service.ServerTLS()
	if l.scheme == "postgres" {
		tls = postgresTLS(url)
	}
	if tls != nil {
		l.tls, l.ownTLS = *tls, !p.service.OriginatesTLS()
	}
	if l.scheme != "postgres" {
		return l, nil
	}
	l.database = cmp.Or(url.Database, os.Getenv("PGDATABASE"))
	l.cert, l.key, l.certErr = postgresCertificate(url)
	if l.file != "" || l.variable != "" {
		return l, nil
	}
	named := os.Getenv("PGPASSFILE")
	path := cmp.Or(named, homeFile(".pgpass"))
	_, err := textfile.Read(path, textfile.MaxSize)
	if err != nil && named != "" && exists(path) { // libpq ignores a missing file
		return l, fmt.Errorf("PGPASSFILE: %w", err)
	}
	if err == nil {
		l.pgpass = path
	}
	return l, nil
}

// tlsValue returns the TLS settings in YAML.
func (l login) tlsValue() string {
	switch {
	case l.tls.Insecure:
		return "{insecureSkipVerify: true}"
	case l.tls.SkipName:
		return "{rootCAs: [" + scalar(l.tls.RootCA) + "], skipNameVerify: true}"
	case l.tls.RootCA != "":
		return "{rootCAs: [" + scalar(l.tls.RootCA) + "]}"
	}
	return "{}"
}

// roleCheck returns the lines of the health check.
func (l login) roleCheck(role string) []string {
	lines := []string{"type: " + l.scheme, "role: " + role}
	lines = appendKey(lines, "user", l.user)
	lines = appendKey(lines, "fallbackDatabase", l.database)
	lines = appendKey(lines, "passwordEnv", l.variable)
	lines = appendKey(lines, "passwordFile", l.file)
	lines = appendKey(lines, "pgpassFile", l.pgpass)
	if l.cert != "" {
		lines = append(lines, "clientCertificate: {certFile: "+scalar(l.cert)+", keyFile: "+scalar(l.key)+"}")
	}
	if l.ownTLS {
		lines = append(lines, "tls: "+l.tlsValue())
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
	certificate := ""
	if l.cert != "" {
		certificate = "They present the certificate in " + l.cert + ".\n"
	} else if l.certErr != nil {
		certificate = fmt.Sprintf("They present no certificate: %v.\n", l.certErr)
	}
	return fmt.Sprintf("Health checks log in as %q, %s. To change that, use --user, and --password-file or %s.\n",
		cmp.Or(l.user, db.defaultUser), password, db.passwordVariable) + certificate
}
