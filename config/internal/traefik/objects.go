package traefik

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// objectRules has what Relax changes in single kinds of objects, by Schema.Type. A rule runs before the values of its
// object are relaxed.
var objectRules map[string]func(*relaxer, *tree.Node)

func init() { // the rules refer to objectRules indirectly
	objectRules = map[string]func(*relaxer, *tree.Node){
		"AccessLog":             (*relaxer).accessLog,
		"ACME":                  (*relaxer).acme,
		"BasicAuth":             (*relaxer).basicAuth,
		"Certificate":           (*relaxer).certificate,
		"Config":                (*relaxer).root,
		"Cookie":                (*relaxer).cookie,
		"DockerProvider":        (*relaxer).docker,
		"EntryPoint":            (*relaxer).entryPoint,
		"EntryPointRedirection": (*relaxer).redirection,
		"Headers":               (*relaxer).headers,
		"HealthCheck":           (*relaxer).healthCheck,
		"HTTPLoadBalancer":      (*relaxer).sticky,
		"HTTPMiddleware":        (*relaxer).middleware,
		"HTTPRouter":            (*relaxer).router,
		"HTTPServersTransport":  (*relaxer).cipherSuites,
		"HTTPWeighted":          (*relaxer).sticky,
		"IPStrategy":            (*relaxer).ipStrategy,
		"Log":                   (*relaxer).log,
		"ReplacePathRegex":      (*relaxer).replacePathRegex,
		"StripPrefix":           (*relaxer).stripPrefix,
		"TCPRouter":             (*relaxer).router,
		"TLSOptions":            (*relaxer).cipherSuites,
	}
}

// textOf returns the scalar value of a key, or "" if there is none. n may be nil.
func textOf(n *tree.Node, key string) string {
	if n == nil || n.Get(key) == nil || n.Get(key).Kind == tree.Null {
		return ""
	}
	return n.Get(key).Value
}

func isTrue(text string) bool {
	yes, _ := strconv.ParseBool(text)
	return yes
}

// hasOnly reports whether n is a mapping whose keys are all among the given ones.
func hasOnly(n *tree.Node, keys ...string) bool {
	return n != nil && n.Kind == tree.Mapping &&
		!slices.ContainsFunc(n.Entries(), func(e tree.Entry) bool { return !containsFold(keys, e.Key) })
}

func (r *relaxer) root(n *tree.Node) {
	r.tcpServersTransport(n)
	r.entryPointMiddlewares(n)
}

// tcpServersTransport removes its key tls if the absence only makes weir verify more.
func (r *relaxer) tcpServersTransport(n *tree.Node) {
	n.Each("tcpServersTransport.tls", func(transport *tree.Node, p tree.Path, e tree.Entry) {
		if _, isBool := e.Value.Bool(); !isBool && !hasOnly(e.Value, "insecureSkipVerify") {
			return
		}
		transport.Drop(e.Key)
		if transport.IsEmpty() {
			n.Drop("tcpServersTransport")
		}
		r.warn(e.Pos, "has no effect: set serversTransport on each TCP service", p.Text)
	})
}

func (r *relaxer) log(n *tree.Node) {
	if strings.EqualFold(textOf(n, "level"), "warning") {
		n.Get("level").Value = "warn"
	}
}

func (r *relaxer) docker(n *tree.Node) {
	n.FixCase("swarmMode", "swarmModeRefreshSeconds")
	if on, err := strconv.ParseBool(textOf(n, "swarmMode")); n.Get("swarmMode") == nil || (err == nil && !on) {
		n.Drop("swarmMode")
		n.Drop("swarmModeRefreshSeconds")
	}
}

// entryPoint removes the keys that do not apply to an entrypoint's network, and completes its address.
func (r *relaxer) entryPoint(n *tree.Node) {
	if textOf(n, "address") == "" && (n.Get("address") == nil || isBlank(n.Get("address"))) {
		n.Drop("address")
		n.PutText("address", "127.0.0.1:0", n.Pos)
		r.warn(n.Pos, "has no address, so it listens on a random port that only this host can reach")
	}
	address := n.Get("address")
	host, network, hasNetwork := strings.Cut(address.Value, "/")
	if port, ok := strings.CutPrefix(host, "localhost:"); ok {
		host = "127.0.0.1:" + port
	}
	address.Value, network = host, strings.ToLower(network)
	if hasNetwork {
		address.Value += "/" + network
	}
	if network != "udp" {
		r.drop(n, "udp", "has no effect, because the address does not end in /udp")
		return
	}
	const noEffect = "has no effect on a UDP entrypoint"
	for _, key := range []string{"asDefault", "proxyProtocol", "forwardedHeaders", "http", "http2", "http3"} {
		r.drop(n, key, noEffect)
	}
	for _, key := range []string{"respondingTimeouts", "keepAliveMaxRequests", "keepAliveMaxTime"} {
		if transport := n.Get("transport"); transport != nil && transport.Get(key) != nil {
			r.warn(transport.Get(key).Pos, noEffect, "transport", key)
			transport.Drop(key)
		}
	}
}

