package peek

import (
	"bytes"
	"fmt"
)

// maxPostgresName is the length in bytes to which the server truncates the names of users and databases.
const maxPostgresName = 63

var (
	errNoStartup   = fmt.Errorf("%w: expected a startup message", ErrNotPostgres)
	errNoUser      = fmt.Errorf("%w: the startup message names no user", ErrNotPostgres)
	errReplication = fmt.Errorf("%w: invalid value of the parameter replication", ErrNotPostgres)
)

// PostgresStartup returns the user and the database that PostgreSQL would use for the startup message at the start of
// b. The last of repeated parameters applies, the database defaults to the user, and both names are truncated to 63
// bytes. Physical replication has no database. The results point into b. The error is ErrShort or wraps ErrNotPostgres.
func PostgresStartup(b []byte) (user, database []byte, err error) {
	kind, n, err := Postgres(b)
	if err != nil {
		return nil, nil, err
	}
	if kind != PostgresStart {
		return nil, nil, errNoStartup
	}
	var replication, logical bool
	for rest := b[minPostgres : n-1]; len(rest) > 0; {
		name, after, _ := bytes.Cut(rest, []byte{0})
		value, after, ok := bytes.Cut(after, []byte{0})
		rest = after
		switch {
		case !ok || len(name) == 0:
			return nil, nil, errPostgresEnd
		case string(name) == "user":
			user = value
		case string(name) == "database":
			database = value
		case string(name) != "replication":
		case string(value) == "database":
			logical = true
		default:
			if replication, ok = postgresBool(value); !ok {
				return nil, nil, errReplication
			}
		}
	}
	switch {
	case len(user) == 0:
		return nil, nil, errNoUser
	case replication && !logical:
		database = nil
	case len(database) == 0:
		database = user
	}
	return user[:min(len(user), maxPostgresName)], database[:min(len(database), maxPostgresName)], nil
}

// postgresBool parses a Boolean setting, which may be any unambiguous prefix of its word.
func postgresBool(b []byte) (value, ok bool) {
	begins := func(word string) bool { return len(b) <= len(word) && equalFold(b, word[:len(b)]) }
	yes := begins("true") || begins("yes") || begins("on") || begins("1")
	no := begins("false") || begins("no") || begins("off") || begins("0")
	return yes, yes != no
}
