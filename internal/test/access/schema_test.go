package access_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const tokenSecret = "0123456789abcdef0123456789abcdef"

// refusingMiddlewares each refuse a stranger's request for /admin. The stranger is at 192.0.2.1 in France, behind a
// trusted proxy, and has a token from another issuer. SERVER refuses everything, and ALLOWING knows no bans.
// The stranger claims a role in a header, which TRUSTING and the application accept.
var refusingMiddlewares = []string{
	`{"basicAuth": {"users": ["` + userLine("alice") + `"]}}`,
	`{"digestAuth": {"users": ["alice:traefik:` + tokenSecret + `"]}}`,
	`{"forwardAuth": {"address": "SERVER"}}`,
	`{"forwardAuth": {"address": "SERVER", "trustForwardHeader": true, "forwardBody": true, "maxBodySize": 9,
		"authRequestHeaders": ["A"], "addAuthCookiesToResponse": ["a"], "headerField": "A", "maxResponseBodySize": 9,
		"maxResponseHeaderBytes": 2048, "authSigninURL": "/login", "timeout": "1m", "preserveLocationHeader": true,
		"preserveRequestMethod": true, "variables": true, "method": "GET", "protocol": "nginx", "serverName": "a"}}`,
	`{"forwardAuth": {"address": "TRUSTING", "setRequestHeaders": {"Role": "guest"}}}`,
	`{"forwardAuth": {"address": "ALLOWING", "authResponseHeaders": ["Role"]}}`,
	`{"forwardAuth": {"address": "ALLOWING", "authResponseHeadersRegex": "^Role"}}`,
	`{"headers": {"allowedHosts": ["a.test"]}}`,
	`{"ipAllowList": {"sourceRange": ["127.0.0.1"], "ipStrategy": {"depth": 1}}}`,
	`{"ipAllowList": {"sourceRange": ["127.0.0.1"], "ipStrategy": {"trustedProxies": true}}}`,
	`{"ipDenyList": {"sourceRange": ["10.0.0.1", "192.0.2.1"], "ipStrategy": {"depth": 1}}}`,
	`{"blockPath": {"regex": ["^/private", "^/admin"]}}`,
	`{"geoBlock": {"sourceHeader": "Country", "allowedCountries": ["DE"]}}`,
	`{"geoBlock": {"sourceHeader": "Country", "deniedCountries": ["DE", "FR"]}}`,
	`{"crowdSec": {"mode": "live", "url": "ALLOWING", "key": "a", "appSec": {"url": "SERVER"}}}`,
	`{"chain": {"middlewares": ["passive@file", "nobody@file"]}}`,
	`{"anyOf": {"middlewares": ["nobody@file"]}}`,
	`{"jwt": {"keys": [{"secret": "` + tokenSecret + `"}], "issuer": "a"}}`,
	`{"jwt": {"keys": [{"secret": "` + tokenSecret + `"}], "audience": ["a"]}}`,
	`{"jwt": {"keys": [{"secret": "` + tokenSecret + `"}], "algorithms": ["HS512"]}}`,
	`{"jwt": {"keys": [{"secret": "` + tokenSecret + `"}], "requiredClaims": {"role": "a"}}}`,
	`{"rules": {"request": [{"when": [{"value": "{clientIP}", "not": true, "sourceRange": ["10.0.0.0/8"]}], "status": 403}],
		"response": [{"headers": {"A": "b"}}]}}`,
	`{"rules": {"request": [{"when": [{"value": "{path}", "prefix": "/public"}], "last": true},
		{"when": [{"value": "{path}", "regex": "^/public"}], "last": true}, {"headers": {"A": "b"}, "redirect": "/login"}]}}`,
	`{"rules": {"request": [{"set": {"apiKey": "a"}},
		{"when": [{"value": "{header.Key}", "not": true, "equals": ["{var.apiKey}"]}], "status": 403}]}}`,
	`{"rules": {"request": [{"set": {"to": "{path}"}}, {"when": [{"value": "{var.to}", "prefix": "/admin"}], "status": 403}]}}`,
	`{"rules": {"request": [{"when": [{"value": "{header.Groups}", "any": "item", "regex": "^banned$"}], "status": 403}]}}`,
	`{"plugin": {"block": {"regex": ["^/private", "^/admin"]}}}`,
	`{"plugin": {"geo": {"ipGeolocationHttpHeaderField": "Country", "blackListMode": true, "countries": ["DE", "FR"]}}}`,
	`{"plugin": {"bouncer": {"enabled": true, "crowdsecLapiKey": "a", "crowdsecMode": "appsec",
		"crowdsecLapiHost": "ADDRESS", "crowdsecAppsecHost": "ADDRESS"}}}`,
}