// redirection replaces an unknown scheme. Without the redirection, the entrypoint would serve plaintext requests.
func (r *relaxer) redirection(n *tree.Node) {
	if !containsFold([]string{"http", "https"}, textOf(n, "scheme")) {
		r.drop(n, "scheme", "is neither http nor https, so weir uses https")
	}
}

var statusRange = regexp.MustCompile(`^\s*(\d+\s*(-\s*\d+\s*)?)?$`)

// accessLog removes the filters and header modes that Traefik ignores.
func (r *relaxer) accessLog(n *tree.Node) {
	n.Each("filters.statusCodes", func(filters *tree.Node, at tree.Path, e tree.Entry) {
		if slices.ContainsFunc(e.Value.Elements(), func(n *tree.Node) bool { return !statusRange.MatchString(n.Value) }) {
			filters.Drop(e.Key)
			r.warn(e.Pos, "has no effect, because it is not a list of codes and ranges such as 400-499", at.Text)
		}
	})
	n.Each("fields.headers.names.*", func(_ *tree.Node, at tree.Path, e tree.Entry) {
		if e.Value.Value != "" && !containsFold([]string{"keep", "drop", "redact"}, e.Value.Value) {
			*e.Value = tree.Node{Kind: tree.Text, Pos: e.Value.Pos, Value: "drop"}
			r.warn(e.Pos, "is none of keep, drop and redact, so the header is not logged", at.Text)
		}
	})
}

// acme removes an external account binding whose variables are unset.
func (r *relaxer) acme(n *tree.Node) {
	if eab := n.Get("eab"); hasOnly(eab, "kid", "hmacEncoded") && textOf(eab, "kid")+textOf(eab, "hmacEncoded") == "" {
		n.Drop("eab")
	}
}

func (r *relaxer) router(n *tree.Node) {
	if strings.EqualFold(textOf(n, "ruleSyntax"), "default") {
		n.Drop("ruleSyntax")
	}
	r.impossibleHosts(n)
}

// middleware replaces a middleware that does nothing in Traefik, and that is invalid in weir, by an empty one.
func (r *relaxer) middleware(n *tree.Node) {
	if len(n.Entries()) != 1 {
		return
	}
	e := n.Entries()[0]
	average, err := strconv.Atoi(textOf(e.Value, "average"))
	switch {
	case e.Key == "rateLimit" && hasOnly(e.Value, "average", "burst", "period", "sourceCriterion", "redis", "scope") &&
		(e.Value.Get("average") == nil || (err == nil && average <= 0)):
		r.drop(n, e.Key, "limits nothing, because average is not above 0")
	case e.Key == "errors" && hasOnly(e.Value, "service", "query") && len(e.Value.Entries()) > 0:
		r.drop(n, e.Key, "replaces no response, because status is missing")
	default:
		return
	}
	n.Section("headers", e.Pos)
}

func (r *relaxer) stripPrefix(n *tree.Node) {
	if textOf(n, "forceSlash") == "true" {
		r.drop(n, "forceSlash", "has no effect: if no path remains, a later addPrefix adds no trailing slash")
	}
}

func (r *relaxer) basicAuth(n *tree.Node) {
	if strings.ContainsFunc(textOf(n, "realm"),
		func(c rune) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
		r.drop(n, "realm", "has characters other than printable ASCII, or quotes, so weir uses the default")
	}
}

func (r *relaxer) ipStrategy(n *tree.Node) {
	if depth, _ := strconv.Atoi(textOf(n, "depth")); depth > 0 {
		r.drop(n, "excludedIPs", "has no effect with depth")
	}
}

var groupReference = regexp.MustCompile(`\$\$|\$\{\w+\}|\$\w+`)

// replacePathRegex removes references to groups that do not exist. Traefik replaces them by nothing.
func (r *relaxer) replacePathRegex(n *tree.Node) {
	written := textOf(n, "replacement")
	expression, err := regexp.Compile(textOf(n, "regex"))
	if err != nil {
		return
	}
	changed := false
	valid := groupReference.ReplaceAllStringFunc(written, func(reference string) string {
		name := strings.Trim(reference, "${}")
		i, err := strconv.Atoi(name)
		switch {
		case name == "":
			return reference
		case (err == nil && i <= expression.NumSubexp()) || expression.SubexpIndex(name) >= 0:
			return "${" + name + "}" // the text after it may change
		}
		changed = true
		r.warn(n.Get("replacement").Pos,
			fmt.Sprintf("the expression has no group %q, so it is empty", tree.Abbreviate(name)), "replacement")
		return ""
	})
	if changed {
		n.Get("replacement").Value = valid
	}
}

// connectionHeaders are the headers that weir sets for each connection or message.
var connectionHeaders = []string{
	"connection", "content-length", "http2-settings", "keep-alive", "proxy-connection", "te", "transfer-encoding",
	"upgrade",
}

