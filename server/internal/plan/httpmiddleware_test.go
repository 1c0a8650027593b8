package plan

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
)

// withMiddleware is httpConfig with one middleware, m.
func withMiddleware(text, server string) string {
	return strings.Replace(httpConfig("", "", server), "service: app }", "service: app, middlewares: [m] }\n  middlewares:\n    m: "+text, 1)
}

// Middlewares that no router uses are checked, too.
func TestUnusedMiddlewareIsChecked(t *testing.T) {
	for text, want := range map[string]string{
		`{ basicAuth: { users: ["a:plain"] } }`:                                 "http.middlewares.m.basicAuth.users: line 1: invalid user",
		`{ digestAuth: { users: ["a:b:c"] } }`:                                  "http.middlewares.m.digestAuth.users: line 1: invalid user",
		`{ jwt: { keys: [ { file: /x } ] } }`:                                   "http.middlewares.m.jwt.keys[0].file: /x: not a public key",
		`{ jwt: { keys: [ { secretFile: /x } ] } }`:                             "http.middlewares.m.jwt.keys[0].secretFile: /x is too short: a key needs at least 32 bytes, not 0",
		`{ forwardAuth: { address: "https://a", tls: { ca: /x } } }`:            "http.middlewares.m.forwardAuth.tls.ca: /x holds no certificate",
		`{ forwardAuth: { address: "https://a", tls: { cert: /x, key: /x } } }`: "http.middlewares.m.forwardAuth.tls: ",
	} {
		cfg, err := config.Parse("weir.yaml", []byte("http: { middlewares: { m: "+text+" } }\n"))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if _, err := compile(cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// sayMiddleware creates a middleware that answers requests with its option.
func sayMiddleware(name string, options json.RawMessage) (*exchange.Middleware, error) {
	var o struct{ Say string }
	if err := json.Unmarshal(options, &o); err != nil {
		return nil, err
	}
	switch o.Say {
	case "":
		return nil, errors.New("say: missing")
	case "nothing":
		return nil, nil
	case "panic":
		panic("at the disco")
	}
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		x.Answer(299, nil, o.Say)
		return exchange.Answered
	}}, nil
}

var testMiddlewares = map[string]MiddlewareFactory{"say": sayMiddleware}

// Errors of factories and unknown kinds are reported with the path of the options.
func TestCustomMiddlewareErrors(t *testing.T) {
	const at = "http.middlewares.m.plugin."
	for _, tt := range []struct {
		text, want string
		makers     map[string]MiddlewareFactory
	}{
		{`{ plugin: { say: { say: hello } } }`, "", testMiddlewares},
		{`{ plugin: { say: {} } }`, at + "say: say: missing", testMiddlewares},
		{`{ plugin: { say: { say: 5 } } }`, at + "say: json: cannot unmarshal number", testMiddlewares},
		{`{ plugin: { say: { say: nothing } } }`, at + "say: factory returned no middleware", testMiddlewares},
		{`{ plugin: { say: { say: panic } } }`, at + "say: panic: at the disco", testMiddlewares},
		{`{ plugin: { sya: {} } }`, at + "sya: unknown plugin middleware (available: say)", testMiddlewares},
		{`{ plugin: { say: {} } }`, at + "say: unknown plugin middleware (declare its moduleName in experimental.plugins; unless it is built in, run: weir build --with MODULE)", nil},
	} {
		cfg, err := config.Parse("weir.yaml", []byte(withMiddleware(tt.text, "127.0.0.1:1")))
		if err != nil {
			t.Fatal(err)
		}
		err = Check(tt.makers, cfg)
		if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
			t.Errorf("%s\ngives\n%v\nwant %q", tt.text, err, tt.want)
		}
	}
}

// httpConfig returns a configuration with one entrypoint, one HTTP router and one HTTP service.
func httpConfig(entrypoint, balancer string, servers ...string) string {
	var list []string
	for _, s := range servers {
		list = append(list, `{ url: "http://`+s+`" }`)
	}
	return `entryPoints: { web: { address: "127.0.0.1:0" ` + entrypoint + ` } }
http:
  routers:
    all: { rule: "PathPrefix(` + "`/`" + `)", service: app }
  services:
    app: { loadBalancer: { servers: [ ` + strings.Join(list, ", ") + ` ], slowStart: 0s ` + balancer + ` } }
`
}
