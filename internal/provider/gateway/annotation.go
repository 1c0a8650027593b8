package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
)

// Note reports how an annotation of an Ingress was handled.
type Note struct {
	Ingress    *Ingress
	Annotation string // or another part of the Ingress, such as tls
	Effect     Effect
	Text       string // the reason, or how to fix it
}

// Effect is the outcome of translating an annotation.
type Effect string

// Effects of annotations.
const (
	Translated  Effect = "translated"
	Unneeded    Effect = "not needed"
	Unsupported Effect = "not supported"
	Invalid     Effect = "wrong"
)

func refusal(n Note) provider.Refusal {
	reason := strings.TrimSuffix(string(n.Effect)+": "+n.Text, ": ")
	return provider.Refusal{Path: n.Annotation, From: n.Ingress.String(), Reason: reason}
}

// settings are the result of an Ingress's annotations.
type settings struct {
	secrets         secretIndex
	options         *Options
	ingress         *Ingress
	middlewares     []middleware
	balancer        dynamic.LoadBalancer // settings for its services, without servers
	entrypointNames []string             // entrypoints; empty means the default ones
	aliases         []string
	regex           bool   // paths are regular expressions
	rewrite         string // replacement for the path, which may refer to capture groups; empty means none
	tls             bool   // it is served only over TLS
	tlsOptions      string // name of the TLS options; empty means the default ones
	priority        int    // zero means that the rule decides
	pathMatcher     string // for ImplementationSpecific paths; empty means PathPrefix
	ruleSyntax      string // v2, v3 or empty

	closed       bool // all requests are denied, because a restriction cannot be translated
	closesHosts  bool // requests for other Ingresses with the same hosts are denied too
	foreignPaths bool // the path matching of the intended controller is unknown

	redirects, alwaysRedirects bool // redirect HTTP to HTTPS: if the host has TLS, or always
	canary                     *canary
}

// middleware is a middleware of an Ingress. Those with a lower order run first.
type middleware struct {
	order int
	value dynamic.Middleware
	name  string // refers to an existing middleware instead of value
}

// value returns the value of an ingress-nginx annotation.
func (s *settings) value(name string) string { return s.ingress.Metadata.Annotations[nginx+name] }

func (s *settings) use(order int, m dynamic.Middleware) {
	s.middlewares = append(s.middlewares, middleware{order: order, value: m})
}

// Middlewares run in the same order as in ingress-nginx.
const (
	orderClosed = iota
	orderAccess
	orderRedirect
	orderLimit
	orderCORS
	orderAuth
	orderHeaders
)

// readAnnotations applies the annotations of an Ingress and returns a note for each.
func readAnnotations(t *translator, i *Ingress) (*settings, []Note) {
	s := &settings{secrets: t.secrets, options: &t.Options, ingress: i, redirects: true}
	var notes []Note
	var foreign []string
	for _, name := range slices.Sorted(maps.Keys(i.Metadata.Annotations)) {
		value := strings.TrimSpace(i.Metadata.Annotations[name])
		note := Note{Ingress: i, Annotation: name}
		var restricts bool
		switch {
		case strings.HasPrefix(name, nginx):
			note.Effect, note.Text, restricts = s.readNginx(name[len(nginx):], value)
		case strings.HasPrefix(name, traefik):
			note.Effect, note.Text, restricts = s.readTraefik(strings.ToLower(name[len(traefik):]), value)
		case controllerOf(name) != "":
			foreign = append(foreign, name)
			continue
		default:
			continue
		}
		if restricts {
			s.failClosed(&note)
		}
		notes = append(notes, note)
	}
	for _, name := range foreign {
		notes = append(notes, s.readForeign(name, strings.TrimSpace(i.Metadata.Annotations[name])))
	}
	return s, notes
}

// readNginx applies an ingress-nginx annotation. lost reports that it restricts access and cannot be translated.
func (s *settings) readNginx(name, value string) (effect Effect, text string, lost bool) {
	apply, known := nginxAnnotations[name]
	switch {
	case slices.Contains(unneeded, name):
		return Unneeded, "", false
	case known:
		if err := apply(s, value); err != nil {
			return Invalid, err.Error(), looksRestricting(name) && (value != "" || !strings.HasPrefix(name, "limit-"))
		}
		return Translated, "", false
	case name == "auth-tls-secret" && s.value("auth-tls-verify-client") == "off":
		return Unsupported, "", false
	case strings.HasSuffix(name, "-snippet") || strings.Contains(name, "modsecurity"):
		text = "configuration of nginx cannot be translated; see weir's middlewares"
	}
	return Unsupported, text, restricts(nginx+name, value)
}