func (r *relaxer) headers(n *tree.Node) {
	n.FixCase("sslRedirect", "sslTemporaryRedirect", "sslHost", "sslForceHost")
	for _, key := range []string{"sslRedirect", "sslTemporaryRedirect", "sslHost", "sslForceHost"} {
		r.drop(n, key, "has no effect, as in Traefik v3: redirect with redirectScheme or redirectRegex")
	}
	for _, e := range n.Entries() {
		switch e.Key {
		case "customRequestHeaders", "customResponseHeaders":
			r.path = append(r.path, e.Key)
			r.headerEdits(e.Value, e.Key == "customRequestHeaders")
			r.path = r.path[:len(r.path)-1]
		case "contentSecurityPolicy", "contentSecurityPolicyReportOnly", "customBrowserXSSValue",
			"customFrameOptionsValue", "permissionsPolicy", "publicKey", "referrerPolicy":
			joinLines(e.Value)
		}
	}
}

// joinLines converts a header value to one line without surrounding space. Long policies are often YAML blocks.
func joinLines(n *tree.Node) {
	if n.Kind == tree.List {
		*n = tree.Node{Kind: tree.Text, Pos: n.Pos, Value: strings.Join(n.Scalars(), ",")}
	}
	if line := strings.Trim(lineBreaks.Replace(n.Value), " \t"); line != n.Value {
		n.Value = line
	}
}

var (
	lineBreaks = strings.NewReplacer("\n", " ", "\r", " ")
	headerName = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$") // RFC 9110 section 5.6.2
)

// headerEdits removes the headers that a middleware cannot set.
func (r *relaxer) headerEdits(n *tree.Node, request bool) {
	seen := make(map[string]string, len(n.Entries())) // names by their lowercase form
	for _, e := range n.Entries() {
		if e.Value.Kind == tree.Null && request { // the client's header must not get through
			e.Value.Kind, e.Value.Value = tree.Text, ""
		}
		joinLines(e.Value)
		switch name := strings.ToLower(e.Key); {
		case e.Value.Kind == tree.Mapping:
		case !request && !headerName.MatchString(name):
			r.drop(n, e.Key, "has no effect, because it is not a header name")
		case slices.Contains(connectionHeaders, name), name == "host" && (!request || e.Value.Value == ""):
			r.drop(n, e.Key, "has no effect, because weir manages this header")
		case seen[name] != "":
			r.drop(n, e.Key, "has no effect, because "+seen[name]+" is the same header")
		default:
			seen[name] = e.Key
		}
	}
}

// sticky removes the key sticky if it has no cookie.
func (r *relaxer) sticky(n *tree.Node) {
	sticky := n.Get("sticky")
	if sticky == nil {
		return
	}
	on, _ := sticky.Bool()
	if cookie := sticky.Get("cookie"); on || (hasOnly(sticky, "cookie") &&
		(cookie == nil || cookie.Kind == tree.Null || strings.EqualFold(cookie.Value, "false"))) {
		r.drop(n, "sticky", "has no effect without cookie")
	}
}

func (r *relaxer) cookie(n *tree.Node) {
	if strings.EqualFold(textOf(n, "sameSite"), "none") && !isTrue(textOf(n, "secure")) {
		r.drop(n, "sameSite", "has no effect without secure, because browsers would reject the cookie")
	}
	if !strings.HasPrefix(textOf(n, "path"), "/") {
		n.Drop("path") // browsers ignore such a path
	}
}

func (r *relaxer) healthCheck(n *tree.Node) {
	if strings.EqualFold(textOf(n, "mode"), "grpc") {
		for _, key := range []string{"path", "method", "status", "headers", "followRedirects"} {
			r.drop(n, key, "has no effect with mode: grpc")
		}
	}
	if strings.EqualFold(textOf(n, "scheme"), "h2c") {
		r.drop(n, "scheme", "has no effect: the check uses the servers' protocol")
	}
	if path := textOf(n, "path"); path != "" && path[0] != '/' && !strings.Contains(path, "://") &&
		n.Get("type") == nil {
		n.Get("path").Kind, n.Get("path").Value = tree.Text, "/"+path
	}
}

// certificate removes the names of other stores from a certificate that is also in the default store.
func (r *relaxer) certificate(n *tree.Node) {
	if stores := n.Get("stores").Elements(); len(stores) > 1 &&
		slices.ContainsFunc(stores, func(store *tree.Node) bool { return store.Value == "default" }) {
		r.drop(n, "stores", "has no effect, because only the store default is used")
	}
}

// otherCipherSuites maps the names of cipher suites that only Traefik accepts to their IANA names. An empty name means
// that it is not a cipher suite.
var otherCipherSuites = map[string]string{
	"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305":   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_FALLBACK_SCSV":                      "",
}

func (r *relaxer) cipherSuites(n *tree.Node) {
	var names []*tree.Node
	written, changed := n.Get("cipherSuites"), false
	for _, item := range written.Elements() {
		name, other := otherCipherSuites[item.Value]
		changed = changed || other
		switch {
		case !other:
			names = append(names, item)
		case name != "":
			names = append(names, &tree.Node{Kind: tree.Text, Pos: item.Pos, Value: name})
		}
	}
	if changed && len(names) > 0 {
		*written = tree.Node{Kind: tree.List, Pos: written.Pos, Items: names}
	}
}
