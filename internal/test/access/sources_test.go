package access_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// middlewareSource is a way to give weir middlewares, each with a router for the host siteN.test.
type middlewareSource struct {
	publish   func(t *testing.T, middlewares []any) string // returns the entry in the section providers
	admitting string                                       // a middleware that must admit the stranger
	absent    []string                                     // JSON that is no mistake here, because it omits a key
	lacks     []string                                     // keys that have another form here
}

const (
	plainHeaders     = `{"headers": {"frameDeny": true}}`
	generatedHeaders = `{"basicAuth": null, "plugin": null,
		"headers": {"frameDeny": true, "allowedHosts": null, "customRequestHeaders": null, "stsSeconds": null}}`
)

var (
	// As in Traefik, these values restrict nothing.
	deliberatelyEmpty = []string{
		`"allowedHosts":[]`, `"authResponseHeaders":[]`, `"authResponseHeadersRegex":""`,
		`{"headers":""}`, `{"headers":"` + noValue + `"}`,
	}
	// A provider cannot tell these from an empty expression.
	emptyRegex = []string{`"authResponseHeadersRegex":null`, `"authResponseHeadersRegex":"` + noValue}
	// Programs write these for Traefik's keys that they do not use.
	generatedNulls = append([]string{`"ipStrategy":null`, `"authResponseHeaders":null`}, emptyRegex...)
)

var middlewareSources = map[string]middlewareSource{
	"file": {admitting: plainHeaders, publish: func(t *testing.T, all []any) string {
		file := filepath.Join(t.TempDir(), "sites.yaml")
		writeFile(t, file, "# {{ `a template, in which a variable may be unset` }}\n"+toYAML(sitesDocument(all, nil)))
		return fmt.Sprintf("file: { filename: %q }", file)
	}},
	"httpYAML": {admitting: generatedHeaders, absent: generatedNulls, publish: func(t *testing.T, all []any) string {
		return fmt.Sprintf("http: { endpoint: %q }", serveText(t, 200, toYAML(sitesDocument(all, nil))))
	}},
	"httpJSON": {
		admitting: generatedHeaders, absent: append([]string{noValue}, generatedNulls...),
		publish: func(t *testing.T, all []any) string {
			document := sitesDocument(all, []string{"tls", "parentRefs", "entryPoints", "priority"})
			return fmt.Sprintf("http: { endpoint: %q }", serveText(t, 200, toJSON(document)))
		},
	},
	"consul": {
		admitting: plainHeaders, absent: []string{noValue, "null", "[]"},
		publish: func(t *testing.T, all []any) string {
			keys := make(map[string]string)
			addKeys(keys, "traefik", sitesDocument(all, nil))
			agent := weirtest.Consul(t, "")
			agent.Restore(1, keys)
			return fmt.Sprintf("consul: { endpoints: [ %q ] }", agent.URL)
		},
	},
	"kubernetesCRD": {
		admitting: `{"basicAuth": null, "headers": {"frameDeny": true, "stsSeconds": null}}`,
		absent:    append([]string{noValue}, emptyRegex...), lacks: []string{`"users"`, `"middlewares"`},
		publish: func(t *testing.T, all []any) string {
			const route = "spec: { routes: [ { match: Host(`%[1]s.test`), middlewares: [ { name: %[1]s }, " +
				"{ name: app@file } ], services: [ { kind: TraefikService, name: app@file } ] } ] }"
			api := weirtest.StartKubernetes(t)
			for i, m := range all {
				name := fmt.Sprint("site", i)
				api.Apply(manifest(traefikIO, "Middleware", "shop", name, "", "spec: "+toJSON(m)) +
					manifest(traefikIO, "IngressRoute", "shop", name, "", fmt.Sprintf(route, name)))
			}
			return fmt.Sprintf("kubernetesCRD: { endpoint: %q }", api.URL)
		},
	},
}

// sitesDocument returns a configuration with the middlewares. Its routers have null for the unused keys.
func sitesDocument(all []any, unused []string) any {
	type object = map[string]any
	routers, middlewares := object{}, object{}
	for i, m := range all {
		name := fmt.Sprint("site", i)
		router := object{"rule": "Host(`" + name + ".test`)", "middlewares": []any{name, "app@file"}, "service": "app@file"}
		for _, key := range unused {
			router[key] = nil
		}
		routers[name], middlewares[name] = router, m
	}
	return object{"http": object{"routers": routers, "middlewares": middlewares}}
}

func addKeys(keys map[string]string, at string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			addKeys(keys, at+"/"+key, inner)
		}
	case []any:
		for i, inner := range v {
			addKeys(keys, fmt.Sprint(at, "/", i), inner)
		}
	default:
		keys[at] = fmt.Sprint(v)
	}
}

func toJSON(value any) string {
	text, _ := json.Marshal(value) // it has only JSON's types
	return string(text)
}

func toYAML(value any) string {
	return strings.NewReplacer(`:"`+noValue+`"`, ": ", `"`+noValue+`"`, `""`, `,"site`, ",\n\"site").Replace(toJSON(value))
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

func serveText(t *testing.T, status int, body string) (url string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return s.URL
}