// define defines the middlewares of an Ingress and returns their names in order.
func (i *ingress) define() (names []string) {
	slices.SortStableFunc(i.middlewares, func(a, b middleware) int { return cmp.Compare(a.order, b.order) })
	for n, m := range i.middlewares {
		if m.name == "" {
			m.name = i.add(fmt.Sprintf("http.middlewares.%s/%d", i.name, n), i.String(), m.value)
		}
		names = append(names, m.name)
	}
	return names
}

// part accepts an annotation that the handler of another annotation reads.
func part(*settings, string) error { return nil }

// partOf accepts an authentication option only with its main annotation, without which there would be no login.
func partOf(main string) func(*settings, string) error {
	return func(s *settings, value string) error {
		if value != "" && s.value(main) == "" {
			return fmt.Errorf("it needs the annotation %s", main)
		}
		return nil
	}
}

func flag(set func(s *settings, on bool)) func(*settings, string) error {
	return func(s *settings, value string) error {
		on, err := strconv.ParseBool(value)
		if err != nil {
			return errors.New("it is neither true nor false")
		}
		set(s, on)
		return nil
	}
}

func number(set func(s *settings, n int)) func(*settings, string) error {
	return func(s *settings, value string) error {
		n, err := strconv.Atoi(value)
		if err != nil || n < 0 {
			return errors.New("it is not a number")
		}
		if n > 0 {
			set(s, n)
		}
		return nil
	}
}

func split(value string) (all []string) {
	for _, part := range strings.Split(value, ",") {
		if part = strings.TrimSpace(part); part != "" {
			all = append(all, part)
		}
	}
	return all
}

// transport returns the transport of the Ingress's services, and creates it if necessary.
func (s *settings) transport() *dynamic.Transport {
	if s.balancer.Transport == nil {
		s.balancer.Transport = new(dynamic.Transport)
	}
	return s.balancer.Transport
}

// redirect redirects all requests whose URL matches expression.
func (s *settings) redirect(expression, to, status string) {
	r := &dynamic.RedirectRegex{Regex: expression, Replacement: to, StatusCode: status}
	s.use(orderRedirect, dynamic.Middleware{RedirectRegex: r})
}

// variables matches nginx variables.
var variables = regexp.MustCompile(`\$\w*`)

// redirectTo redirects all requests to a URL, which may contain variables for parts of the requested URL.
func (s *settings) redirectTo(to, status string) error {
	parts := map[string]string{"$scheme": "${1}", "$host": "${2}", "$request_uri": "${3}"}
	for _, name := range variables.FindAllString(to, -1) {
		if parts[name] == "" {
			return fmt.Errorf("%s cannot be translated, only $scheme, $host and $request_uri", name)
		}
	}
	replacement := variables.ReplaceAllStringFunc(to, func(name string) string { return parts[name] })
	s.redirect(`^([a-z]+)://(\[[^\]]*\]|[^/:?]*)(?::[0-9]*)?(.*)$`, replacement, status)
	return nil
}

// unneeded lists the ingress-nginx annotations for things that weir does automatically or does not need.
var unneeded = []string{
	"affinity-mode", "client-body-buffer-size", "connection-proxy-header", "enable-access-log", "enable-opentelemetry",
	"enable-opentracing", "enable-rewrite-log", "proxy-buffer-size", "proxy-buffering", "proxy-buffers-number",
	"proxy-busy-buffers-size", "proxy-http-version", "proxy-max-temp-file-size", "proxy-next-upstream",
	"proxy-next-upstream-timeout", "proxy-next-upstream-tries", "proxy-redirect-from", "proxy-redirect-to",
	"proxy-request-buffering", "proxy-send-timeout", "proxy-ssl-protocols", "proxy-ssl-server-name", "service-upstream",
	"session-cookie-change-on-failure", "session-cookie-expires", "ssl-ciphers", "ssl-prefer-server-ciphers",
}

