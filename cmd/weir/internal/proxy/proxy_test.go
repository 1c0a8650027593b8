package proxy

import (
	"strings"
	"testing"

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
		{Options{From: "shop.example.com", Email: "ada@example.com"},
			[]string{`":80"`, `":443"`, "certResolver", "httpChallenge", "tlsChallenge", "ada@example.com"}, []string{"certFile", "permanent"}},
		{Options{From: "https://shop.example.com:8443/"}, []string{`":80"`, `":8443"`, "httpChallenge"}, []string{"tlsChallenge"}},
		{Options{From: "http://shop.example.com", HealthPath: "/up"}, []string{`":80"`, `path: "/up"`}, []string{"tls", "redirections"}},
		{Options{From: "shop.example.com:80"}, []string{`":80"`}, []string{"tls"}},
		{Options{From: ":8080", To: []string{"https://[2001:db8::1]"}}, []string{`":8080"`, "PathPrefix", "url: https://[2001:db8::1]\n"}, []string{"tls"}},
		{Options{From: "tcp://:5432", To: []string{"10.0.0.1"}}, []string{"HostSNI", `"10.0.0.1:5432"`, "type: postgres"}, nil},
		{Options{From: "tcp://10.0.0.9:3306", To: []string{"10.0.0.1"}}, []string{`"10.0.0.9:3306"`, "type: mysql"}, nil},
		{Options{From: "udp://:53", To: []string{"10.0.0.1"}}, []string{`":53/udp"`, "type: udp"}, []string{"rule"}},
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
		"--from ftp://a: the scheme must be":       {From: "ftp://a"},
		"--from a/api: a path":                     {From: "a/api"},
		`"*.localhost" is not a host name`:         {From: "*.localhost"},
		`"a..b" is not a host name`:                {From: "a..b"},
		"--from a:x: not an address":               {From: "a:x"},
		"--from a:70000: the port must be":         {From: "a:70000"},
		"--from :443: HTTPS needs a host name":     {From: ":443"},
		"a port is required":                       {From: "tcp://10.0.0.1"},
		"the host must be an IP address":           {From: "tcp://db.example.com:5432"},
		"--to :8080: weir itself":                  {From: ":8080", To: []string{":8080"}},
		"--to localhost: weir itself":              {From: "tcp://localhost:5432", To: []string{"localhost"}},
		"--to 127.0.0.1:1: this server is listed":  {From: "a", To: []string{":1", "127.0.0.1:1"}},
		"all servers must use the same scheme":     {From: "a", To: []string{":1", "https://b"}},
		"--to http://b: the scheme must be udp":    {From: "udp://:53", To: []string{"http://b"}},
		"--bind eth0":                              {From: "a", Bind: "eth0"},
		"--health-path needs":                      {From: "tcp://:1", HealthPath: "/"},
		"apply only to HTTPS with a public":        {From: "localhost", Email: "ada@example.com"},
		"--http-port needs an HTTPS proxy":         {From: ":8080", HTTPPort: new(80)},
		"port from 0 to 65535 that --from does no": {From: "a", HTTPPort: new(-1)},
	} {
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}
