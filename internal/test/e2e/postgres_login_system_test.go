//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Each case gives psql and "weir proxy" the same environment.
func TestCheckLogsInLikePsql(t *testing.T) {
	t.Parallel()
	dir, ca := t.TempDir(), weirtest.CA(t)
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	// Both certificates have only a common name. Go does not know a PSS signature with this salt length.
	start := func(name string, options ...string) (*weirtest.PostgresServer, string) {
		cert := &weirtest.Certificate{CertFile: filepath.Join(dir, name+".crt"), KeyFile: filepath.Join(dir, name+".key")}
		request := []string{"req", "-x509", "-nodes", "-subj", "/CN=localhost", "-out", cert.CertFile, "-keyout", cert.KeyFile}
		weirtest.Run(t, "openssl", append(request, options...)...)
		server := weirtest.Postgres(t, weirtest.PostgresOptions{TLS: cert, Host: "127.0.0.1"})
		data := strings.TrimSpace(server.Query("SHOW data_directory"))
		for file, text := range map[string]string{"clients.crt": read(ca.File), "pg_hba.conf": `local all all trust
hostssl all secure all scram-sha-256
hostnossl all plain all scram-sha-256
hostssl all holder all cert
hostssl all mixed all scram-sha-256
hostnossl all mixed all trust
`} {
			if err := os.WriteFile(filepath.Join(data, file), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		server.Query(`CREATE USER secure PASSWORD 'a$b:c '; CREATE USER plain PASSWORD 'end\';
			CREATE USER holder; CREATE USER mixed PASSWORD 'unknown'`)
		server.Query("ALTER SYSTEM SET ssl_ca_file = 'clients.crt'")
		server.Stop()
		server.Start()
		return server, " PGSSLROOTCERT=" + cert.CertFile
	}
	usual, roots := start("usual", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
	pss, _ := start("pss", "-newkey", "rsa:2048", "-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:max")

	pgpass := write("pgpass", "#*:*:*:*:comment\n\\*:*:*:*:no wildcard\n*:*:*:secure:a\\$b\\:c :ignored\r\n*:*:*:plain:end\\\n")
	client, foreign := ca.Client("holder"), weirtest.CA(t).Client("holder")
	certificate := " PGSSLCERT=" + client.CertFile + " PGSSLKEY=" + client.KeyFile
	write("home/.postgresql/postgresql.crt", read(client.CertFile))
	write("home/.postgresql/postgresql.key", read(client.KeyFile))
	for name, tt := range map[string]struct {
		server    *weirtest.PostgresServer
		host, env string
		refusal   string // in weir's status; empty if the login succeeds
	}{
		"escapes in the password file": {usual, "127.0.0.1", "PGUSER=secure", ""},
		"signature without a hash":     {pss, "127.0.0.1", "PGUSER=secure PGSSLMODE=require", ""},
		"hostnossl":                    {usual, "127.0.0.1", "PGUSER=plain", ""},
		"hostnossl with disable":       {usual, "127.0.0.1", "PGUSER=plain PGSSLMODE=disable", ""},
		"hostnossl with require":       {usual, "127.0.0.1", "PGUSER=plain PGSSLMODE=require", "no pg_hba.conf entry"},
		"hostnossl, wrong password":    {usual, "127.0.0.1", "PGUSER=plain PGPASSWORD=x", "password authentication failed"},
		"hostssl with allow":           {usual, "127.0.0.1", "PGUSER=secure PGSSLMODE=allow", ""},
		"password only for TLS":        {usual, "127.0.0.1", "PGUSER=mixed PGSSLMODE=disable", ""},
		"require with a CA":            {usual, "127.0.0.1", "PGUSER=secure PGSSLMODE=require" + roots, ""},
		"verify-ca":                    {usual, "127.0.0.1", "PGUSER=secure PGSSLMODE=verify-ca" + roots, ""},
		"verify-ca, other CA":          {usual, "127.0.0.1", "PGUSER=secure PGSSLMODE=verify-ca PGSSLROOTCERT=" + ca.File, "unknown authority"},
		"verify-full":                  {usual, "localhost", "PGUSER=secure PGSSLMODE=verify-full" + roots, ""},
		"verify-full, other name":      {usual, "127.0.0.1", "PGUSER=secure PGSSLMODE=verify-full" + roots, "certificate for 127.0.0.1"},
		"certificate":                  {usual, "127.0.0.1", "PGUSER=holder PGSSLMODE=verify-ca" + roots + certificate, ""},
		"certificate at home":          {usual, "127.0.0.1", "PGUSER=holder HOME=" + filepath.Join(dir, "home"), ""},
		"certificate of another CA":    {usual, "127.0.0.1", "PGUSER=plain PGSSLMODE=allow PGSSLCERT=" + foreign.CertFile + " PGSSLKEY=" + foreign.KeyFile, ""},
		"missing certificate":          {usual, "127.0.0.1", "PGUSER=holder PGSSLCERT=/nonexistent", "requires a valid client certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			env := slices.Concat([]string{"-i", "HOME=" + dir, "PGPASSFILE=" + pgpass}, strings.Fields(tt.env))
			_, port, _ := net.SplitHostPort(tt.server.Addr)
			target := fmt.Sprintf("host=%s port=%s dbname=postgres", tt.host, port)
			out, err := weirtest.TryRun(t, "env", append(env, weirtest.Tool(t, "psql"), "-Xw", target, "-c", "SELECT 1")...)
			if (err == nil) != (tt.refusal == "") {
				t.Fatalf("psql: %v\n%s", err, out)
			}
			env = append(env[1:], "STATE_DIRECTORY="+t.TempDir())
			admin := startReady(t, env, "proxy", "--from", "postgres://"+weirtest.FreeAddr(t), "--to", tt.host+":"+port)
			weirtest.Eventually(t, soon, func() bool {
				if tt.refusal != "" {
					return strings.Contains(weir(t, "status", "--admin", admin).stdout, tt.refusal)
				}
				return slices.Contains(strings.Fields(weir(t, "servers", "--admin", admin).stdout), "primary")
			}, "the check has the same result as psql")
		})
	}
}
