package config

import (
	"reflect"
	"strings"
	"testing"
)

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
			case pemKey, addressKey, forbiddenKey:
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
		`http: { services: { s: { loadBalancer: { ` + server + `holdFor: 1s, ONDEMAND: { command: [ /bin/true ] } } } } }`:                   "cannot set this key",
		`http: { services: { s: { loadBalancer: { discovery: { file: { path: /etc/passwd } } } } } }`:                                        "cannot set this key",
		`http: { services: { s: { loadBalancer: { ` + server + `sticky: { cookie: { keyFile: /etc/passwd } } } } } }`:                        "cannot set this key",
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
