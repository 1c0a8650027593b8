package config

import (
	"reflect"
	"strings"
	"testing"
)

const withDocker = `
entryPoints: { web: { address: ":80" }, dns: { address: ":53/udp" } }
providers: { docker: {} }
http:
  routers: { own: { rule: "Host(` + "`own`" + `)", service: own } }
  services: { own: { loadBalancer: { servers: [ { url: "http://10.0.0.9:80" } ] } } }
  middlewares: { auth: { basicAuth: { users: [ "a:$2y$05$abcdefghijklmnopqrstuuDDZBbJ7Uj7ubPdNQZ4Y8Kd7OrDDOvYm" ] } } }
`

func withProvided(t *testing.T, objects ...Provided) (*Config, Problems) {
	t.Helper()
	cfg, err := Parse("weir.yaml", []byte(withDocker))
	if err != nil {
		t.Fatal(err)
	}
	return cfg.With(objects)
}

func router(name, rule, service, middlewares string) Provided {
	return Provided{"http.routers." + name + "@docker", "container " + name, map[string]any{"Rule": rule, "service": service, "Middlewares": middlewares}, nil}
}

func instead(o, other Provided) Provided {
	o.Else = &other
	return o
}

func service(name string, servers ...any) Provided {
	return Provided{"http.services." + name + "@docker", "container " + name, map[string]any{"loadBalancer": map[string]any{"PassHostHeader": "false", "servers": servers}}, nil}
}

func TestWith(t *testing.T) {
	server := map[string]any{"url": "http://10.0.0.1:80"}
	cfg, refused := withProvided(t,
		service("a", server), service("empty", []any{}...),
		router("a", "Host(`a`)", "a@docker", "auth@file"), router("b", "Host(`b`)", "empty@docker", ""), router("c", "Host(`c`)", "own@file", ""),
		router("bad", "Hots(`c`)", "a@docker", ""),
		instead(router("e", "Hots(`e`)", "a@docker", ""), router("e", "Host(`e`)", "a@docker", "")),
		// A chain of references falls with its end.
		Provided{"http.middlewares.m@docker", "container m", map[string]any{"addPrefix": map[string]any{"prefxi": "/x"}}, nil},
		Provided{"http.middlewares.n@docker", "container n", map[string]any{"chain": map[string]any{"middlewares": "m@docker"}}, nil},
		router("d", "Host(`d`)", "a@docker", "n@docker"),
		Provided{"http.middlewares.file@docker", "container file", map[string]any{"basicAuth": map[string]any{"usersFile": "/etc/passwd"}}, nil},
		Provided{"udp.routers.u@docker", "container u", map[string]any{"service": "u@docker"}, nil},
		Provided{"udp.services.u@docker", "container u", map[string]any{"loadBalancer": map[string]any{"servers": []any{}}}, nil},
		Provided{"udp.routers.v@docker", "container v", map[string]any{"service": "u@docker"}, nil},
	)
	var names []string
	for _, p := range refused {
		names = append(names, p.Path)
		if !strings.HasPrefix(p.Error(), "container ") {
			t.Errorf("the problem names no container: %v", p)
		}
	}
	want := "http.middlewares.m@docker.addPrefix http.routers.bad@docker.rule http.routers.e@docker.rule http.middlewares.n@docker http.routers.d@docker http.middlewares.file@docker udp.routers.v@docker"
	for _, path := range strings.Fields(want) {
		if !strings.Contains(strings.Join(names, " "), path) {
			t.Errorf("%s is not refused, only %q", path, names)
		}
	}
	if len(cfg.HTTP.Routers) != 5 || len(cfg.HTTP.Services) != 3 || len(cfg.HTTP.Middlewares) != 1 || len(cfg.UDP.Routers) != 1 {
		t.Errorf("got routers %v, services %v, middlewares %v, UDP routers %v; refused %v", sortedKeys(cfg.HTTP.Routers), sortedKeys(cfg.HTTP.Services),
			sortedKeys(cfg.HTTP.Middlewares), sortedKeys(cfg.UDP.Routers), refused)
	}
	if a := cfg.HTTP.Routers["a@docker"]; a == nil || a.Middlewares[0] != "auth" || cfg.HTTP.Services["a@docker"].LoadBalancer.PassHostHeader {
		t.Errorf("router a: %+v", a)
	}
}

