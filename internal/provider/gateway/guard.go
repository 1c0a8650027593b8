package gateway

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/spelling"
)

// restrictingWords matches the names of annotations that restrict access, whichever controller they are for.
var restrictingWords = regexp.MustCompile(strings.Join([]string{
	`auth|oidc|jwt|saml|login|passw|api-?key`,
	`client-(ca|cert|crl)|verify-client|mtls|passthrough`,
	`(allow|deny|white|black|block)(ed)?[-_]?(list|source|range|ip|http-methods|user|group|domain|idp)|source-range|cidrs|security-groups|private-ip`,
	`policies|^policy$|plugin|middleware|skipper-(filter|predicate|routes)|^config$`,
	`waf|modsec|owasp|app-protect|rate-?limit|^limit-(r|conn)`,
	`(request|proxy)-set-header|request-headers|^headers(\.|$)|^methods$|^conditions\.|^(request-redirect|redirect-to)$`,
}, "|"))

// restrictingNames lists annotations that restrict access. Their misspellings are assumed to do so too.
var restrictingNames = []string{
	"auth-url", "auth-type", "auth-secret", "auth-tls-secret", "whitelist-source-range", "allowlist-source-range", "denylist-source-range", "allow-list",
	"deny-list", "limit-rps", "limit-connections", "permanent-redirect", "temporal-redirect", "ssl-passthrough", "configuration-snippet", "server-snippet",
	"router.middlewares", "router.entrypoints", "router.tls", "router.tls.options", "service.middlewares",
}

// harmlessNames matches annotations that only resemble a restriction, or only tune another annotation's restriction.
var harmlessNames = regexp.MustCompile(`^(auth-(method|realm|cache-.*|keepalive.*|always-set-cookie|signin-redirect-param|request-redirect|secret-type)|` +
	`auth-tls-(error-page|verify-depth|pass-certificate-to-upstream)|limit-(whitelist|allowlist|rate|rate-after)|modsecurity-transaction-id|stream-snippet|path-type)$`)

// looksRestricting reports whether an annotation's name, without its prefix, suggests that it restricts access.
func looksRestricting(name string) bool {
	name = strings.ToLower(name)
	return !harmlessNames.MatchString(name) &&
		(restrictingWords.MatchString(name) || slices.ContainsFunc(restrictingNames, func(known string) bool { return spelling.Distance(name, known) <= max(2, len(known)/5) }))
}

// restricts reports whether an annotation that weir does not translate may restrict access.
func restricts(annotation, value string) bool {
	domain, name := splitAnnotation(annotation)
	switch {
	case harmlessNames.MatchString(name) || slices.Contains([]string{"", "none", "false", "off"}, strings.ToLower(value)):
		return false
	case strings.Contains(name, "snip") || strings.HasPrefix(name, "config-") && !strings.Contains(domain, "nginx"):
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
		s.use(orderClosed, denyAll())
	}
	s.closed = true
	requests := "all requests"
	if _, name := splitAnnotation(n.Annotation); hostWide.MatchString(name) {
		s.closesHosts, requests = true, "all requests for its hosts"
	}
	n.Text = strings.TrimPrefix(n.Text+"; it may restrict access, so "+requests+" are refused", "; ")
}

// protects reports whether the annotations may deny a request.
func (s *settings) protects() bool {
	return s.tlsOptions != "" || slices.ContainsFunc(s.middlewares, func(m middleware) bool {
		v := &m.value
		return m.name != "" || m.authenticates() || v.IPAllowList != nil || v.IPDenyList != nil ||
			v.RateLimit != nil || v.InFlightReq != nil || v.RedirectRegex != nil
	})
}

func (m middleware) authenticates() bool {
	return m.value.BasicAuth != nil || m.value.DigestAuth != nil || m.value.ForwardAuth != nil
}

// named returns the middlewares that the annotations refer to.
func (s *settings) named() (names []string) {
	for _, m := range s.middlewares {
		if m.name != "" {
			names = append(names, m.name)
		}
	}
	return names
}

// denyAll returns a middleware that denies all requests.
func denyAll() dynamic.Middleware {
	return dynamic.Middleware{IPAllowList: &dynamic.IPList{SourceRange: []string{"0.0.0.0/32"}}}
}

// covering returns p, unless its regular expression is invalid in RE2. It then returns an error, and a match for all paths that p may have meant. Those requests must be denied, because a broader route may be unprotected.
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
