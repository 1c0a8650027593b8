package gateway

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/spelling"
)

// restrictingWords matches the names of annotations that restrict access, whichever controller they are for.
var restrictingWords = regexp.MustCompile(strings.Join([]string{
	`auth|oidc|jwt|saml|login|passw|api-?key`,
	`client-(ca|cert|crl)|verify-client|mtls|passthrough`,
	`(allow|deny|white|black|block)(ed)?[-_]?(list|source|range|ip|http-methods|user|group|domain|idp)`,
	`source-range|cidrs|security-groups|private-ip`,
	`policies|^policy$|plugin|middleware|skipper-(filter|predicate|routes)|^config$`,
	`waf|modsec|owasp|app-protect|rate-?limit|^limit-(r|conn)`,
	`(request|proxy)-set-header|request-headers|^headers(\.|$)|^methods$|^conditions\.`,
	`^(request-redirect|redirect-to)$`,
}, "|"))

// restrictingNames lists annotations that restrict access. Their misspellings are assumed to do so too.
var restrictingNames = []string{
	"auth-url", "auth-type", "auth-secret", "auth-tls-secret", "whitelist-source-range", "allowlist-source-range",
	"denylist-source-range", "allow-list", "deny-list", "limit-rps", "limit-connections", "permanent-redirect",
	"temporal-redirect", "ssl-passthrough", "configuration-snippet", "server-snippet", "router.middlewares",
	"router.entrypoints", "router.tls", "router.tls.options", "service.middlewares",
}

// harmlessNames matches annotations that only resemble a restriction, or only tune another annotation's restriction.
var harmlessNames = regexp.MustCompile(`^(auth-(method|realm|cache-.*|keepalive.*|always-set-cookie|` +
	`signin-redirect-param|request-redirect|secret-type)|` +
	`auth-tls-(error-page|verify-depth|pass-certificate-to-upstream)|` +
	`limit-(whitelist|allowlist|rate|rate-after)|modsecurity-transaction-id|stream-snippet|path-type)$`)

// inventedNames matches names that are common with the prefix of ingress-nginx, although it has always ignored them.
var inventedNames = regexp.MustCompile(`^(rate-?limit(-.*)?|proxy-set-headers?)$`)

// looksRestricting reports whether an annotation's name, without its prefix, suggests that it restricts access.
func looksRestricting(name string) bool {
	name = strings.ToLower(name)
	resembles := func(known string) bool { return spelling.Distance(name, known) <= max(2, len(known)/5) }
	return !harmlessNames.MatchString(name) &&
		(restrictingWords.MatchString(name) || slices.ContainsFunc(restrictingNames, resembles))
}

// restricts reports whether an annotation that weir does not translate may restrict access.
func restricts(annotation, value string) bool {
	domain, name := splitAnnotation(annotation)
	switch {
	case harmlessNames.MatchString(name) ||
		slices.Contains([]string{"", "none", "false", "off"}, strings.ToLower(value)):
		return false
	case strings.Contains(name, "snip") || (strings.HasPrefix(name, "config-") && !strings.Contains(domain, "nginx")):
		return !harmlessSnippet(domain, name, value)
	case name == "scheme": // the scheme of a cloud load balancer
		return value == "internal"
	}
	return looksRestricting(name)
}

// splitAnnotation returns an annotation's prefix and name in lowercase.
func splitAnnotation(annotation string) (domain, name string) {
	domain, name, found := strings.Cut(strings.ToLower(annotation), "/")
	if !found {
		return "", domain
	}
	return domain, name
}

// hostWide matches the restrictions that their controllers apply to all Ingresses of a host.
var hostWide = regexp.MustCompile(`auth-tls-secret|client-ca|passthrough|server-snip|frontend-config|config-frontend`)

// failClosed closes the Ingress because a restriction cannot be translated, and says so in the note.
func (s *settings) failClosed(n *Note) {
	if !s.closed {
		closing := middleware{Order: ingressnginx.OrderClosed, Value: denyAll(), Protects: true}
		s.Middlewares = append(s.Middlewares, closing)
	}
	s.closed = true
	requests := "all requests"
	if _, name := splitAnnotation(n.Annotation); hostWide.MatchString(name) {
		s.closesHosts, requests = true, "all requests for its hosts"
		s.closesShared = s.closesShared || n.Annotation != nginx+"server-snippet"
	}
	n.Text = strings.TrimPrefix(n.Text+"; it may restrict access, so "+requests+" are refused", "; ")
}

// protects reports whether the annotations may deny a request.
func (s *settings) protects() bool { return s.tlsOptions != "" || s.Protects() }

// denyAll returns a middleware that denies all requests.
func denyAll() dynamic.Middleware {
	return dynamic.Middleware{IPAllowList: &dynamic.IPList{SourceRange: []string{"0.0.0.0/32"}}}
}