// TestWithKeepsTheFiles checks that objects can come and go many times.
func TestWithKeepsTheFiles(t *testing.T) {
	plain, err := Parse("weir.yaml", []byte(withDocker))
	if err != nil {
		t.Fatal(err)
	}
	sum := plain.Sum()
	first, _ := plain.With([]Provided{service("a", map[string]any{"url": "http://10.0.0.1:80"})})
	second, _ := first.With([]Provided{service("b", map[string]any{"url": "http://10.0.0.1:80"})})
	if len(second.HTTP.Services) != 2 || second.HTTP.Services["b@docker"] == nil {
		t.Errorf("services: %v", sortedKeys(second.HTTP.Services))
	}
	if none, refused := plain.With([]Provided{router("x", "", "", "")}); len(refused) != 1 || none.Sum() != sum || plain.Sum() != sum {
		t.Errorf("the configuration has changed; refused: %v", refused)
	}
}

func TestWithUsesTheTransportOfAll(t *testing.T) {
	cfg, err := Parse("weir.yaml", []byte(withDocker+"serversTransport: { insecureSkipVerify: true }\n"))
	if err != nil {
		t.Fatal(err)
	}
	merged, refused := cfg.With([]Provided{service("a", map[string]any{"url": "https://10.0.0.1:443"})})
	if len(refused) > 0 || !merged.HTTP.Transport(merged.HTTP.Services["a@docker"].LoadBalancer).InsecureSkipVerify {
		t.Errorf("the service verifies certificates; refused: %v", refused)
	}
}

func TestDockerProviderIsChecked(t *testing.T) {
	for value, want := range map[string]string{
		`endpoint: "ssh://host"`:                     "providers.docker.endpoint: not the address",
		`endpoint: "tcp://a:b@c:1"`:                  "providers.docker.endpoint: has a user",
		`endpoint: "unix:"`:                          "providers.docker.endpoint: not the address",
		`constraints: "Tag(1)"`:                      "providers.docker.constraints: only the functions",
		`tls: { cert: a }`:                           "providers.docker.tls: cert and key",
		`defaultRule: "{{` + "`{{`" + `}} .Nmae }}"`: "providers.docker.defaultRule: ",
	} {
		_, err := Parse("x.yaml", []byte("providers: { docker: { "+value+" } }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", value, err, want)
		}
	}
}

