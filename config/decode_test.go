package config

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"
)

// inEveryLanguage calls run with a file that has the YAML document, and with equivalent
// JSON and TOML files. TOML has no null, so documents with one are skipped for it.
func inEveryLanguage(t *testing.T, document string, run func(t *testing.T, file string)) {
	t.Helper()
	var tree map[string]any
	if err := yaml.Unmarshal([]byte(document), &tree); err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(tree)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"x.yaml": document, "x.json": string(asJSON)}
	if !bytes.Contains(asJSON, []byte("null")) {
		asTOML, err := toml.Marshal(tree)
		if err != nil {
			t.Fatal(err)
		}
		files["x.toml"] = string(asTOML)
	}
	for _, name := range sortedKeys(files) {
		t.Run(name, func(t *testing.T) { run(t, write(t, t.TempDir(), name, files[name])) })
	}
}

// shop is a configuration with two entrypoints and the router r. Further keys of the router
// replace %ROUTER%, those of its service %SERVICE%.
const shop = `
entryPoints: {web: {address: "127.0.0.1:1"}, secure: {address: "127.0.0.1:2"}}
http:
  routers: {r: {rule: "Path(` + "`/`" + `)", service: s, %ROUTER%}}
  services: {s: {loadBalancer: {%SERVICE%}}}
  middlewares: {m: {%MIDDLEWARE%}, n: {addPrefix: {prefix: /n}}}
tls: {options: {default: {%TLS%}}}
`

// filled returns the shop with keys at one place, and with default keys at the others.
func filled(place, keys string) string {
	defaults := map[string]string{
		"ROUTER": "priority: 1", "SERVICE": `servers: [{url: "http://10.0.0.1"}]`,
		"MIDDLEWARE": "addPrefix: {prefix: /m}", "TLS": "minVersion: VersionTLS12",
	}
	if place == "SERVICE" && !strings.Contains(strings.ToLower(keys), "servers:") {
		keys += ", " + defaults[place]
	}
	defaults[place] = keys
	out := shop
	for name, value := range defaults {
		out = strings.ReplaceAll(out, "%"+name+"%", value)
	}
	return out
}

// sameCase is a value in two equivalent forms.
type sameCase struct{ name, place, written, plain string }

func runSame(t *testing.T, tests []sameCase) {
	t.Helper()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := mustParse(t, "plain.yaml", filled(tt.place, tt.plain))
			inEveryLanguage(t, filled(tt.place, tt.written), func(t *testing.T, file string) {
				got, err := Load(file)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(want, got, sameConfig); diff != "" {
					t.Errorf("what is loaded (-plain +written):\n%s", diff)
				}
				dump, err := got.Dump()
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(want, mustParse(t, "dump.yaml", string(dump)), sameConfig); diff != "" {
					t.Errorf("its dump (-plain +written):\n%s", diff)
				}
			})
		})
	}
}

func TestKeysInAnyLetterCase(t *testing.T) {
	runSame(t, []sameCase{
		{"small letters", "ROUTER", "entrypoints: [web]", "entryPoints: [web]"},
		{"capitals", "ROUTER", "PRIORITY: 7, MiddleWares: [m]", "priority: 7, middlewares: [m]"},
		{"an object in an object", "SERVICE", "healthcheck: {Path: /up}, SERVERS: [{URL: 'http://10.0.0.2', Weight: 3}]", "healthCheck: {path: /up}, servers: [{url: 'http://10.0.0.2', weight: 3}]"},
		{"an only object without its list", "SERVICE", "Discovery: {DNS: {Name: a.test, PORT: 80}}", "discovery: {dns: {name: a.test, port: 80}}"},
		{"an object in place of a name", "SERVICE", "serverstransport: {ServerName: a.test}", "serversTransport: {serverName: a.test}"},
		{"an acronym", "TLS", "SNIStrict: true, alpnprotocols: [h2]", "sniStrict: true, alpnProtocols: [h2]"},
	})
}

func TestNamesKeepTheirLetterCase(t *testing.T) {
	document := filled("MIDDLEWARE", "Headers: {customrequestheaders: {X-Shop: a, x-till: b}}}, M: {AddPrefix: {prefix: /M}")
	inEveryLanguage(t, document, func(t *testing.T, file string) {
		cfg, err := Load(file)
		if err != nil {
			t.Fatal(err)
		}
		if m := cfg.HTTP.Middlewares["M"]; m == nil || m.AddPrefix == nil || m.AddPrefix.Prefix != "/M" {
			t.Errorf("the middleware M is %+v", m)
		}
		want := map[string]string{"X-Shop": "a", "x-till": "b"}
		if diff := cmp.Diff(want, cfg.HTTP.Middlewares["m"].Headers.CustomRequestHeaders); diff != "" {
			t.Errorf("headers (-want +got):\n%s", diff)
		}
	})
}

