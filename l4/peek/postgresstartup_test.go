package peek

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
)

// startupWith returns a startup message of protocol 3.2. Commas stand for zero bytes.
func startupWith(parameters string) []byte {
	body := "\x00\x03\x00\x02" + strings.ReplaceAll(parameters, ",", "\x00")
	return append(binary.BigEndian.AppendUint32(nil, uint32(4+len(body))), body...)
}

func TestPostgresStartup(t *testing.T) {
	long := strings.Repeat("x", 63)
	for parameters, want := range map[string]string{ // empty means an error
		"user,a,database,b,,":                          "a b",
		"user,a,,":                                     "a a",
		"database,b,user,a,database,,user,c,,":         "c c",
		"user,a,USER,b,options,user,,":                 "a a",
		"user," + long + "y,database," + long + "z,,":  long + " " + long,
		"user,a,database,b,replication,Tr,,":           "a ",
		"user,a,replication,on,replication,of,,":       "a a",
		"user,a,replication,database,replication,on,,": "a a",
		"user,a,replication,o,,":                       "",
		"user,a,user,,,":                               "",
		"user,a,,x,user,b,,":                           "",
		"user,a,database,,":                            "",
		"user,a,":                                      "",
	} {
		user, database, err := PostgresStartup(startupWith(parameters))
		if got := string(user) + " " + string(database); got != want && (want != "" || !errors.Is(err, ErrNotPostgres)) {
			t.Errorf("%s: %q, %v; want %q", parameters, got, err, want)
		}
	}
}

func FuzzPostgresStartup(f *testing.F) {
	f.Add("user,a,database,b,replication,no,,")
	f.Fuzz(func(t *testing.T, parameters string) {
		b := startupWith(parameters)
		user, database, err := PostgresStartup(b)
		if err != nil {
			return
		}
		_, _, err = PostgresStartup(b[:len(b)-1])
		if len(user) == 0 || max(len(user), len(database)) > maxPostgresName || !errors.Is(err, ErrShort) {
			t.Errorf("user %q, database %q, without the last byte: %v", user, database, err)
		}
	})
}