func TestWithCertificatesAndTLSOptions(t *testing.T) {
	own, ownKey := makeCertificate(t, "own.example.com")
	cert, key := makeCertificate(t, "a.example.com")
	_, otherKey := makeCertificate(t, "b.example.com")
	pair := func(cert, key string) map[string]any { return map[string]any{"CertFile": cert, "keyfile": key} }
	cfg, err := Parse("weir.json", []byte(`{"providers": {"docker": {}}, "entryPoints": {"web": {"address": ":443", "http": {"tls": {"certResolver": "le"}}}}, "certificatesResolvers": {"le": {"acme": {"tlsChallenge": {}}}}, `+string(inOneCertificate(own, ownKey))[1:]))
	if err != nil {
		t.Fatal(err)
	}
	one := func(path string, value any) Provided { return Provided{path, "key of " + path, value, nil} }
	with, refused := cfg.With([]Provided{
		one("tls.certificates.1@kv", pair(cert, key)),
		one("tls.certificates.0@kv", pair(cert, otherKey)),
		one("tls.certificates.2@kv", pair("/etc/ssl/a.pem", "/etc/ssl/a.key")),
		one("tls.certificates.3@kv", map[string]any{"certFile": cert}),
		one("tls.certificates.4@kv", "x"),
		instead(one("tls.certificates.5@kv", pair(cert, "k")), one("tls.certificates.5@kv", pair(cert, key))),
		one("tls.options.mutual@kv", map[string]any{"clientAuth": map[string]any{"caFiles": []any{cert}}}),
		one("tls.options.file@kv", map[string]any{"clientAuth": map[string]any{"caFiles": "/etc/passwd"}}),
		one("tls.options.default@kv", map[string]any{"minVersion": "VersionTLS13"}),
		one("tls.options.default@other", map[string]any{"cipherSuites": "none"}),
		one("tcp.routers.a@kv", map[string]any{"rule": "HostSNI(`a`)", "service": "s@kv", "tls": "true"}),
		one("tcp.routers.b@kv", map[string]any{"rule": "HostSNI(`b`)", "service": "s@kv", "tls": map[string]any{"options": "mutual@kv"}}),
		one("http.routers.a@kv", map[string]any{"rule": "Host(`a`)", "service": "s@kv"}),
		one("http.services.s@kv", map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"url": "http://10.0.0.1"}}}}),
		one("http.routers.a@other", map[string]any{"rule": "Host(`b`)", "service": "s@kv"}),
		one("tcp.routers.a@other", map[string]any{"rule": "HostSNI(`c`)", "service": "s@kv", "tls": "true"}),
		one("tcp.services.s@kv", map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": "10.0.0.1:1"}}}}),
		one("tcp.services.listed@kv", map[string]any{"loadBalancer": map[string]any{"discovery": map[string]any{"file": map[string]any{"path": "/etc/hosts"}}}}),
		one("tls.stores.default@kv", map[string]any{"defaultCertificate": pair(cert, key)}),
		one("tls.stores.default@other", map[string]any{"defaultCertificate": pair(own, ownKey)}),
		one("tls.stores.more@kv", map[string]any{}),
		one("http.serversTransports.t@kv", map[string]any{"rootCAs": []any{cert}, "certificates": []any{pair(cert, key)}}),
	})
	got := make(map[string]bool)
	for _, p := range refused {
		got[strings.TrimPrefix(p.File, "key of ")] = true
		if !strings.HasPrefix(p.Path, strings.TrimPrefix(p.File, "key of ")) || strings.Contains(p.Error(), "-----BEGIN C") {
			t.Errorf("%v", p)
		}
	}
	want := "tcp.services.listed@kv tls.certificates.0@kv tls.certificates.2@kv tls.certificates.3@kv tls.certificates.4@kv tls.certificates.5@kv tls.options.default@other tls.options.file@kv tls.stores.default@other tls.stores.more@kv"
	if all := strings.Join(sortedKeys(got), " "); all != want {
		t.Errorf("left out: %s\nwant:     %s\n%v", all, want, refused)
	}
	if n := len(with.TLS.Certificates); n != 3 || with.CertificatePath(0) != "tls.certificates[0]" || with.CertificatePath(1) != "tls.certificates.1@kv" || with.CertificatePath(2) != "tls.certificates.5@kv" {
		t.Fatalf("%d certificates, the second at %s", n, with.CertificatePath(1))
	}
	if a, b := with.TCP.Routers["a@kv"], with.TCP.Routers["b@kv"]; with.TLS.Options["default"] != with.TLS.Options["default@kv"] || a.TLS.Options != "default@kv" || b.TLS.Options != "mutual@kv" {
		t.Errorf("options of the routers: %q and %q", a.TLS.Options, b.TLS.Options)
	}
	if got := with.RouterTLS(with.HTTP.Routers["a@kv"], "web"); got == nil || got.Options != "default@kv" || got.CertResolver != "le" {
		t.Errorf("options where the entrypoint terminates TLS: %+v", got)
	}
	if d := with.TLS.DefaultCertificate(); d == nil || d.CertFile != cert {
		t.Errorf("the default certificate is %v", d)
	}
	if len(cfg.TLS.Certificates) != 1 || len(cfg.TLS.Options) != 0 {
		t.Error("the configuration of the files has changed")
	}
}

