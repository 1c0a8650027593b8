package rule

import "strings"

// maxPostgresName is the length in bytes to which PostgreSQL truncates the names of users and databases.
const maxPostgresName = 63

// ReadsPostgres reports whether the matcher reads PostgreSQL's startup message.
func (m Match) ReadsPostgres() bool { return m.Name == "PostgresDatabase" || m.Name == "PostgresUser" }

// ReadsPostgres reports whether any matcher of e reads PostgreSQL's startup message.
func ReadsPostgres(e Expr) bool {
	return !walk(e, func(m Match) bool { return !m.ReadsPostgres() })
}

func checkPostgresName(args []string) (message, hint string) {
	switch name := args[0]; {
	case name == "" || strings.ContainsRune(name, 0):
		return "the name is empty or contains a zero byte", ""
	case name == "*":
		return "wildcards are not supported", "HostSNI(`*`) matches all sessions"
	case len(name) > maxPostgresName:
		return "PostgreSQL truncates names to 63 bytes, so this name never matches", "write its first 63 bytes"
	}
	return "", ""
}