// The global serversTransport of Traefik is moved before it is decoded, so its keys must be
// converted first.
func TestKeysOfTheSharedTransportInAnyLetterCase(t *testing.T) {
	inEveryLanguage(t, filled("", "")+"serversTransport: {servername: a.test}\n", func(t *testing.T, file string) {
		cfg, err := Load(file)
		if err != nil {
			t.Fatal(err)
		}
		if got := cfg.HTTP.Transport(cfg.HTTP.Services["s"].LoadBalancer).ServerName; got != "a.test" {
			t.Errorf("the server is asked for %q", got)
		}
	})
}

func TestOneValueForAList(t *testing.T) {
	runSame(t, []sameCase{
		{"a name", "ROUTER", "entryPoints: web", "entryPoints: [web]"},
		{"names with commas", "ROUTER", "entryPoints: 'web, secure', middlewares: 'm,n'", "entryPoints: [web, secure], middlewares: [m, n]"},
		{"networks", "MIDDLEWARE", "ipAllowList: {sourceRange: '10.0.0.0/8,192.0.2.7'}", "ipAllowList: {sourceRange: [10.0.0.0/8, 192.0.2.7]}"},
		{"a number", "MIDDLEWARE", "errors: {service: s, status: 502}", "errors: {service: s, status: ['502']}"},
		{"a map without anything", "SERVICE", "servers: {}", "servers: []"},
	})
}

func TestNumbersAndBooleansAsText(t *testing.T) {
	runSame(t, []sameCase{
		{"a number in quotes", "ROUTER", "priority: '10'", "priority: 10"},
		{"a negative one", "ROUTER", "priority: '-10'", "priority: -10"},
		{"an exponent", "ROUTER", "priority: 1e+09", "priority: 1000000000"},
		{"a boolean in quotes", "SERVICE", "passHostHeader: 'false'", "passHostHeader: false"},
		{"its letter case", "TLS", "sniStrict: 'True'", "sniStrict: true"},
		{"a number of seconds", "SERVICE", "healthCheck: {interval: '7'}", "healthCheck: {interval: 7s}"},
		{"a port", "SERVICE", "healthCheck: {port: '8080'}", "healthCheck: {port: 8080}"},
		{"headers without quotes", "MIDDLEWARE", "headers: {customResponseHeaders: {Access-Control-Max-Age: 600, X-On: true}}",
			"headers: {customResponseHeaders: {Access-Control-Max-Age: '600', X-On: 'true'}}"},
	})
}

func TestTrueAndFalseForAnObject(t *testing.T) {
	runSame(t, []sameCase{
		{"TLS", "ROUTER", "tls: true", "tls: {}"},
		{"TLS in quotes", "ROUTER", "tls: 'true'", "tls: {}"},
		{"no TLS", "ROUTER", "tls: false", "priority: 0"},
		{"compression", "MIDDLEWARE", "compress: true", "compress: {}"},
		{"a check", "SERVICE", "healthCheck: true", "healthCheck: {}"},
		{"no check", "SERVICE", "healthCheck: 'false'", "passHostHeader: true"},
		{"a cookie", "SERVICE", "sticky: {cookie: true}", "sticky: {cookie: {}}"},
	})
}

func TestEmptySections(t *testing.T) {
	runSame(t, []sameCase{
		{"a section", "SERVICE", "connect: , responseForwarding: ", "passHostHeader: true"},
		{"a check", "SERVICE", "healthCheck: ", "passHostHeader: true"},
		{"servers", "SERVICE", "servers: ", "servers: []"},
	})
}

func TestCurvesByEveryName(t *testing.T) {
	runSame(t, []sameCase{
		{"RFC 8446", "TLS", "curvePreferences: [x25519, secp256r1, secp384r1, secp521r1]", "curvePreferences: [X25519, CurveP256, CurveP384, CurveP521]"},
		{"letter case", "TLS", "curvePreferences: [SECP384R1, curvep256, x25519mlkem768]", "curvePreferences: [CurveP384, CurveP256, X25519MLKEM768]"},
		{"without a list", "TLS", "curvePreferences: 'secp384r1,x25519'", "curvePreferences: [CurveP384, X25519]"},
	})
}

