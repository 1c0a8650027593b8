package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// printProxy runs "weir proxy --print". In flags, a tilde stands for a space within an argument.
func printProxy(flags string) (code int, stdout, stderr string) {
	args := strings.Fields("proxy --print " + flags)
	for i, arg := range args {
		args[i] = strings.ReplaceAll(arg, "~", " ")
	}
	return weir(args...)
}

func withoutClientSettings(t *testing.T) {
	for name := range strings.FieldsSeq("PGUSER PGDATABASE PGPASSWORD PGPASSFILE PGSSLMODE PGSSLROOTCERT PGSSLCERT MYSQL_USER " +
		"MYSQL_PWD REDISCLI_AUTH") {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("STATE_DIRECTORY", t.TempDir())
}

// TestMistakesInFlags checks that a typical mistake works or names its fix. TestMistakesOnANetwork in
// internal/test/clustertest has the mistakes that only a running weir can find.
func TestMistakesInFlags(t *testing.T) {
	withoutClientSettings(t)
	const from, valid = "--from postgres://:5432 ", "--from postgres://:5432 --to db1 "
	for _, tt := range []struct {
		flags string
		code  int
		want  string
	}{
		{from + "--to postgres://app:s3cret@db1", exitUsage, from + "--to postgres://app@db1 --password-file FILE --print"},
		{from + "--to postgres://db1/shop?password=s3cret", exitUsage, "--to postgres://db1/shop --password-file FILE"},
		{from + "postgres://app:s3cret@db1", exitUsage, "--to postgres://app@db1 --password-file FILE"},
		{from + "--to postgres://db1:5432/shop", exitOK, "fallbackDatabase: shop"},
		{from + "--to localhost", exitUsage, "use another port in --from"},
		{from + "--to 10.0.0.256", exitFailure, "neither an address nor the name of a host"},
		{from + "--to db1,db2", exitOK, "servers: [db1, db2]"},
		{from + "--to db1 db2", exitUsage, "weir proxy " + from + "--to db1 --to db2"},
		{from + "--to db1~db2", exitUsage, "weir proxy " + from + "--to db1,db2"},
		{from + "--to _pg._tcp.example.com", exitOK, "use --to srv://_pg._tcp.example.com"},
		{"--from rediss://:6380 --to db1", exitOK, "defaultCertificate"},
		{"--from redis://:6379 --to rediss://db1", exitOK, "serversTransport: {tls: {}}"},
		{"--from :5432 --to postgres://db1", exitOK, "role: primary"},
		{"--from :5432 --to db1:5432", exitOK, "you probably want --from postgres://:5432"},
		{"--from :53/udp --to ns1", exitOK, `":53/udp"`},
		{"--from mqtt://:1883 --to a", exitUsage, "use tcp or udp"},
		{"--listen :5432 --to db1", exitUsage, "use --from"},
		{valid + "--password s3cret", exitUsage, "use --password-file"},
		{valid + "-ps3cret", exitUsage, "use --password-file"},
		{valid + "--idle-timeout 1h", exitUsage, "write a file with --print"},
		{valid + "--admin 127.0.0.1:9902", exitOK, "admin:\n  address: \"127.0.0.1:9902\""},
		{valid + "--vip 192.0.2.10 --join lb1,lb2", exitUsage, "openssl rand"},
		{valid + "--vip 192.0.2.10 --key-file k --node-timeout 5s", exitOK, `nodeTimeout: "5s"`},
		{valid + "--vip 192.0.2.10 --key-file k --node-timeout 1ms", exitFailure, "700ms"},
		{valid + "--node-timeout 5s", exitUsage, "needs --vip"},
		{valid + "--vip 192.0.2.10/24", exitUsage, "without a port or prefix length"},
		{valid + "--vip 192.0.2.10 --key-file k", exitOK, "--join lb1,lb2"},
	} {
		code, stdout, stderr := printProxy(tt.flags)
		if got := stdout + stderr; code != tt.code || !strings.Contains(got, tt.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got exit code %d and\n%swant %d, %q and no password", tt.flags, code, got, tt.code, tt.want)
		}
	}
}

func TestMistakesInFiles(t *testing.T) {
	withoutClientSettings(t)
	entry := func(keys string) string { return "listen: {db: {" + keys + "}}\n" }
	servers := func(list string) string { return entry("address: ':5432', servers: " + list) }
	with := func(keys string) string { return servers("[db1], " + keys) }
	valid := servers("[db1]")
	for _, tt := range []struct {
		text string
		code int
		want string
	}{
		{entry("address: 5432, servers: [db1]"), exitFailure, `write ":5432"`},
		{entry("address: 'postgres://:5432', servers: [db1]"), exitOK, "ok: 1 entrypoint"},
		{entry("bind: ':5432', servers: [db1]"), exitFailure, `did you mean "address"?`},
		{entry("address: ':5432', backends: [db1]"), exitFailure, `did you mean "servers"?`},
		{entry("address: ':5433', servers: [db1], healthCheck: {type: postgres, role: replica}"), exitOK, `write "db1:5432"`},
		{"listen:\n\tdb: {}\n", exitFailure, "tab"},
		{servers("['postgres://db1:5432']"), exitOK, "ok: 1 entrypoint"},
		{servers("['postgres://app:s3cret@db1']"), exitFailure, "write postgres://app@db1"},
		{servers("postgres://app:s3cret@db1"), exitFailure, "healthCheck.passwordFile"},
		{servers("['srv://_pg._tcp.example.com']"), exitOK, "ok: 1 entrypoint"},
		{servers("[_pg._tcp.example.com]"), exitOK, "write srv://_pg._tcp.example.com"},
		{servers("db1 db2"), exitFailure, "with commas"},
		{servers("[{address: db1, backup: true}]"), exitFailure, "priority: 1"},
		{with("healthCheck: {type: postgresql}"), exitFailure, `did you mean "postgres"?`},
		{with("healthCheck: postgres"), exitFailure, "{ type: postgres }"},
		{with("healthCheck: {type: postgres}, role: primary"), exitFailure, "it belongs under healthCheck"},
		{with("healthCheck: {type: postgres, role: primary, passwordEnv: PGPASSWORD}"), exitFailure, "or use passwordFile"},
		{with("healthCheck: {type: postgres, role: primary, password: s3cret}"), exitFailure, "set passwordFile"},
		{with("healthCheck: {type: postgres, passwordFile: /p}"), exitFailure, "(add role: primary"},
		{"listen: {db: {address: ':5432', servers: [db1]}, healthCheck: {type: postgres}}", exitFailure, "indent healthCheck further"},
		{valid + "metrics: {address: ':9100'}", exitFailure, "metrics.prometheus.entryPoint"},
		{with("healthCheck: {type: postgres, interval: 2000}"), exitOK, "write 2000ms"},
		{with("healthCheck: {allow: [10.0.0.0/8]}"), exitFailure, "it belongs under listen.NAME)"},
		{with("healthCheck.type: postgres"), exitFailure, "write the rest under healthCheck"},
		{with("strategy: roundrobin"), exitFailure, `did you mean "wrr"?`},
		{with("protocol: udp"), exitFailure, "ends in /udp"},
		{with("proxyProtocol: {version: 2}"), exitFailure, "write serversTransport: { proxyProtocol"},
		{with("proxyProtocol: true"), exitFailure, "write serversTransport: { proxyProtocol"},
		{with("proxyProtocol: v2"), exitFailure, "write serversTransport: { proxyProtocol"},
		{with("ipAllowList: {sourceRange: [10.0.0.0/8]}"), exitFailure, "write allow: ["},
		{with("block: [10.0.0.1]"), exitFailure, "write deny:"},
		{with("ipDenyList: {sourceRange: [10.0.0.1]}"), exitFailure, "write deny:"},
		{valid + "tcp: {middlewares: {m: {ipBlockList: {sourceRange: [10.0.0.1]}}}}", exitFailure, "ipDenyList"},
		{with("maxConnectionsPerClient: 5"), exitFailure, "write inFlightConn"},
		{with("maxConnectionsPerIP: 5"), exitFailure, "write inFlightConn"},
		{with("observability: {accessLogs: false}"), exitFailure, "it applies only to HTTP"},
		{with("rule: 'ClientIP(`10.0.0.1`)'"), exitFailure, "tcp.routers.NAME; first replace this entry"},
		{with("transport: {dedicated: false}"), exitFailure, "entryPoints.NAME; first replace this entry"},
		{with("allow: [10.0.0.0/8]"), exitOK, "ok: 1 entrypoint"},
		{with("middlewares: [{ipAllowList: {sourceRange: [10.0.0.0/8]}}]"), exitFailure, "under tcp.middlewares.NAME"},
		{with("rateLimit: {average: 1}"), exitFailure, "under tcp.middlewares.NAME; then list NAME in middlewares"},
		{with("tls: {certFile: a.crt, keyFile: a.key}"), exitFailure, "tls: { certificates: ["},
		{with("idleTimeout: 1h"), exitFailure, "it belongs under transport)"},
		{with("transport: {maxConnections: 1}"), exitFailure, "it belongs under listen.NAME)"},
		{with("retries: 3"), exitFailure, "it belongs under connect)"},
		{with("weight: 3"), exitFailure, "it belongs under an item of servers)"},
		{with("cluster: {}"), exitFailure, "it belongs at the top level"},
		{valid + "join: [lb1]", exitFailure, "it belongs under cluster"},
		{valid + "cluster: {addresses: [192.0.2.10]}", exitFailure, "{ address: ... }"},
		{valid + "cluster: {vip: 192.0.2.10}", exitFailure, "addresses: [ { address:"},
		{strings.Replace(site, "127.0.0.1:0", ":5432", 1), exitOK, "with the address postgres://"},
	} {
		code, stdout, stderr := weir("check", writeFile(t, "weir.yaml", tt.text))
		if got := stdout + stderr; code != tt.code || !strings.Contains(got, tt.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got exit code %d and\n%swant %d, %q and no password", tt.text, code, got, tt.code, tt.want)
		}
	}
}

func TestAddressesMeanTheSameInFlagsAndFiles(t *testing.T) {
	withoutClientSettings(t)
	dump := func(text string) string {
		code, stdout, stderr := weir("config", "dump", writeFile(t, "weir.yaml", text))
		if code != exitOK {
			t.Errorf("%s\n%s", text, stderr)
		}
		return stdout
	}
	for _, tt := range []struct{ name, from, to string }{
		{"postgres", "postgresql://:6432", "db1,db2:6432"},
		{"postgres", "postgres://localhost", "srv://_pg._tcp.test"},
		{"postgres", ":5433", "postgres://app@db1,db2/shop?sslmode=require"},
		{"postgres", "postgres://", "postgres://db1?sslmode=verify-full&sslrootcert=/ca.pem"},
		{"postgres", "postgres://", "postgres://db1?sslmode=verify-ca&sslrootcert=/ca.pem"},
		{"mysql", "mysql://", "mysql://db1?ssl-mode=VERIFY_CA&ssl-ca=/ca.pem"},
		{"mysql", "mariadb://:3306", "jdbc:mysql://app@db1/shop"},
		{"mongodb", ":27017", "mongodb+srv://app@a.test/shop"},
		{"redis", "redis://:6379", "rediss://db1:6380/0"},
		{"redis", ":6380", "rediss://db1"},
		{"dns", "dns://:5353", "ns1,srv://_dns._udp.test"},
		{"app", "udp://[::1]:514", "log1"},
	} {
		_, printed, _ := printProxy("--allow 10.0.0.0/8 --from " + tt.from + " --to " + tt.to)
		written := "listen: {" + tt.name + ": {allow: [10.0.0.0/8], address: '" + tt.from + "', servers: '" + tt.to + "'}}"
		if tt.name == "mysql" { // this must not remove the role
			written = strings.Replace(written, "allow:", "healthCheck: true, allow:", 1)
		}
		if diff := cmp.Diff(dump(printed), dump(written)); diff != "" {
			t.Errorf("%s (-flags +file):\n%s", written, diff)
		}
	}
}

func TestDatabaseOfURLIsOnlyAFallback(t *testing.T) {
	for check, want := range map[string]string{
		"{}": "fallbackDatabase: shop", "{database: audit}": "database: audit", "{query: SELECT 1}": "database: shop",
		"{role: ''}": "database: shop",
	} {
		text := "listen: {pg: {address: ':5432', servers: 'postgres://db1/shop', healthCheck: " + check + "}}"
		_, stdout, stderr := weir("config", "dump", writeFile(t, "weir.yaml", text))
		if !strings.Contains(stdout, want) || strings.Count(stdout, "atabase: ") != 1 {
			t.Errorf("%s: want only %q in:\n%s%s", check, want, stdout, stderr)
		}
	}
}

func TestPrintedFileWorksAsAService(t *testing.T) {
	withoutClientSettings(t)
	t.Setenv("PGPASSWORD", "s3cret")
	key := writeFile(t, "cluster.key", strings.Repeat("a", 42)+"A=")
	t.Chdir(filepath.Dir(key))
	_, text, _ := printProxy("--from postgres://:5432 --to db1 --join lb1 --key-file cluster.key")
	const secret = "/etc/weir/postgres.secret"
	if !strings.Contains(text, "/dev/stdin "+secret) || !strings.Contains(text, key+" /etc/weir/cluster.key") {
		t.Errorf("got no commands that create the files:\n%s", text)
	}
	t.Chdir("/")
	missing := filepath.Join(t.TempDir(), "missing")
	for _, tt := range []struct{ variable, file, want string }{
		{"s3cret", missing, "ok: "}, {"", missing, missing}, {"", writeFile(t, "secret", "s3cret"), "ok: "},
	} {
		t.Setenv("PGPASSWORD", tt.variable)
		_, stdout, stderr := weir("check", writeFile(t, "weir.yaml", strings.ReplaceAll(text, secret, tt.file)))
		if !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%+v: got %s%s", tt, stdout, stderr)
		}
	}
}

func TestCheckNamesItsFiles(t *testing.T) {
	read, other := writeFile(t, "weir.yaml", good), writeFile(t, "weir.yaml", "listen: [")
	defaults := defaultConfigPaths
	defaultConfigPaths = []string{read, other}
	t.Cleanup(func() { defaultConfigPaths = defaults })
	_, stdout, stderr := weir("check")
	if !strings.HasSuffix(stdout, "\nread: "+read+"\n") || !strings.Contains(stderr, "weir check "+other) {
		t.Errorf("got %s%swant %s as read, and a hint about %s", stdout, stderr, read, other)
	}
}