// nginxAnnotations has a handler for each ingress-nginx annotation that weir translates.
var nginxAnnotations = map[string]func(s *settings, value string) error{
	"ssl-redirect":       flag(func(s *settings, on bool) { s.redirects = on }),
	"force-ssl-redirect": flag(func(s *settings, on bool) { s.alwaysRedirects = on }),
	"use-regex":          flag(func(s *settings, on bool) { s.regex = s.regex || on }),
	"server-alias":       serverAlias,
	"rewrite-target":     rewriteTarget,
	"app-root": func(s *settings, value string) error {
		s.redirect(`^([a-z]+://[^/?]+)/?(\?.*)?$`, "${1}"+literal(value), "302")
		return nil
	},
	"permanent-redirect": func(s *settings, value string) error {
		return s.redirectTo(value, cmp.Or(s.value("permanent-redirect-code"), "301"))
	},
	"permanent-redirect-code": part,
	"temporal-redirect":       func(s *settings, value string) error { return s.redirectTo(value, "302") },
	"proxy-body-size":         bodySize,
	"proxy-connect-timeout": number(func(s *settings, n int) {
		s.transport().ForwardingTimeouts.DialTimeout = fmt.Sprintf("%ds", n)
	}),
	"proxy-read-timeout": number(func(s *settings, n int) {
		s.transport().ForwardingTimeouts.ResponseHeaderTimeout = fmt.Sprintf("%ds", n)
	}),
	"backend-protocol":    backendProtocol,
	"proxy-ssl-verify":    part,
	"proxy-ssl-name":      func(s *settings, value string) error { s.transport().ServerName = &value; return nil },
	"affinity":            affinity,
	"session-cookie-name": part, "session-cookie-path": part, "session-cookie-domain": part,
	"session-cookie-samesite": part, "session-cookie-secure": part, "session-cookie-max-age": part,
	"load-balance":           loadBalance,
	"upstream-hash-by":       hashBy,
	"whitelist-source-range": allowList,
	"allowlist-source-range": allowList,
	"denylist-source-range":  denyList,
	"enable-cors":            cors,
	"cors-allow-origin":      part, "cors-allow-methods": part, "cors-allow-headers": part,
	"cors-allow-credentials": part, "cors-expose-headers": part, "cors-max-age": part,
	"auth-url":    authURL,
	"auth-signin": partOf("auth-url"), "auth-response-headers": part,
	"auth-type":   authType,
	"auth-secret": partOf("auth-type"), "auth-realm": part,
	"limit-rps":              number(func(s *settings, n int) { s.limit(n, "1s") }),
	"limit-rpm":              number(func(s *settings, n int) { s.limit(n, "1m") }),
	"limit-burst-multiplier": part,
	"limit-connections": number(func(s *settings, n int) {
		s.use(orderLimit, dynamic.Middleware{InFlightReq: &dynamic.InFlightReq{Amount: n, SourceCriterion: byClient}})
	}),
	"upstream-vhost":     requestHeader("Host"),
	"x-forwarded-prefix": requestHeader("X-Forwarded-Prefix"),
	"canary":             flag(func(s *settings, on bool) { s.setCanary(on) }),
	"canary-weight":      part, "canary-weight-total": part, "canary-by-header": part, "canary-by-header-value": part,
	"canary-by-header-pattern": part, "canary-by-cookie": part,
}

func serverAlias(s *settings, value string) (err error) {
	for _, alias := range split(value) {
		if p, invalid := rule.ParseHost(alias); invalid != nil || p.Kind != rule.Exact && p.Kind != rule.Wildcard {
			err = fmt.Errorf("%q is not served: write a host name, or a wildcard such as *.example.com", alias)
		} else {
			s.aliases = append(s.aliases, p.Name)
		}
	}
	return err
}

// references matches references to capture groups, such as $2.
var references = regexp.MustCompile(`\$([0-9])`)

// rewriteTarget sets the replacement path. As in ingress-nginx, it has no effect on a path that equals the target.
func rewriteTarget(s *settings, value string) error {
	rewritten := func(p IngressPath) bool { return cmp.Or(p.Path, "/") != value }
	for _, r := range s.ingress.Spec.Rules {
		s.regex = s.regex || value != "" && slices.ContainsFunc(r.HTTP.Paths, rewritten)
	}
	if strings.HasPrefix(value, "http://") || strings.HasPrefix(value, "https://") { // nginx redirects
		s.redirect("^.*$", literal(value), "302")
		return nil
	}
	s.rewrite = references.ReplaceAllString(value, "$${${1}}")
	return nil
}