// untestedKeys classifies the middlewares and keys that are not in refusingMiddlewares, by their parent.
var untestedKeys = map[string]string{
	// These do not decide who has access.
	"": `addPrefix buffering circuitBreaker compress contentType encodedCharacters errors grpcWeb inFlightReq
		passTLSClientCert rateLimit realIP redirectRegex redirectScheme replacePath replacePathRegex requestID retry
		rewriteBody rewriteHeaders stripPrefix stripPrefixRegex timeout`,

	// These admit more clients, name another source of the same data, or shape requests and responses.
	"basicAuth":   "usersFile realm headerField removeHeader",
	"digestAuth":  "usersFile realm headerField removeHeader",
	"forwardAuth": "tls",
	"headers": `customRequestHeaders customResponseHeaders addRequestHeaders addResponseHeaders
		accessControlAllowCredentials accessControlAllowHeaders accessControlAllowMethods
		accessControlAllowOriginList accessControlAllowOriginListRegex accessControlExposeHeaders
		accessControlMaxAge addVaryHeader hostsProxyHeaders sslProxyHeaders stsSeconds stsIncludeSubdomains
		stsPreload forceSTSHeader frameDeny customFrameOptionsValue contentTypeNosniff browserXssFilter
		customBrowserXSSValue contentSecurityPolicy contentSecurityPolicyReportOnly publicKey referrerPolicy
		permissionsPolicy isDevelopment`,
	"ipAllowList":            "rejectStatusCode",
	"ipAllowList/ipStrategy": "excludedIPs ipv6Subnet",
	"ipDenyList":             "rejectStatusCode",
	"ipDenyList/ipStrategy":  "excludedIPs ipv6Subnet trustedProxies",
	"blockPath":              "rejectStatusCode",
	"geoBlock": `databaseFile lookup allowPrivate allowUnknown allowedIPs excludedPaths countryHeader rejectStatusCode
		redirectURL`,
	"crowdSec": `keyFile tls updateInterval timeout maxFailures allowedIPs cacheDuration trustedIPs clientIPHeader
		rejectStatusCode banPageFile traceHeader remediationHeader`,
	"crowdSec/appSec": "key keyFile tls maxBodyBytes blockOnFailure blockUnreachable",
	"jwt":             "jwksUrl jwksRefresh leeway allowNoExpiry forwardHeaders header cookie query removeToken",
	"jwt/keys":        "file secretFile id",
	"rules":           "reroutePoint",
	"rules/request":   "rewrite body contentType reroute addHeaders",
	"rules/response":  "when location cookieDomain cookiePath cookieAttributes addHeaders",
}

// mistake is a middleware with one mistake at a key.
type mistake struct {
	key   string
	value any
}

// noValue stands for a key without a value, which JSON cannot express.
const noValue = "NO VALUE"

// mistakesIn returns the results of leaving each value empty, and of misspelling each key and custom variable.
func mistakesIn(value any, at string) (all []mistake) {
	if strings.HasSuffix(at, "Host") { // the default is a host that the test does not own
		return nil
	}
	all = []mistake{{at, nil}, {at, noValue}, {at, ""}, {at, []any{}}}
	switch v := value.(type) {
	case string:
		if strings.Contains(v, "{var.") {
			all = append(all, mistake{at, strings.Replace(v, "}", "x}", 1)})
		}
	case []any:
		for i := range v {
			for _, m := range mistakesIn(v[i], at) {
				all = append(all, mistake{m.key, slices.Replace(slices.Clone(v), i, i+1, m.value)})
			}
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			misspelled := maps.Clone(v)
			delete(misspelled, key)
			misspelled[key+"x"] = v[key]
			if key != "Role" { // any header name is valid
				all = append(all, mistake{path.Join(at, key), misspelled})
			}
			for _, m := range mistakesIn(v[key], path.Join(at, key)) {
				changed := maps.Clone(v)
				changed[key] = m.value
				all = append(all, mistake{m.key, changed})
			}
		}
	}
	return all
}

func decodeJSON[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return value
}

type schema struct {
	Ref        string             `json:"$ref"`
	Defs       map[string]*schema `json:"$defs"`
	Properties map[string]*schema
	Items      *schema
}

