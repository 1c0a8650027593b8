package ingressnginx

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

const (
	defaultKeys = "ssl-redirect force-ssl-redirect proxy-body-size proxy-connect-timeout proxy-read-timeout " +
		"proxy-next-upstream proxy-next-upstream-tries proxy-next-upstream-timeout proxy-redirect-from " +
		"proxy-redirect-to proxy-cookie-domain proxy-cookie-path load-balance custom-http-errors " +
		"whitelist-source-range denylist-source-range enable-modsecurity modsecurity-snippet " +
		"proxy-request-buffering"
	globalAuthKeys = "global-auth-url global-auth-method global-auth-signin global-auth-signin-redirect-param " +
		"global-auth-response-headers global-auth-request-redirect global-auth-snippet global-auth-always-set-cookie"
)

// ConfigMapKeys lists the keys of the controller's ConfigMap that weir knows.
var ConfigMapKeys = []Annotation{
	option(defaultKeys, nil, "The default for the annotation of the same name, with the same limits."),
	option(globalAuthKeys, nil, "The login for Ingresses without `auth-url`."),
	option("hsts hsts-max-age hsts-include-subdomains hsts-preload generate-request-id add-headers hide-headers "+
		"global-allowed-response-headers", nil, ""),
	guard("proxy-set-headers block-cidrs block-user-agents block-referers", nil, ""),
	guard("server-snippet location-snippet", nil, "See [snippets](#snippets)."),
	option("use-gzip gzip-types gzip-min-length enable-brotli", nil, "The `gzip` keys also apply to Brotli."),
	option("http-redirect-code no-tls-redirect-locations no-auth-locations upstream-keepalive-timeout "+
		"allow-snippet-annotations allow-cross-namespace-resources", nil, ""),
	missing("use-forwarded-headers enable-real-ip proxy-real-ip-cidr forwarded-for-header", nil,
		"Set `forwardedHeaders.trustedIPs` at the entrypoints."),
	missing("use-proxy-protocol", nil, "Set `proxyProtocol.trustedIPs` at the entrypoints."),
	missing("ssl-protocols ssl-ciphers ssl-ecdh-curve ssl-reject-handshake", nil, "Set `tls.options.default`."),
	missing("log-format-upstream log-format-escape-json disable-access-log", nil, "Set `accessLog`."),
	missing("http-snippet", nil, "All requests get 403 if it has a directive that may restrict access."),
}

var (
	keysByName = index(ConfigMapKeys)
	// tuningKeys matches the keys for nginx's processes, buffers and connections.
	tuningKeys = regexp.MustCompile(`worker|buffer|hash-(max|bucket)|keep-?alive|` +
		`^(gzip|brotli|lua|http2|ssl-session)-|` +
		`^(server-tokens|use-http2|reuse-port|proxy-send-timeout|compute-full-forwarded-for|global-auth-cache-.*|` +
		`enable-underscores-in-headers|strict-validate-path-type|annotations-risk-level)$`)
)

func (c *Controller) readKey(key, value string) (r Result) {
	a, known := keysByName[key]
	switch {
	case !known && tuningKeys.MatchString(key), a.Effect != Translated && isFalse(value), value == "":
		return Result{Effect: Unneeded}
	case !known:
		return Result{Effect: Unsupported, Text: "weir ignores it"}
	case key == "http-snippet":
		return Result{Unsupported, "weir does not translate it", !snippet.Ignorable(value)}
	}
	r = Result{Effect: a.Effect, Text: a.reason()}
	if err := c.applyKey(key, value); err != nil && !errors.As(err, &r) {
		r = Result{Invalid, err.Error(), a.restricts && !snippet.IsHarmless(err)}
	}
	return r
}

func (c *Controller) applyKey(key, value string) (err error) {
	headers := map[string]string{}
	switch key {
	case "server-snippet":
		return snippetResult(c.server)
	case "location-snippet":
		return snippetResult(c.location)
	case "proxy-set-headers":
		return c.headersIn(value, c.variables, c.proxyHeaders)
	case "add-headers":
		err = c.headersIn(value, c.variables, headers)
		c.response = append(c.response, dynamic.ResponseRule{Headers: headers})
	case "hide-headers":
		for _, name := range Split(value) {
			err = cmp.Or(err, c.variables.SetHeader(headers, name, ""))
		}
		c.response = slices.Insert(c.response, 0, dynamic.ResponseRule{Headers: headers})
	case "block-cidrs":
		_, err = c.ipList(value)
		c.block(dynamic.Condition{Value: "{clientIP}", SourceRange: Split(value)})
	case "block-user-agents":
		return c.blockValues("{header.User-Agent}", value)
	case "block-referers":
		return c.blockValues("{header.Referer}", value)
	}
	return err
}

func (c *Controller) block(when ...dynamic.Condition) {
	c.blocks = append(c.blocks, dynamic.RequestRule{When: when, Status: 403})
}

// blockValues refuses the requests whose value is in a list of texts, and of expressions that start with ~ or ~*.
func (c *Controller) blockValues(value, list string) error {
	for _, entry := range Split(list) {
		expression, isRegex := strings.CutPrefix(strings.Trim(entry, `"'`), "~")
		rest, folded := strings.CutPrefix(expression, "*")
		if !isRegex {
			expression = "(?i)^" + regexp.QuoteMeta(expression) + "$"
		} else if folded {
			expression = "(?i)" + rest
		}
		p, err := snippet.ParsePattern(expression)
		if err != nil {
			return err
		}
		c.block(p.Conditions(value)...)
	}
	return nil
}