func TestServerReader(t *testing.T) {
	var r ServerReader
	type options = map[string]any
	for _, tt := range []struct {
		name  string
		value any
		want  HTTPServer
		ok    bool
	}{
		{"an address", options{"url": "http://10.0.0.1"}, HTTPServer{URL: "http://10.0.0.1", Weight: 1}, true},
		{"options as texts, in any letter case", options{"URL": "h2c://[fd00::1]:80/a", "weight": "3", "PreservePath": "true", "maxconnections": "5"},
			HTTPServer{URL: "h2c://[fd00::1]:80/a", Weight: 3, PreservePath: true, MaxConnections: 5}, true},
		{"a host name", options{"url": "http://web.internal:80"}, HTTPServer{}, false},
		{"a socket", options{"url": "unix:///run/app"}, HTTPServer{}, false},
		{"a path that would be lost", options{"url": "http://10.0.0.1/a"}, HTTPServer{}, false},
		{"a wrong option", options{"url": "http://10.0.0.1", "weight": "many"}, HTTPServer{}, false},
		{"an unknown option", options{"url": "http://10.0.0.1", "wieght": "1"}, HTTPServer{}, false},
		{"an option twice", options{"url": "http://10.0.0.1", "URL": "http://10.0.0.2"}, HTTPServer{}, false},
		{"no address", options{"weight": "1"}, HTTPServer{}, false},
		{"no server", "http://10.0.0.1", HTTPServer{}, false},
	} {
		if got, ok := r.HTTP(tt.value); ok != tt.ok || (ok && got != tt.want) {
			t.Errorf("%s: got %+v, %t", tt.name, got, ok)
		}
	}
	if s, ok := r.Stream(options{"address": "10.0.0.1:5432", "priority": "1"}); !ok || s != (Server{Address: "10.0.0.1:5432", Weight: 1, Priority: 1}) {
		t.Errorf("got %+v, %t", s, ok)
	}
	if _, ok := r.Stream(options{"address": "db.internal:5432"}); ok {
		t.Error("a host name is taken for an address")
	}
}

// TestProviderKeysAreClassified fails for a new key that providers can reach. Decide in its provider tag whether they may set it.
func TestProviderKeysAreClassified(t *testing.T) {
	seen := make(map[fieldName]bool)
	var walk func(reflect.Type)
	walk = func(typ reflect.Type) {
		if kind := typ.Kind(); kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
			walk(typ.Elem())
			return
		}
		if _, object, ok := arms(typ); ok {
			walk(object.typ)
			return
		}
		if !isObject(typ) {
			return
		}
		for _, f := range keysOf(typ) {
			seen[fieldName{typ.Name(), f.key}] = true
			switch f.provider {
			default:
				t.Errorf("the key %s of %s has no valid provider tag", f.key, typ)
			case pemKey, addressKey, usersKey, forbiddenKey:
			case allowedKey:
				if name := strings.ToLower(f.key); strings.HasSuffix(name, "file") || strings.HasSuffix(name, "files") || name == "command" {
					t.Errorf("providers may set the key %s of %s, which names a file or a program", f.key, typ)
				}
				walk(f.typ)
			}
		}
	}
	for _, section := range []any{HTTP{}, TCP{}, UDP{}, TLS{}} {
		for _, f := range keysOf(reflect.TypeOf(section)) {
			walk(f.typ)
		}
	}
	walk(reflect.TypeFor[EntryPoint]())
	eachField(reflect.TypeFor[Config](), make(map[reflect.Type]bool), func(name fieldName, f field) {
		if f.provider != "" && !seen[name] {
			t.Errorf("the key %s of %s has a provider tag, but no provider can reach it", name.key, name.owner)
		}
	})
}

