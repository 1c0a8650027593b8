package config

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weirlb/weir/config/internal/tree"
)

const withSecrets = `
entryPoints: { web: { address: ":80" } }
tracing: { otlp: { http: { endpoint: "https://collector.example.com/v1/traces", headers: { X-Team: key-of-the-team } } } }
http:
  routers: { all: { rule: "PathPrefix(` + "`/`" + `)", service: s, middlewares: [users, token, ask, own, set] } }
  middlewares:
    users: { basicAuth: { users: [ "ann:$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC" ] } }
    token: { jwt: { keys: [ { secret: "abc:0123456789012345678901234567890123456789" } ] } }
    ask:   { forwardAuth: { address: "https://weir:pass%40word@auth.example.com/verify?a=b" } }
    own:   { plugin: { geo: { api_key: key-of-geo, nested: { clientSecret: [ one-secret ] }, country: de } } }
    set:   { headers: { customRequestHeaders: { X-Api-Key: key-of-the-api, X-Colour: blue } } }
  services:
    s:
      loadBalancer:
        discovery: { http: { url: "https://inventory.example.com/s.json", headers: { Authorization: Bearer-of-inventory } } }
        healthCheck: { headers: { Authorization: Bearer-of-health, X-Probe: weir } }
`

func TestDumpHidden(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", withSecrets)
	text, err := cfg.DumpHidden()
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"$2y$", "c4WoMPo3", "0123456789", "abc:", "pass%40word", "key-of", "one-secret", "Bearer-of", "a=b", "blue"} {
		if strings.Contains(string(text), secret) {
			t.Errorf("%q is shown:\n%s", secret, text)
		}
	}
	for _, open := range []string{"ann:(hidden)", "https://(hidden)@auth.example.com/verify?(hidden)", `"country": (hidden)`, "X-Colour: (hidden)", "https://inventory.example.com/s.json"} {
		if !strings.Contains(string(text), open) {
			t.Errorf("%q is not shown:\n%s", open, text)
		}
	}
	_, err = Parse("dump.yaml", text)
	for _, p := range problemsOf(t, err) {
		if !strings.Contains(p.Hint, "--secrets") {
			t.Errorf("loading it: %v", p)
		}
	}
	whole, err := cfg.Dump()
	if err != nil {
		t.Fatal(err)
	}
	if again := mustParse(t, "dump.yaml", string(whole)); again.Sum() != cfg.Sum() {
		t.Error("a dump with secrets loads as another configuration")
	}
}

// A difference in a secret alone changes the checksum.
func TestSumKnowsSecrets(t *testing.T) {
	a, b := mustParse(t, "a.yaml", withSecrets), mustParse(t, "b.yaml", strings.Replace(withSecrets, "key-of-the-api", "another", 1))
	if a.Sum() == b.Sum() {
		t.Error("the same sum")
	}
}