func TestInvalidForms(t *testing.T) {
	for _, tt := range []struct{ name, place, keys, path, message string }{
		{"keys that differ by letter case", "ROUTER", "Priority: 1, priority: 2", "http.routers.r.priority", "are the same key"},
		{"a key of Traefik's in small letters", "ROUTER", "TLS: {PassThrough: true}", "http.routers.r.tls.passthrough", unsupportedMessage},
		{"no number", "ROUTER", "priority: ten", "http.routers.r.priority", `expected a whole number, found the text "ten"`},
		{"half a number", "ROUTER", "priority: 1.5", "http.routers.r.priority", "expected a whole number, found the number 1.5"},
		{"neither on nor off", "ROUTER", "tls: maybe", "http.routers.r.tls", `expected a map, found the text "maybe"`},
		{"a slip in a boolean", "TLS", "sniStrict: flase", "tls.options.default.sniStrict", `expected true or false, found the text "flase"`},
		{"a word for a boolean", "TLS", "sniStrict: 'yes'", "tls.options.default.sniStrict", `expected true or false, found the text "yes"`},
		{"true for clientAuth", "TLS", "clientAuth: true", "tls.options.default.clientAuth", "expected a map, found true"},
		{"false does not open what a list closes", "MIDDLEWARE", "ipAllowList: false", "http.middlewares.m.ipAllowList", "expected a map, found false"},
		{"nothing between commas", "ROUTER", "middlewares: 'm,,n'", "http.routers.r.middlewares[1]", "must not be empty"},
		{"no name at all", "ROUTER", "entryPoints: ''", "http.routers.r.entryPoints[0]", "must not be empty"},
		{"one server without its list", "SERVICE", "servers: {url: 'http://10.0.0.1'}", "http.services.s.loadBalancer.servers", "expected a list, found a map"},
		{"TLS without a value", "ROUTER", "tls: ", "http.routers.r.tls", "found nothing"},
		{"middlewares without a value", "ROUTER", "middlewares: ", "http.routers.r.middlewares", "found nothing"},
		{"client certificates without a value", "TLS", "clientAuth: ", "tls.options.default.clientAuth", "found nothing"},
		{"an unknown curve", "TLS", "curvePreferences: secp256k1", "tls.options.default.curvePreferences[0]", `unknown curve "secp256k1"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inEveryLanguage(t, filled(tt.place, tt.keys), func(t *testing.T, file string) {
				_, err := Load(file)
				for _, p := range problemsOf(t, err) {
					if p.Path == tt.path && strings.Contains(p.Message, tt.message) && p.Line > 0 {
						return
					}
				}
				t.Errorf("got\n%v\nwant a line for %s with %q", err, tt.path, tt.message)
			})
		})
	}
}

// The options of a plugin are equal in all formats, and after a dump.
func TestRawOptions(t *testing.T) {
	want := map[string]RawOptions{"tenant": `{"a":{"b":[1,2.5,true,null,"x",{}]},"big":9007199254740993,"d":"2026-11-26","empty":[],"hex":16,"t":"yes"}`}
	for name, document := range map[string]string{
		"x.yaml": "http: { middlewares: { m: { plugin: { tenant: { t: 'yes', hex: 0x10, a: { b: [1, 2.5, true, null, x, {}] }, empty: [], d: 2026-11-26, big: 9007199254740993 } } } } }\n" +
			"entryPoints: { web: { address: ':80' } }",
		"x.json": `{"entryPoints": {"web": {"address": ":80"}}, "http": {"middlewares": {"m": {"plugin": {"tenant":
			{"t": "yes", "hex": 16, "a": {"b": [1, 2.5, true, null, "x", {}]}, "empty": [], "d": "2026-11-26", "big": 9007199254740993}}}}}}`,
	} {
		cfg := mustParse(t, name, document)
		if diff := cmp.Diff(want, cfg.HTTP.Middlewares["m"].Plugin); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, mustParse(t, "dump.yaml", string(dump)).HTTP.Middlewares["m"].Plugin); diff != "" {
			t.Errorf("%s by way of a dump (-want +got):\n%s", name, diff)
		}
	}
}

func TestRawOptionsProblems(t *testing.T) {
	for text, want := range map[string]string{
		"{ tenant: 5 }":                    "http.middlewares.m.plugin.tenant: expected a map, found the number (hidden)",
		"{ tenant: [] }":                   "http.middlewares.m.plugin.tenant: expected a map, found a list",
		"{ a: {}, b: {} }":                 "http.middlewares.m.plugin: has 2 kinds (write one",
		"{}":                               "http.middlewares.m: is empty",
		"{ tenant: { a: { b: [.inf] } } }": "http.middlewares.m.plugin.tenant.a.b[0]: the number (hidden) cannot be written in JSON",
		"{ tenant: { a: 1, a: 2 } }":       "http.middlewares.m.plugin.tenant.a: duplicate key",
	} {
		_, err := Parse("x.yaml", []byte("entryPoints: { web: { address: ':80' } }\nhttp: { middlewares: { m: { plugin: "+text+" } } }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives\n%v\nwant %q", text, err, want)
		}
	}
}