// rewriter returns a function that defines a path's rewrite middleware, if any, and returns its name. It runs last.
func (i *ingress) rewriter() func(path string) []string {
	defined := make(map[string][]string)
	return func(path string) []string {
		if i.rewrite != "" && i.rewrite != cmp.Or(path, "/") && defined[path] == nil {
			r := &dynamic.ReplacePathRegex{Regex: "(?i)^" + cmp.Or(path, "/") + ".*$", Replacement: i.rewrite}
			at := fmt.Sprintf("http.middlewares.%s/%d", i.name, len(i.middlewares)+len(defined))
			defined[path] = []string{i.add(at, i.String(), dynamic.Middleware{ReplacePathRegex: r})}
		}
		return defined[path]
	}
}

// bodySize limits request bodies. Sizes use nginx's notation, such as 8m; 0 means no limit.
func bodySize(s *settings, value string) error {
	factor := map[byte]int{'k': 1 << 10, 'm': 1 << 20, 'g': 1 << 30}[strings.ToLower(value + " ")[max(0, len(value)-1)]]
	n, err := strconv.Atoi(strings.TrimRight(value, "kKmMgG"))
	if err != nil || n < 0 || n > 1<<30 {
		return errors.New("it is not a size such as 8m")
	}
	if n > 0 {
		limit := &dynamic.Buffering{MaxRequestBodyBytes: n * max(1, factor), RequestsOnly: true}
		s.use(orderLimit, dynamic.Middleware{Buffering: limit})
	}
	return nil
}

func backendProtocol(s *settings, value string) error {
	switch strings.ToUpper(value) {
	case "HTTP", "AUTO_HTTP":
		s.balancer.Scheme = "http"
	case "GRPC":
		s.balancer.Scheme = "h2c"
	case "HTTPS", "GRPCS":
		s.balancer.Scheme = "https"
		if s.value("proxy-ssl-verify") != "on" { // as in ingress-nginx
			s.transport().InsecureSkipVerify = true
		}
	default:
		return fmt.Errorf("weir does not have the protocol %s", value)
	}
	return nil
}

func affinity(s *settings, value string) error {
	if value != "cookie" {
		return errors.New("weir has the affinity cookie only")
	}
	lower := func(name string) string { return strings.ToLower(s.value("session-cookie-" + name)) }
	s.balancer.Sticky = &dynamic.Sticky{Cookie: dynamic.Cookie{
		Name: cmp.Or(s.value("session-cookie-name"), "INGRESSCOOKIE"), Path: s.value("session-cookie-path"),
		Domain: lower("domain"), SameSite: lower("samesite"), Secure: lower("secure"), MaxAge: lower("max-age"),
		HTTPOnly: true,
	}}
	return nil
}

func loadBalance(s *settings, value string) error {
	strategy := map[string]string{"round_robin": "wrr", "ewma": "leasttime"}[value]
	if strategy == "" {
		return errors.New("it is neither round_robin nor ewma")
	}
	s.balancer.Strategy = strategy
	return nil
}

func hashBy(s *settings, value string) error {
	if value != "$remote_addr" && value != "$binary_remote_addr" {
		return errors.New("weir hashes client addresses only: $remote_addr")
	}
	s.balancer.Strategy, s.balancer.HashKey = "maglev", "sourceIP"
	return nil
}

// byClient finds the client behind the entrypoint's trusted proxies.
var byClient = dynamic.SourceCriterion{IPStrategy: dynamic.IPStrategy{TrustedProxies: true}}

func allowList(s *settings, value string) error {
	list, err := parseIPList(value)
	if err == nil {
		s.use(orderAccess, dynamic.Middleware{IPAllowList: list})
	}
	return err
}

func denyList(s *settings, value string) error {
	list, err := parseIPList(value)
	if err == nil {
		s.use(orderAccess, dynamic.Middleware{IPDenyList: list})
	}
	return err
}