func TestEveryMiddlewareKeyIsClassified(t *testing.T) {
	text, err := exec.Command(weirtest.Binary(t), "config", "schema").Output()
	if err != nil {
		t.Fatal(err)
	}
	types, tested := decodeJSON[schema](t, string(text)).Defs, make(map[string]bool)
	for _, text := range refusingMiddlewares {
		for _, m := range mistakesIn(decodeJSON[any](t, text), "") {
			tested[m.key] = true
		}
	}
	var walk func(s *schema, at string)
	walk = func(s *schema, at string) {
		if s.Items != nil {
			s = s.Items
		}
		if s.Ref != "" {
			s = types[path.Base(s.Ref)]
		}
		for key, inner := range s.Properties {
			if here := path.Join(at, key); tested[here] {
				walk(inner, here)
			} else if !slices.Contains(strings.Fields(untestedKeys[at]), key) {
				t.Errorf("%s is not classified: add it to refusingMiddlewares or to untestedKeys", here)
			}
		}
	}
	walk(types["HTTPMiddleware"], "")
}

// TestMistakesInMiddlewaresOpenNothing gives each mistake a host, whose requests an open router would also take.
func TestMistakesInMiddlewaresOpenNothing(t *testing.T) {
	trusting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Role") != "admin" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(trusting.Close)
	refusing := serveText(t, 403, "")
	expand := strings.NewReplacer("SERVER", refusing, "ADDRESS", strings.TrimPrefix(refusing, "http://"),
		"ALLOWING", serveText(t, 200, "null"), "TRUSTING", trusting.URL)
	for name, source := range middlewareSources {
		var correct, wrong []any
		for _, text := range refusingMiddlewares {
			m := decodeJSON[any](t, expand.Replace(text))
			if !containsAny(text, source.lacks) {
				correct = append(correct, m)
			}
		}
		for _, m := range correct {
			for _, mistake := range mistakesIn(m, "") {
				if !containsAny(toJSON(mistake.value), slices.Concat(deliberatelyEmpty, source.absent)) {
					wrong = append(wrong, mistake.value)
				}
			}
		}
		all := slices.Concat([]any{decodeJSON[any](t, source.admitting)}, correct, wrong)
		for _, defaults := range []string{"weir", "traefik"} {
			t.Run(name+"/"+defaults, func(t *testing.T) {
				t.Parallel()
				address := weirtest.FreeAddr(t)
				weirtest.Weir(t, fmt.Sprintf(mistakesConfig, defaults, address, source.publish(t, all)))
				checkRefusals(t, address, all, len(correct))
			})
		}
	}
}

const mistakesConfig = `
defaults: %s
onError: skip
entryPoints: { web: { address: %q, forwardedHeaders: { trustedIPs: [ 127.0.0.1 ] } } }
providers: { %s }
experimental:
  plugins:
    block: { moduleName: github.com/traefik/plugin-blockpath }
    geo: { moduleName: github.com/PascalMinder/geoblock }
    bouncer: { moduleName: github.com/maxlerebourg/crowdsec-bouncer-traefik-plugin }
http:
  routers: { open: { rule: PathPrefix("/"), priority: 1, service: app } }
  services: { app: { reply: { status: 200 } } }
  middlewares:
    app: { rules: { request: [ { when: [ { value: "{header.Role}", not: true } ], status: 403 } ] } }
    passive: { requestID: {} }
    nobody: { ipAllowList: { sourceRange: [ 10.0.0.1 ] } }
`

// checkRefusals sends the stranger's request through each middleware. The first must admit it, and the
// given number of correct ones follow.
func checkRefusals(t *testing.T, address string, middlewares []any, correct int) {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	token := weirtest.Token(t, "HS256", []byte(tokenSecret), "", weirtest.Claims(nil))
	for i, m := range middlewares {
		req, _ := http.NewRequestWithContext(t.Context(), "HEAD", "http://"+address+"/admin", nil)
		req.Host = fmt.Sprintf("site%d.test", i)
		req.Header = http.Header{"X-Forwarded-For": {"192.0.2.1"}, "Country": {"FR"}, "Authorization": {"Bearer " + token}}
		req.Header.Set("Role", "admin")
		req.Header.Set("Groups", "guests, banned")
		res, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		switch got := res.StatusCode; {
		case i == 0 && got != 200:
			t.Errorf("%s: got %d, want 200", toJSON(m), got)
		case i > 0 && (got < 300 || (i <= correct && got > 403)):
			t.Errorf("%s: got %d, want a refusal", toJSON(m), got)
		}
	}
}