func TestUnclassifiedKeysAreRefused(t *testing.T) {
	var added struct {
		Untagged string `yaml:"untagged"`
		Mistyped string `yaml:"mistyped" provider:"true"`
		Allowed  string `yaml:"allowed" provider:"yes"`
	}
	if new(ServerReader).read(map[string]any{"untagged": "x", "mistyped": "x", "allowed": "x"}, &added) {
		t.Error("no problem is reported")
	}
	if added.Untagged != "" || added.Mistyped != "" || added.Allowed != "x" {
		t.Errorf("decoded %+v", added)
	}
}

func TestProvidersCannotReachTheMachine(t *testing.T) {
	const server = `servers: [ { url: "http://10.0.0.1" } ], `
	for document, want := range map[string]string{
		`http: { services: { s: { loadBalancer: { ` + server + `holdFor: 1s, ONDEMAND: { command: [ /bin/true ] } } } } }`: "cannot set this key",
		`http: { services: { s: { loadBalancer: { discovery: { file: { path: /etc/passwd } } } } } }`:                      "cannot set this key",
		`http: { services: { s: { loadBalancer: { ` + server + `sticky: { cookie: { keyFile: /etc/passwd } } } } } }`:      "cannot set this key",
		`http: { services: { s: { admin: {} } } }`:                                                                                           "cannot set this key",
		`http: { services: { s: { loadBalancer: { servers: [ { url: "Unix:///run/docker.sock" } ] } } } }`:                                   "cannot name sockets",
		`tcp: { services: { s: { loadBalancer: { servers: [ { address: "unix:/run/docker.sock" } ] } } } }`:                                  "cannot name sockets",
		`tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], healthCheck: { passwordFile: /etc/shadow } } } } }`: "cannot set this key",
		`http: { middlewares: { m: { basicAuth: { usersFile: /etc/passwd } } } }`:                                                            "cannot set this key",
		`http: { middlewares: { m: { forwardAuth: { address: "https://a", tls: { ca: /etc/passwd } } } } }`:                                  "cannot name files",
		`http: { serversTransports: { t: { rootCAs: "-----BEGIN CERTIFICATE-----,/etc/passwd" } } }`:                                         "cannot name files",
		`tls: { certificates: { c: { certFile: /etc/a.pem, keyFile: /etc/a.key } } }`:                                                        "cannot name files",
		`admin: { tokens: { t: { file: /etc/passwd } } }`:                                                                                    "cannot set this key",
	} {
		if _, refused := withProvided(t, providedBy(t, "docker", document)...); len(refused) != 1 || !strings.Contains(refused[0].Message, want) {
			t.Errorf("%s: refused is %v, want %s", document, refused, want)
		}
	}
}

func TestInternalServicesHaveToBeEnabled(t *testing.T) {
	const head = "entryPoints: { web: { address: ':80' } }\nproviders: { docker: {} }\ndefaults: weir\n"
	const dashboard = "http: { routers: { r: { rule: 'Path(`/`)', service: api@internal } } }\n"
	for files, want := range map[string]string{
		"":                                "noop",
		"api: false\n":                    "noop",
		dashboard:                         "noop",
		"api: {}\n":                       "api dashboard noop",
		"api: { dashboard: false }\n":     "api noop",
		"ping: { manualRouting: true }\n": "noop ping",
		"metrics: { prometheus: {} }\nadmin: {}\n": "noop prometheus",
	} {
		var usable []string
		for _, name := range []string{"api", "dashboard", "noop", "ping", "prometheus"} {
			if _, refused := mustParse(t, "a.yaml", head+files).With([]Provided{router("r", "Host(`a`)", name+"@internal", "")}); len(refused) == 0 {
				usable = append(usable, name)
			}
		}
		if got := strings.Join(usable, " "); got != want {
			t.Errorf("with %q, labels can use %s, want %s", files, got, want)
		}
	}
	for api, want := range map[string]bool{"": false, "api: {}\n": true} {
		cfg := mustParse(t, "a.yaml", strings.Replace(head, "defaults: weir", "onError: skip", 1)+dashboard+api)
		if got := cfg.HTTP.Routers["r"] != nil; got != want {
			t.Errorf("with %q, Traefik's files have the router of the API: %t", api, got)
		}
	}
}
