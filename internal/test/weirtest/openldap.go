package weirtest

import (
	"fmt"
	"path/filepath"
	"testing"
)

// OpenLDAP starts a server for dc=example,dc=com. ldif has its entries.
func OpenLDAP(t testing.TB, listen, ldif string) *Process {
	t.Helper()
	slapd := Tool(t, "slapd")
	dir := serverDir(t, "openldap", nil)
	makeDir(t, filepath.Join(dir, "data"), nil)
	config, entries := filepath.Join(dir, "slapd.conf"), filepath.Join(dir, "entries.ldif")
	writeFile(t, config, 0o644, fmt.Appendf(nil, `include /etc/ldap/schema/core.schema
modulepath /usr/lib/ldap
moduleload back_mdb
pidfile %[1]s/pid
database mdb
maxsize 1048576
suffix "dc=example,dc=com"
directory %[1]s/data
`, dir))
	writeFile(t, entries, 0o644, []byte(ldif))
	runAs(t, nil, dir, slapd, "-T", "add", "-f", config, "-l", entries)
	return startProcess(t, spec{
		name: "slapd", path: slapd, args: []string{"-d", "0", "-f", config, "-h", "ldap://" + listen}, dir: dir, ready: accepting([]string{listen}),
	})
}