// covering returns p, unless its regular expression is invalid in RE2. It then returns an error, and a match for all
// paths that p may have meant. Those requests must be denied, because a broader route may be unprotected.
func (p TypedValue) covering() (TypedValue, error) {
	if p.Type != regularExpression {
		return p, nil
	}
	_, err := regexp.Compile(p.Value)
	if err == nil {
		return p, nil
	}
	return TypedValue{regularExpression, "(?i)" + regexp.QuoteMeta(literalPrefix(p.Value))}, err
}

// literalPrefix returns a prefix of every string that the expression matches, though not always the longest.
func literalPrefix(expression string) string {
	expression = strings.TrimPrefix(strings.TrimPrefix(expression, "(?i)"), "^")
	depth := 0
	for _, c := range expression {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == '|' && depth <= 0: // the alternative may start differently
			return ""
		}
	}
	end := strings.IndexAny(expression, `\.+*?()[]{}^$`)
	if end < 0 {
		return expression
	}
	if end > 0 && strings.IndexByte("*?{", expression[end]) >= 0 { // the preceding character is optional
		_, size := utf8.DecodeLastRuneInString(expression[:end])
		end -= size
	}
	return expression[:end]
}

// controllers maps annotation prefixes to ingress controllers whose annotations weir does not translate.
var controllers = map[string]string{
	"haproxy.org": "HAProxy", "haproxy-ingress.github.io": "HAProxy Ingress",
	"ingress.kubernetes.io": "HAProxy Ingress", "nginx.org": "NGINX Ingress Controller",
	"nginx.com": "NGINX Ingress Controller", "konghq.com": "Kong", "projectcontour.io": "Contour",
	"getambassador.io": "Emissary", "k8s.apisix.apache.org": "APISIX",
	"alb.ingress.kubernetes.io":   "AWS Load Balancer Controller",
	"appgw.ingress.kubernetes.io": "Azure Application Gateway", "ingress.cilium.io": "Cilium",
}

// controllerDomain matches the annotation prefixes of other controllers, and misspelled prefixes.
var controllerDomain = regexp.MustCompile(`ingress|nginx|traefik|haproxy|kong|^zalando\.org$`)

// controllerOf names the ingress controller that an annotation is for, or returns "".
func controllerOf(annotation string) string {
	domain, name := splitAnnotation(annotation)
	switch {
	case controllers[domain] != "":
		return controllers[domain]
	case controllerDomain.MatchString(domain), domain == "" && strings.HasPrefix(name, "traefik."),
		slices.Contains(restrictingNames, name):
		return "an unknown controller"
	}
	return ""
}

// controllerAnnotations deletes the annotations that are not for an ingress controller. It returns the rest, or nil.
func controllerAnnotations(all map[string]string) map[string]string {
	maps.DeleteFunc(all, func(name, _ string) bool { return name != classAnnotation && controllerOf(name) == "" })
	if len(all) == 0 {
		return nil
	}
	return all
}

// readForeign reports another controller's annotation, and closes the Ingress if a restriction would be lost.
func (s *settings) readForeign(name, value string) Note {
	note := Note{Ingress: s.ingress, Annotation: name, Effect: Unsupported, Text: "it is for " + controllerOf(name)}
	if restricts(name, value) && !s.repeats(name, value) {
		s.failClosed(&note)
		s.foreignPaths = true
	} else if s.isForNginx() {
		note.Effect, note.Text = Unneeded, "ingress-nginx ignores it too"
	}
	return note
}

// isForNginx reports whether the Ingress has an annotation or the class of ingress-nginx.
func (s *settings) isForNginx() bool {
	all := s.ingress.Metadata.Annotations
	return or(s.ingress.Spec.ClassName, all[classAnnotation]) == "nginx" ||
		slices.ContainsFunc(slices.Collect(maps.Keys(all)),
			func(name string) bool { return strings.HasPrefix(name, nginx) })
}

// passwordLogin matches the annotations for basic, digest and forward authentication.
var passwordLogin = regexp.MustCompile(`^(basic-)?auth-(type|secret|url|signin|response-headers)$`)

// repeats reports whether a translated annotation has the same restriction, as in charts for several controllers.
func (s *settings) repeats(annotation, value string) bool {
	_, name := splitAnnotation(annotation)
	same := func(own string) bool { return s.Value(own) != "" && slices.Equal(split(s.Value(own)), split(value)) }
	switch {
	case passwordLogin.MatchString(name):
		return s.HasLogin()
	case strings.Contains(name, "deny") || strings.Contains(name, "black") || strings.Contains(name, "block"):
		return same("denylist-source-range")
	}
	return same("whitelist-source-range") || same("allowlist-source-range") ||
		(s.Results[name].Effect != "" && same(name))
}