func TestHideURL(t *testing.T) {
	for text, want := range map[string]string{
		"https://example.com:8443/a@b/c":     "https://(hidden)@b/c", // could be a password with a slash
		"https://example.com/a@b":            "https://example.com/a@b",
		"https://example.com:8443/verify":    "https://example.com:8443/verify",
		"unix:///run/app@1.sock":             "unix:///run/app@1.sock",
		"10.0.0.1:80":                        "10.0.0.1:80",
		"/health?key=s":                      "/health?(hidden)",
		"https://example.com/#s":             "https://example.com/#(hidden)",
		"https://example.com/?to=a@b&key=s":  "https://example.com/?(hidden)",
		"https://s@example.com/":             "https://(hidden)@example.com/",
		"https://u:s@example.com/?key=s":     "https://(hidden)@example.com/?(hidden)",
		"https://u:s/s@s@example.com/":       "https://(hidden)@example.com/",
		"https://u:s?s@example.com/":         "https://(hidden)",
		"https://u:s#s@example.com/":         "https://(hidden)",
		"htp:/u:s %zz@example.com":           "htp:/(hidden)@example.com",
		"u:s@example.com:5432":               "(hidden)@example.com:5432",
		"example.com/?next=https://s/?key=s": "example.com/?(hidden)",
	} {
		if got := tree.HideURL(text); got != want || tree.HideURL(got) != want {
			t.Errorf("%s: %s, and then %s; want %s", text, got, tree.HideURL(got), want)
		}
	}
	const message = `Get "http://u:***@a/?k=s s": refused, see https://b/c?k=s: and https://d/e`
	if got, want := HideURLs(message), `Get "http://(hidden)@a/?(hidden)": refused, see https://b/c?(hidden): and https://d/e`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestProblemsDoNotQuoteSecrets(t *testing.T) {
	const service, middleware = "http: { services: { a.b: { loadBalancer: { %s } } } }", "http: { middlewares: { m: { %s } } }"
	const router = `http: { routers: { r: { service: noop@internal, rule: "%s" } } }`
	for _, tt := range []struct{ form, text string }{
		{service, `servers: [ { url: "ftp://u:4711@a/?k=4711" } ]`},
		{service, `servers: [ { url: "u:4711@a" } ]`},
		{service, `servers: [ { url: "http://a/%zz?4711" } ]`},
		{service, `servers: [ "http://u:4711@a" ]`},
		{service, `discovery: { http: { url: "a/list?4711" } }`},
		{service, `healthCheck: { path: "health?4711" }`},
		{service, `healthCheck: { send: 4711 }`},
		{service, `healthCheck: { headers: { X-Key: "4711\n" } }`},
		{service, `onDemand: { url: "htp://u:4711` + strings.Repeat("x", 100) + `@a" }`},
		{service, `onDemand: { command: [ start, 4711 ] }`},
		{middleware, `forwardAuth: { address: "https://u:x/4711@a" }`},
		{middleware, `jwt: { jwksUrl: "a/keys?k=4711" }`},
		{middleware, `headers: { customRequestHeaders: { X-Key: " 4711" } }`},
		{middleware, `headers: { customRequestHeaders: "X-Key: 4711" }`},
		{middleware, `plugin: { geo: "4711" }`},
		{router, "HeaderRegexp(`X-Key`, `(4711`)"},
		{router, "QueryRegexp(`k`, `(4711`)"},
		{"%s", "tcp: { routers: { r: { service: s, rule: \"Header(`X-Key`, `4711`)\" } } }"},
		{"%s", `tcp: { services: { s: { loadBalancer: { servers: [ { address: "u:4711@db" }, { address: "postgres://u:4711@db:5432" } ] } } } }`},
		{"%s", `certificatesResolvers: { r: { acme: { caServer: "http://ca/?k=4711" } } }`},
		{"%s", `providers: { redis: { endpoints: [ "redis://:4711@a:6379" ], password: 4711 } }`},
	} {
		_, err := Parse("x.yaml", []byte(strings.Replace(tt.form, "%s", tt.text, 1)))
		if err == nil || strings.Contains(err.Error(), "4711") {
			t.Errorf("%s: %v", tt.text, err)
		}
	}
	cfg := mustParse(t, "x.yaml", "entryPoints: { web: { address: \":80\" } }\nproviders: { docker: {} }")
	_, refused := cfg.With([]Provided{{Path: "http.middlewares.m@docker", From: "container a", Value: map[string]any{
		"headers": map[string]any{"customrequestheaders": map[string]any{"X-Key": "4711\x01"}},
	}}})
	if len(refused) == 0 || strings.Contains(refused.Error(), "4711") {
		t.Errorf("labels: %v", refused)
	}
}

// fieldName is a key of a type.
type fieldName struct{ owner, key string }

// eachField calls visit for the fields of all types of the configuration.
func eachField(t reflect.Type, seen map[reflect.Type]bool, visit func(fieldName, field)) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t == prefixType || t == statusType || seen[t] {
		return
	}
	seen[t] = true
	if _, object, ok := arms(t); ok {
		eachField(object.typ, seen, visit) // the other member is a name
		return
	}
	for _, f := range keysOf(t) {
		visit(fieldName{t.Name(), f.key}, f)
		eachField(f.typ, seen, visit)
	}
}

func TestEveryTextFieldIsClassified(t *testing.T) {
	eachField(reflect.TypeFor[Config](), make(map[reflect.Type]bool), func(name fieldName, f field) {
		untagged := f
		untagged.secret = unclassified
		switch implied := secrecyOf(untagged); {
		case f.secret == allSecret, f.secret == hashSecret:
		case implied != unclassified:
			if f.secret != implied {
				t.Errorf("key %s of %s has a secret tag, but no free text", name.key, name.owner)
			}
		case f.secret != public && f.secret != urlSecret && f.secret != ruleSecret:
			t.Errorf(`key %s of %s is not classified: tag it with secret:"all" or secret:"no"`, name.key, name.owner)
		}
	})
}

func TestUnclassifiedTextIsHidden(t *testing.T) {
	type added struct {
		Text  string              `yaml:"text"`
		Lists map[string][]string `yaml:"lists"`
		Count int                 `yaml:"count"`
	}
	text, err := encode(new(Config).Hidden().dumper().yamlOf(reflect.ValueOf(added{"SECRET", map[string][]string{"a": {"SECRET"}}, 7})))
	if err != nil || strings.Contains(string(text), "SECRET") || !strings.Contains(string(text), "count: 7") {
		t.Errorf("%v:\n%s", err, text)
	}
}