func parseIPList(value string) (*dynamic.IPList, error) {
	ranges := split(value)
	if len(ranges) == 0 {
		return nil, errors.New("it has no address")
	}
	for _, r := range ranges {
		if _, err := rule.ParsePrefix(r); err != nil {
			return nil, fmt.Errorf("%w, such as 192.0.2.0/24", err)
		}
	}
	return &dynamic.IPList{SourceRange: ranges, IPStrategy: byClient.IPStrategy}, nil
}
func cors(s *settings, value string) error {
	if value != "true" {
		return nil
	}
	const headers = "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since," +
		"Cache-Control,Content-Type,Range,Authorization"
	c := &CORS{
		AllowOrigins:     split(cmp.Or(s.value("cors-allow-origin"), "*")),
		AllowMethods:     split(cmp.Or(s.value("cors-allow-methods"), "GET, PUT, POST, DELETE, PATCH, OPTIONS")),
		AllowHeaders:     split(cmp.Or(s.value("cors-allow-headers"), headers)),
		ExposeHeaders:    split(s.value("cors-expose-headers")),
		AllowCredentials: s.value("cors-allow-credentials") != "false", MaxAge: 1728000,
	}
	// ingress-nginx responds with *, so browsers send no cookies; weir would echo the origin
	if slices.Contains(c.AllowOrigins, "*") {
		c.AllowOrigins, c.AllowCredentials = []string{"*"}, false
	}
	if age, err := strconv.Atoi(s.value("cors-max-age")); err == nil {
		c.MaxAge = age
	}
	s.use(orderCORS, c.value())
	return nil
}

func authURL(s *settings, value string) error {
	if strings.Contains(value, "$") || strings.Contains(s.value("auth-signin"), "$") {
		return errors.New("variables of nginx in URLs cannot be translated")
	}
	s.use(orderAuth, dynamic.Middleware{ForwardAuth: &dynamic.ForwardAuth{
		Address: value, AuthResponseHeaders: split(s.value("auth-response-headers")),
		AuthSigninURL: s.value("auth-signin"),
	}})
	if u, err := url.Parse(value); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("it is not a URL such as https://login.example.com/verify")
	}
	return nil
}

// authType requires a user name and password from a Secret.
func authType(s *settings, value string) error {
	auth := &dynamic.Auth{Realm: s.value("auth-realm")}
	m, known := map[string]dynamic.Middleware{"basic": {BasicAuth: auth}, "digest": {DigestAuth: auth}}[value]
	if !known {
		return errors.New("it is neither basic nor digest")
	}
	at := s.value("auth-secret")
	if !strings.Contains(at, "/") {
		at = s.ingress.Metadata.Namespace + "/" + at
	}
	namespace, _, _ := strings.Cut(at, "/")
	if secret := s.secrets.opaque(at); secret != nil && namespace == s.ingress.Metadata.Namespace {
		for line := range strings.Lines(string(secret.Data.Auth)) {
			if line = strings.TrimSpace(line); line != "" {
				auth.Users = append(auth.Users, line)
			}
		}
	}
	if len(auth.Users) == 0 && s.secrets.opaques != nil {
		return fmt.Errorf("there is no Secret %s with users under the key auth", at)
	}
	s.use(orderAuth, m)
	return nil
}

func (s *settings) limit(n int, period string) {
	factor, err := strconv.Atoi(s.value("limit-burst-multiplier"))
	if err != nil || factor < 1 {
		factor = 5
	}
	limit := &dynamic.RateLimit{Average: n, Burst: n * factor, Period: period, SourceCriterion: byClient}
	s.use(orderLimit, dynamic.Middleware{RateLimit: limit})
}
func requestHeader(name string) func(*settings, string) error {
	return func(s *settings, value string) error {
		s.use(orderHeaders, setRequestHeader(name, value))
		return nil
	}
}

func (s *settings) setCanary(on bool) {
	if !on {
		return
	}
	s.canary = &canary{
		total: 100, header: s.value("canary-by-header"), value: s.value("canary-by-header-value"),
		regex: s.value("canary-by-header-pattern"), cookie: s.value("canary-by-cookie"),
	}
	s.canary.weight, _ = strconv.Atoi(s.value("canary-weight"))
	if total, err := strconv.Atoi(s.value("canary-weight-total")); err == nil && total > 0 {
		s.canary.total = total
	}
}
