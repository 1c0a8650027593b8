package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// weir's health checks log in with a password. Clients and HAProxy's checks use a trusted account, which saves CPU time.
	checkUser     = "monitor"
	checkPassword = "monitor-password"
	trustedUser   = "postgres"

	asPostgres = "setpriv --reuid postgres --regid postgres --clear-groups "

	// promoteAfter is when the standby database replaces a primary that has failed for good.
	promoteAfter = 5 * time.Second
)

const postgresSettings = `listen_addresses = '*'
unix_socket_directories = ''
shared_buffers = 4MB
dynamic_shared_memory_type = mmap
fsync = off
autovacuum = off
primary_conninfo = 'host=db1 user=` + trustedUser + `'
`

// postgresSetup also drops the templates, which are two thirds of the files to copy.
const postgresSetup = `create user ` + checkUser + ` password '` + checkPassword + `'
update pg_database set datistemplate = false
drop database template0
drop database template1
`

const postgresAccess = "host all " + checkUser + " all scram-sha-256\nhost all,replication " + trustedUser + " all trust\n"

// postgresProgram returns the path of a program of the PostgreSQL server.
func postgresProgram(name string) (string, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name) // the pattern is valid
	if len(found) == 0 {
		return "", errors.New("PostgreSQL is not installed; run make deps")
	}
	return found[len(found)-1], nil
}

// createDatabase writes the directory dir/data, of which each server gets a copy.
func createDatabase(ctx context.Context, dir string) error {
	initdb, err := postgresProgram("initdb")
	if err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	data := filepath.Join(dir, "data")
	run := func(input string, line ...string) error {
		return runLine(ctx, input, append(strings.Fields(asPostgres), line...)...)
	}
	if err := runLine(ctx, "", "install", "-d", "-o", "postgres", data); err != nil {
		return err
	}
	if err := run("", initdb, "-D", data, "--no-sync", "--no-locale", "--wal-segsize=1"); err != nil {
		return err
	}
	if err := run(postgresSetup, filepath.Join(filepath.Dir(initdb), "postgres"), "--single", "-F", "-D", data, "postgres"); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(data, "postgresql.auto.conf"), []byte(postgresSettings), 0o600),
		os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(postgresAccess), 0o600),
	)
}

// startDatabases starts the primary, and standbys that stream from it.
func (s *addressScene) startDatabases(moreStandbys ...*sceneHost) error {
	postgres, err := postgresProgram("postgres")
	if err != nil {
		return err
	}
	for _, h := range append([]*sceneHost{s.primary, s.replica}, moreStandbys...) {
		if err := runLine(context.Background(), "", "cp", "-a", filepath.Join(s.Dir, "data"), h.Dir); err != nil {
			return err
		}
		var want error
		if h != s.primary {
			want = errStandby
			if err := os.WriteFile(filepath.Join(h.Dir, "data/standby.signal"), nil, 0o666); err != nil {
				return err
			}
		}
		if err := h.start("postgres", asPostgres+postgres+" -D data"); err != nil {
			return err
		}
		err := eventually(h.Name+" does not have its role", func() error {
			if err := reachPrimary(s.client, h.Addr); !errors.Is(err, want) {
				return fmt.Errorf("a login returns %v, want %v", err, want)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *addressScene) promoteStandby() error {
	control, err := postgresProgram("pg_ctl")
	if err != nil {
		return err
	}
	log.Print("promoting ", s.replica)
	return s.replica.run(asPostgres + control + " promote --no-wait -D data")
}
