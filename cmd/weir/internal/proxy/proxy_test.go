package proxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
)

func TestConfig(t *testing.T) {
	for _, tt := range []struct {
		Options
		want, lacks []string
	}{
		{Options{From: "App.localhost", To: []string{":3000", "3001"}},
			[]string{`"127.0.0.1:80"`, `"127.0.0.1:443"`, "Host(`app.localhost`)", "http://127.0.0.1:3000", "http://127.0.0.1:3001", "certFile", "permanent: false", "type: tcp"}, []string{"acme"}},
		{Options{From: "localhost:8443", To: []string{"app"}}, []string{`"127.0.0.1:8443"`, "to: websecure", "url: http://app\n"}, []string{":80\""}},
		{Options{From: "localhost", Bind: "0.0.0.0", HTTPPort: new(0)}, []string{`"0.0.0.0:443"`}, []string{"redirections"}},
		{Options{From: "::1"}, []string{`"[::1]:443"`, "Host(`::1`)", "certFile"}, nil},
		{Options{From: "192.0.2.1"}, []string{`":443"`, "certFile"}, nil},
		{Options{From: "192.0.2.10", Cluster: ClusterOptions{VIPs: []string{"10.0.0.10+192.0.2.10"}, KeyFile: "k"}},
			[]string{`"192.0.2.10:443"`, `"192.0.2.10:80"`}, nil},
		{Options{From: "http://[2001:db8:0::1]:8080", Cluster: ClusterOptions{VIPs: []string{"2001:db8::1"}, KeyFile: "k"}}, nil, []string{`":8080"`}},
		{Options{From: "shop.example.com", Email: "ada@example.com"},
			[]string{`":80"`, `":443"`, "certResolver", "httpChallenge", "tlsChallenge", "ada@example.com"}, []string{"certFile", "permanent"}},
		{Options{From: "https://shop.example.com:8443/"}, []string{`":80"`, `":8443"`, "httpChallenge"}, []string{"tlsChallenge"}},
		{Options{From: "http://shop.example.com", HealthPath: "/up"}, []string{`":80"`, `path: "/up"`}, []string{"tls", "redirections"}},
		{Options{From: "shop.example.com:80"}, []string{`":80"`}, []string{"tls"}},
		{Options{From: ":8080", To: []string{"https://[2001:db8::1]"}}, []string{`":8080"`, "PathPrefix", "url: https://[2001:db8::1]\n"}, []string{"tls"}},
		{Options{From: "tcp://:5432", To: []string{"10.0.0.1"}}, []string{"HostSNI", `"10.0.0.1:5432"`, "type: postgres", "holdFor: 10s"}, nil},
		{Options{From: "tcp://10.0.0.9:3306", To: []string{"10.0.0.1"}}, []string{`"10.0.0.9:3306"`, "type: mysql"}, nil},
		{Options{From: "udp://:53", To: []string{"10.0.0.1"}}, []string{`":53/udp"`, "type: dns"}, []string{"rule"}},
		{Options{From: "postgresql://:6432", To: []string{"db1", "db2:6432"}}, []string{`["db1:5432", "db2:6432"]`, "role: primary"}, []string{"replica"}},
		{Options{From: "mysql://:3306", To: []string{"a", "null"}, Database: DatabaseOptions{3307, 3308, `{{ env "X" }}`, "p"}},
			[]string{`[a, "null"]`, `":3307"`, "role: replica", "strategy: hrw", "readPort: 3308", "passwordFile: p"}, []string{"{{"}},
		{Options{From: "mongodb://:1", Cluster: ClusterOptions{VIPs: []string{"2001:db8::1"}, Join: []string{"a", "srv://_w._tcp.test"}, KeyFile: "k"}},
			[]string{"type: mongodb", `"2001:db8::1"`, "srv+_w"}, []string{"bind"}},
		{Options{From: "tcp://:1", Cluster: ClusterOptions{VIPs: []string{"192.0.2.10"}, Join: []string{"a"}, KeyFile: "k", KeepConnections: true}},
			[]string{"keepConnections: true", "holdFor: 10s"}, nil},
		{Options{From: "tcp://:1", Cluster: ClusterOptions{VIPs: []string{"192.0.2.10+10.0.0.10+2001:db8::1", "192.0.2.11"}, KeyFile: "k"}},
			[]string{`[{address: 192.0.2.10, with: [10.0.0.10, "2001:db8::1"]}, {address: 192.0.2.11}]`}, nil},
		{Options{From: "dns://:53", Resolvers: []string{"127.0.0.1:8600"}}, []string{`":53/udp"`, `":53"`, "protocol: dns", "8600"}, nil},
		{Options{From: "dns://:53", Allow: []string{"10.0.0.0/8", "::1"}}, []string{`allow: ["10.0.0.0/8", "::1"]`}, nil},
		{Options{From: "udp://:1", Allow: []string{"10.0.0.1"}}, []string{"- app-allow", "sourceRange: [10.0.0.1]"}, nil},
		{Options{From: "tcp://:1", Allow: []string{"10.0.0.1"}}, []string{"- app-allow", "sourceRange: [10.0.0.1]"}, nil},
		{Options{From: "example.com", Allow: []string{"10.0.0.1"}}, []string{"- app-allow", "sourceRange: [10.0.0.1]"}, nil},
		{Options{From: "udp://:7000", ResponseTimeout: 2 * time.Second}, []string{"responseTimeout: 2s"}, nil},
		{Options{From: "dns://:53", ResponseTimeout: time.Second}, []string{"responseTimeout: 1s"}, nil},
		{Options{From: "udp://:514", To: []string{"10.0.0.1"}}, []string{`"10.0.0.1:514"`}, []string{"healthCheck"}},
	} {
		t.Run(tt.From, func(t *testing.T) {
			if tt.To == nil {
				tt.To = []string{":3000"}
			}
			p, err := New(tt.Options)
			if err != nil {
				t.Fatal(err)
			}
			certificate := ""
			if p.UsesLocalCA() {
				certificate = "/state/a b.pem"
			}
			text, err := p.Config(certificate)
			if err != nil {
				t.Fatal(err)
			}
			if cfg, err := config.Parse("weir.yaml", []byte(text)); err != nil {
				t.Errorf("%v\n%s", err, text)
			} else if warnings := cfg.Warnings(); len(warnings) > 0 {
				t.Errorf("%v\n%s", warnings, text)
			}
			for _, want := range tt.want {
				if !strings.Contains(text, want) {
					t.Errorf("no %q in:\n%s", want, text)
				}
			}
			for _, unwanted := range tt.lacks {
				if strings.Contains(text, unwanted) {
					t.Errorf("%q in:\n%s", unwanted, text)
				}
			}
		})
	}
}

