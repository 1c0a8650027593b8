package ingressnginx

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

// Mode says which of ingress-nginx's defaults apply to an Ingress.
type Mode int

// Modes.
const (
	AnnotationsOnly Mode = iota
	Additive             // the defaults that cannot break a site: request IDs, and HTTPS for all hosts
	Full
)

// Options are the settings of a provider.
type Options struct {
	Mode          Mode
	ConfigMap     string              // NAMESPACE/NAME, or empty
	Keys          map[string]string   // defaults for the keys of the ConfigMap
	IPStrategy    *dynamic.IPStrategy // for source ranges; nil means the entrypoint's trusted proxies
	ExternalNames bool                // an Ingress may name any server
	Objects       Objects
	Partial       bool // Objects is incomplete, so missing objects are assumed to be valid
}

// Controller holds the settings for all Ingresses.
type Controller struct {
	Options
	Results        map[string]Result // by key of the ConfigMap
	Snippets       bool
	CrossNamespace bool

	hasConfigMap     bool
	variables        snippet.Variables
	server, location *snippet.Snippet
	blocks           []dynamic.RequestRule
	entryHeaders     map[string]string // also for the authentication server
	proxyHeaders     map[string]string
	response         []dynamic.ResponseRule
	filters          []dynamic.Middleware
}

// NewController reads the ConfigMap. If a restriction in it is lost, all Ingresses refuse their requests.
func NewController(o Options) *Controller {
	c := &Controller{Options: o, Results: map[string]Result{}, proxyHeaders: map[string]string{}}
	var data map[string]string
	if o.ConfigMap != "" {
		if data = o.Objects.ConfigMapData(o.ConfigMap); data == nil {
			c.Results["data"] = Result{Invalid, "the ConfigMap is missing", true}
		}
	}
	c.Keys, c.hasConfigMap = map[string]string{}, data != nil
	maps.Copy(c.Keys, o.Keys)
	maps.Copy(c.Keys, data)
	c.Snippets = isTrue(cmp.Or(c.Keys["allow-snippet-annotations"], "true"))
	c.CrossNamespace = isTrue(c.Keys["allow-cross-namespace-resources"])
	c.compileSnippets()
	c.addDefaultHeaders()
	c.addCompression()
	for _, key := range slices.Sorted(maps.Keys(data)) {
		c.Results[key] = c.readKey(key, strings.TrimSpace(data[key]))
	}
	if c.Closed() {
		c.blocks = []dynamic.RequestRule{{Status: 403}}
	}
	return c
}

// Closed reports whether a restriction in the ConfigMap is lost.
func (c *Controller) Closed() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Results)), func(r Result) bool { return r.Closes })
}

func (c *Controller) compileSnippets() {
	c.variables = snippet.Variables{}
	for name := range new(Settings).pathVariables(Path{}) {
		c.variables[name] = true
	}
	c.variables.Declare(c.Keys["server-snippet"] + "\n" + c.Keys["location-snippet"])
	c.server = snippet.Compile(snippet.Server, c.variables, c.Keys["server-snippet"])
	c.location = snippet.Compile(snippet.Location, c.variables, c.Keys["location-snippet"])
}

// Protects reports whether the ConfigMap may refuse the requests for any host.
func (c *Controller) Protects() bool { return len(c.blocks) > 0 || c.server.Restricts }

func (c *Controller) addDefaultHeaders() {
	c.entryHeaders = map[string]string{}
	if c.Mode >= Additive && !isFalse(c.Keys["generate-request-id"]) {
		c.entryHeaders["X-Request-Id"] = "{requestID}"
	}
	if c.Mode >= Additive { // nginx follows it, so clients never see the internal path
		c.response = append(c.response, dynamic.ResponseRule{Headers: map[string]string{"X-Accel-Redirect": ""}})
	}
	if c.Mode != Full {
		return
	}
	maps.Copy(c.entryHeaders, map[string]string{
		"X-Real-Ip": "{clientIP}", "X-Scheme": "{scheme}", "X-Forwarded-Scheme": "{scheme}", "Proxy": "",
		"X-Original-Forwarded-For": "{proxy.forwardedFor}",
	})
	if isFalse(c.Keys["hsts"]) {
		return
	}
	age, err := strconv.Atoi(c.Keys["hsts-max-age"])
	if err != nil {
		age = 31536000
	}
	value := fmt.Sprint("max-age=", age)
	if !isFalse(c.Keys["hsts-include-subdomains"]) {
		value += "; includeSubDomains"
	}
	if isTrue(c.Keys["hsts-preload"]) {
		value += "; preload"
	}
	c.response = append(c.response, dynamic.ResponseRule{
		When:    dynamic.When(dynamic.Is("{scheme}", "https")),
		Headers: map[string]string{"Strict-Transport-Security": value},
	})
}

func (c *Controller) addCompression() {
	compress := &dynamic.Compress{Types: snippet.MediaTypes(strings.Fields(cmp.Or(c.Keys["gzip-types"], "*")))}
	compress.MinBytes, _ = strconv.Atoi(cmp.Or(c.Keys["gzip-min-length"], "256"))
	for _, pair := range [][2]string{{"enable-brotli", "br"}, {"use-gzip", "gzip"}} {
		if isTrue(c.Keys[pair[0]]) {
			compress.Encodings = append(compress.Encodings, pair[1])
			c.filters = []dynamic.Middleware{{Compress: compress}}
		}
	}
}

// addDefaults adds the keys that are defaults of annotations to an Ingress's values.
func (c *Controller) addDefaults(values map[string]string) {
	globalAuth := c.Keys["global-auth-url"] != "" && values["auth-url"] == "" && !isFalse(values["enable-global-auth"])
	if globalAuth { // an Ingress must not change the request to the global server
		delete(values, "auth-proxy-set-headers")
		for key := range strings.FieldsSeq(globalAuthKeys) {
			values[strings.TrimPrefix(key, "global-")] = strings.TrimSpace(c.Keys[key])
		}
	}
	for key := range strings.FieldsSeq(defaultKeys) {
		_, own := values[key]
		own = own || (key == "whitelist-source-range" && values["allowlist-source-range"] != "")
		if value := strings.TrimSpace(c.Keys[key]); value != "" && !own {
			values[key] = value
		}
	}
}

const acmePath = "/.well-known/acme-challenge"

// exempts reports whether a path starts with one of the prefixes in a key.
func (c *Controller) exempts(key, path string) bool {
	list, set := c.Keys[key]
	if !set {
		list = acmePath
	}
	return slices.ContainsFunc(Split(list), func(prefix string) bool { return strings.HasPrefix(path, prefix) })
}

// AllowsHTTP reports whether a path of an Ingress is never redirected to HTTPS.
func (c *Controller) AllowsHTTP(path string) bool {
	return c.exempts("no-tls-redirect-locations", path)
}

// RedirectStatus returns the status of redirects to HTTPS, and to or from www.
func (c *Controller) RedirectStatus() int {
	if n, _ := strconv.Atoi(c.Keys["http-redirect-code"]); n == 301 || n == 302 || n == 307 {
		return n
	}
	return 308
}

// headersIn adds the headers in a ConfigMap to a map of templates.
func (c *Controller) headersIn(name string, v snippet.Variables, headers map[string]string) (err error) {
	data := c.Objects.ConfigMapData(name)
	if data == nil && !c.Partial {
		return fmt.Errorf("there is no ConfigMap %s", name)
	}
	for _, header := range slices.Sorted(maps.Keys(data)) {
		err = cmp.Or(err, v.SetHeader(headers, header, data[header]))
	}
	return err
}