func TestPrivateNames(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost": true, "a.b.localhost": true, "nas.local": true, "db.internal": true, "tv.home.arpa": true, "shop.test": true, "nas": true, "10.0.0.1": true,
		"example.com": false, "localhost.example.com": false, "a.latest": false, "a.myhome.arpa": false,
	} {
		if p, err := New(Options{From: host, To: []string{":3000"}}); err != nil || p.UsesLocalCA() != want {
			t.Errorf("%s: want local CA %v; error %v", host, want, err)
		}
	}
}

func TestErrors(t *testing.T) {
	for want, o := range map[string]Options{
		"--from ftp://a: the scheme must be":        {From: "ftp://a"},
		"--from a/api: a path":                      {From: "a/api"},
		`"*.localhost" is not a host name`:          {From: "*.localhost"},
		`"a..b" is not a host name`:                 {From: "a..b"},
		"--from a:x: not an address":                {From: "a:x"},
		"--from a:70000: the port must be":          {From: "a:70000"},
		"--from :443: HTTPS needs a host name":      {From: ":443"},
		"--allow is empty":                          {From: "dns://:53", Allow: []string{}},
		`--allow "office": not an IP`:               {From: "dns://:53", Allow: []string{"office"}},
		"a port is required":                        {From: "tcp://10.0.0.1"},
		"the host must be an IP address":            {From: "tcp://db.example.com:5432"},
		"--to :8080: weir itself":                   {From: ":8080", To: []string{":8080"}},
		"--to localhost: weir itself":               {From: "tcp://localhost:5432", To: []string{"localhost"}},
		"--to 127.0.0.1:1: this server is listed":   {From: "a", To: []string{":1", "127.0.0.1:1"}},
		"all servers must use the same scheme":      {From: "a", To: []string{":1", "https://b"}},
		"--to http://b: the scheme must be udp":     {From: "udp://:53", To: []string{"http://b"}},
		"--to redis://a:@db: an address must not":   {From: "redis://:1", To: []string{"redis://a:se/cret@db"}},
		"SRV name without a port":                   {From: "dns://:53", To: []string{"srv://a:53"}},
		"a cluster needs --key-file":                {From: "dns://:53", Cluster: ClusterOptions{Join: []string{"a"}}},
		"--vip 192.0.2.1/24":                        {From: "dns://:53", Cluster: ClusterOptions{VIPs: []string{"192.0.2.1/24"}}},
		"--replica-port needs":                      {From: "dns://:53", Database: DatabaseOptions{ReplicaPort: 1}},
		"--read-port needs":                         {From: "dns://:53", Database: DatabaseOptions{ReadPort: 1}},
		"--read-port must":                          {From: "redis://:1", Database: DatabaseOptions{ReadPort: 2, ReplicaPort: 2}},
		"--replica-port must":                       {From: "redis://:1", Database: DatabaseOptions{ReplicaPort: 1}},
		"--password-file apply only":                {From: "mongodb://:1", Database: DatabaseOptions{User: "a"}},
		"--user takes only a name, without a colon": {From: "postgres://:1", Database: DatabaseOptions{User: "a:secret"}},
		"--bind eth0":                               {From: "a", Bind: "eth0"},
		"--health-path needs":                       {From: "tcp://:1", HealthPath: "/"},
		"apply only to HTTPS with a public":         {From: "localhost", Email: "ada@example.com"},
		"--http-port needs an HTTPS proxy":          {From: ":8080", HTTPPort: new(80)},
		"port from 0 to 65535 that --from does no":  {From: "a", HTTPPort: new(-1)},
	} {
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

func TestSRVWithEveryScheme(t *testing.T) {
	for _, scheme := range []string{"https", "http", "tcp", "udp", "dns", "postgres", "mysql", "redis", "mongodb"} {
		p, err := New(Options{From: scheme + "://127.0.0.1:53", To: []string{"srv://_a._tcp.test"}})
		if err != nil {
			t.Fatal(err)
		}
		for _, render := range []func(string) (string, error){p.Config, p.Printed} {
			text, _ := render("")
			if _, err := config.Parse("weir.yaml", []byte(text)); err != nil || !strings.Contains(text, "dnsSRV") {
				t.Errorf("%s: got %v, want a valid configuration with dnsSRV:\n%s", scheme, err, text)
			}
		}
	}
}

func TestCredentials(t *testing.T) {
	const secret = `se:cr\et`
	pgpass := filepath.Join(t.TempDir(), "pgpass")
	lines := "#*:*:*:*:comment\r\ndb1:5432:*:bob:only for db1\r\n*:5432:postgres:weir:se\\:cr\\\\et\r\n"
	if err := os.WriteFile(pgpass, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ scheme, environment, want, variable string }{
		{"postgres", "", "role: primary}", ""},
		{"postgres", "PGUSER=ada PGDATABASE=shop PGPASSWORD=" + secret, "user: ada, fallbackDatabase: shop, passwordEnv",
			"PGPASSWORD"},
		{"postgres", "PGPASSFILE=" + pgpass, "pgpassFile: ", ""},
		{"postgres", "PGUSER=bob PGPASSFILE=" + pgpass, "user: bob, pgpassFile: ", ""},
		{"postgres", "PGSSLMODE=verify-full PGSSLROOTCERT=ca.pem", "tls: {rootCAs: [ca.pem]}", ""},
		{"postgres", "PGPASSFILE=/nonexistent", "role: primary}", ""},
		{"postgres", "PGSSLMODE=require PGSSLROOTCERT=/nonexistent", "tls: {insecureSkipVerify: true}", ""},
		{"postgres", "PGSSLMODE=require PGSSLROOTCERT=" + pgpass, "skipNameVerify: true}", ""},
		{"mysql", "MYSQL_PWD=" + secret, "passwordEnv: MYSQL_PWD", "MYSQL_PWD"},
		{"redis", "PGUSER=ada REDISCLI_AUTH=" + secret, "primary, passwordEnv: REDISCLI_AUTH", "REDISCLI_AUTH"},
	} {
		const unset = "HOME=/nonexistent PGUSER PGDATABASE PGPASSWORD PGPASSFILE PGSSLMODE PGSSLROOTCERT PGSSLCERT "
		for assignment := range strings.FieldsSeq(unset + tt.environment) {
			name, value, _ := strings.Cut(assignment, "=")
			t.Setenv(name, value)
		}
		p, err := New(Options{From: tt.scheme + "://:1", To: []string{"db1", "db2"}})
		if err != nil {
			t.Fatal(err)
		}
		if text := p.shortForm("") + p.Describe(); !strings.Contains(text, tt.want) || strings.Contains(text, "se:cr") {
			t.Errorf("%s: want %q and no password in:\n%s", tt.environment, tt.want, text)
		}
		if err := p.Prepare(); err != nil || (tt.variable != "" && os.Getenv(tt.variable) != secret) {
			t.Errorf("%s: got the password %q, %v; want %q", tt.environment, os.Getenv(tt.variable), err, secret)
		}
	}
}
