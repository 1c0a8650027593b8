package ingressnginx

import "strings"

// Annotation describes one or more annotations. The manual's table is generated from these descriptions.
type Annotation struct {
	Names  string // separated by spaces
	Effect Effect // for a valid value
	Doc    string

	apply     handler // nil if another annotation's handler reads the value, or nothing does
	restricts bool    // an invalid value closes the Ingress
}

func (a Annotation) reason() string {
	if a.Effect == Translated {
		return ""
	}
	return strings.TrimSuffix(a.Doc, ".")
}

func option(names string, apply handler, doc string) Annotation {
	return Annotation{Names: names, Effect: Translated, Doc: doc, apply: apply}
}

func guard(names string, apply handler, doc string) Annotation {
	return Annotation{Names: names, Effect: Translated, Doc: doc, apply: apply, restricts: true}
}

func unneeded(names, doc string) Annotation {
	return Annotation{Names: names, Effect: Unneeded, Doc: doc}
}

func missing(names string, apply handler, doc string) Annotation {
	return Annotation{Names: names, Effect: Unsupported, Doc: doc, apply: apply}
}

// Annotations lists the annotations that weir knows.
var Annotations = []Annotation{
	option("ssl-redirect", flag(func(s *Settings, on bool) { s.Redirects = on }),
		"Paths that start with `/.well-known/acme-challenge` are not redirected, and need no login."),
	option("force-ssl-redirect", flag(func(s *Settings, on bool) { s.AlwaysRedirects = on }), ""),
	guard("permanent-redirect", redirect("permanent-redirect-code", 301), "A URL is not redirected to itself."),
	guard("temporal-redirect", redirect("temporal-redirect-code", 302), "A URL is not redirected to itself."),
	option("permanent-redirect-code temporal-redirect-code", nil, ""),
	option("from-to-www-redirect", flag(func(s *Settings, on bool) { s.WWWRedirect = on }), ""),
	option("app-root", appRoot, ""),
	guard("rewrite-target", rewriteTarget,
		"`%2F` stays encoded, unless the target has a query, a host or named variables, or the path has a snippet."),
	option("use-regex", flag(func(s *Settings, on bool) { s.Regex = s.Regex || on }), ""),
	option("server-alias", serverAlias, "Names and wildcards, but no regular expressions."),
	option("upstream-vhost", proxyHeader("Host"), ""),
	option("x-forwarded-prefix", proxyHeader("X-Forwarded-Prefix"), ""),
	option("custom-headers", customHeaders, ""),
	option("proxy-redirect-from", proxyRedirect, ""),
	option("proxy-redirect-to", nil, ""),
	option("proxy-cookie-domain", responseDirective("proxy_cookie_domain"), ""),
	option("proxy-cookie-path", responseDirective("proxy_cookie_path"), ""),
	option("enable-cors", cors, ""),
	option("cors-allow-origin cors-allow-methods cors-allow-headers cors-allow-credentials cors-expose-headers "+
		"cors-max-age", nil, ""),
	option("custom-http-errors", errorCodes, "Without a default backend, the body is the status text."),
	option("default-backend", nil, ""),

	guard("auth-url", authURL,
		"In the URL's host, the only request variables are `$host` and `$http_host`, which loses its port."),
	guard("auth-signin", requires("auth-url"), ""),
	option("auth-method auth-signin-redirect-param auth-request-redirect auth-response-headers "+
		"auth-proxy-set-headers", nil, ""),
	option("auth-always-set-cookie", nil, "The authentication server's cookies are passed on with every status."),
	guard("enable-global-auth", globalAuth, "`true` requires the provider's `configMap` or `globalAuthURL`."),
	guard("auth-type", authType, "Password hashes must be bcrypt, MD5 or SHA-1."),
	guard("auth-secret", requires("auth-type"), ""),
	option("auth-secret-type auth-realm", nil, ""),
	guard("auth-tls-secret", clientCert, "An invalid certificate fails the handshake. If a certificate is required, "+
		"HTTP requests that are not redirected get 400."),
	guard("auth-tls-verify-client", verifyClient,
		"With `optional_no_ca`, the pod gets only the certificate, not its names."),
	option("auth-tls-verify-depth auth-tls-error-page auth-tls-pass-certificate-to-upstream",
		nil, ""),
	guard("auth-tls-match-cn", requires("auth-tls-secret"), ""),
	guard("whitelist-source-range allowlist-source-range", allowList, ""),
	guard("denylist-source-range", denyList, "It also applies with `satisfy: any`."),
	option("satisfy", satisfy, ""),
	guard("limit-rps", rateLimit("1s"), "Excess requests get 429 instead of 503."),
	guard("limit-rpm", rateLimit("1m"), "Excess requests get 429 instead of 503."),
	guard("limit-connections", connectionLimit, "Excess requests get 429 instead of 503."),
	option("limit-burst-multiplier limit-whitelist limit-allowlist", nil, ""),
	option("proxy-body-size", bodySize, ""),
	option("proxy-request-buffering", requestBuffering, "gRPC calls are never buffered."),

	guard("ssl-passthrough", flag(func(s *Settings, on bool) { s.Passthrough = on }),
		"If the host has a login, source range, limit or redirect, weir terminates TLS to enforce it."),
	option("backend-protocol", backendProtocol, "All protocols except `AUTO_HTTP`, `FCGI` and `AJP`."),
	option("proxy-ssl-secret", proxySecret, ""),
	option("proxy-ssl-name", proxyName, ""),
	option("proxy-ssl-verify", proxyVerify, "Without `proxy-ssl-secret`, weir verifies with the system's CAs."),
	option("proxy-connect-timeout", connectTimeout, ""),
	option("proxy-read-timeout", readTimeout, ""),
	option("proxy-next-upstream", nextUpstream, "A read timeout is retried only if the list has a status."),
	option("proxy-next-upstream-tries", nextUpstreamTries, ""),
	option("proxy-next-upstream-timeout", nil, "It limits only the retries after a status."),
	option("load-balance", loadBalance, "`ewma` selects the strategy `leasttime`."),
	option("upstream-hash-by", hashBy, "A key may select another pod than in nginx."),
	option("affinity", affinity, "Cookies from ingress-nginx are replaced."),
	option("session-cookie-name session-cookie-path session-cookie-domain session-cookie-samesite "+
		"session-cookie-secure session-cookie-max-age", nil,
		"The default path is the literal start of the Ingress's path."),
	option("session-cookie-expires", nil, "It sets `Max-Age`."),
	option("canary", flag((*Settings).setCanary), "The main Ingress must be in the same namespace."),
	option("canary-weight canary-weight-total canary-by-header canary-by-header-value canary-by-header-pattern "+
		"canary-by-cookie affinity-canary-behavior", nil, ""),
	option("mirror-target", mirror,
		"The target must end with `$request_uri`, and ExternalName Services must be allowed."),
	option("mirror-request-body", nil, ""),
	option("enable-access-log", flag(func(s *Settings, on bool) { s.NoAccessLog = !on }), ""),

	guard("configuration-snippet", locationSnippet, "See [snippets](#snippets)."),
	guard("server-snippet", serverSnippet, "See [snippets](#snippets)."),
	guard("auth-snippet", authSnippet, "Request headers, and `if`, `set` and `return 2xx` to skip the login."),

	unneeded("client-body-buffer-size proxy-buffer-size proxy-buffering proxy-buffers-number proxy-busy-buffers-size "+
		"proxy-max-temp-file-size", "weir streams responses and sizes its own buffers."),
	unneeded("connection-proxy-header proxy-http-version proxy-send-timeout auth-keepalive auth-keepalive-requests "+
		"auth-keepalive-share-vars auth-keepalive-timeout", "weir manages its own connections."),
	unneeded("auth-cache-key auth-cache-duration", "weir queries the authentication server for every request."),
	unneeded("ssl-ciphers ssl-prefer-server-ciphers proxy-ssl-ciphers proxy-ssl-protocols proxy-ssl-server-name "+
		"proxy-ssl-verify-depth", "weir's own TLS settings apply."),
	unneeded("affinity-mode session-cookie-change-on-failure", "A session keeps its pod until the pod fails."),
	unneeded("service-upstream", "weir sends requests directly to pods."),
	unneeded("preserve-trailing-slash use-port-in-redirects", "Redirects to HTTPS keep the path, and use port 443."),
	unneeded("http2-push-preload session-cookie-conditional-samesite-none", "It affects only obsolete browsers."),
	unneeded("enable-opentelemetry opentelemetry-trust-incoming-span opentelemetry-operation-name enable-opentracing "+
		"opentracing-trust-incoming-span enable-rewrite-log modsecurity-transaction-id",
		"weir's own settings for tracing and logs apply."),
	unneeded("secure-backends secure-verify-ca-secret grpc-backend add-base-url base-url-scheme session-cookie-hash "+
		"rate-limit rate-limit-window rate-limit-connections", notInIngressNginx+"."),

	unneeded("lua-resty-waf lua-resty-waf-debug lua-resty-waf-ignore-rulesets lua-resty-waf-extra-rules "+
		"lua-resty-waf-allow-unknown-content-types lua-resty-waf-score-threshold lua-resty-waf-process-multipart-body "+
		"enable-influxdb influxdb-measurement influxdb-port influxdb-host influxdb-server-name upstream-max-fails "+
		"upstream-fail-timeout mirror-uri", "ingress-nginx has removed it."),

	missing("global-rate-limit global-rate-limit-window global-rate-limit-key global-rate-limit-ignored-cidrs", nil,
		"ingress-nginx 1.12 has removed it. Use `limit-rps`."),
	missing("relative-redirects", nil, "Redirects have absolute URLs."),
	missing("enable-modsecurity enable-owasp-core-rules modsecurity-snippet", modSecurity,
		"The Ingress responds with 403, unless ModSecurity is off or in the mode `DetectionOnly`."),
	missing("limit-rate limit-rate-after", nil, "weir does not limit bandwidth."),
	missing("fastcgi-index fastcgi-params-configmap", nil, "weir does not have FastCGI."),
	missing("upstream-hash-by-subset upstream-hash-by-subset-size", nil, "Each key selects one pod."),
	missing("mirror-host", nil, "A mirror gets the host of its own URL."),
	missing("disable-proxy-intercept-errors", nil, "Error pages also replace the responses of pods."),
	missing("stream-snippet", nil, "Use a TCPRoute, or the provider's `tcpServicesConfigMap`."),
}

const notInIngressNginx = "ingress-nginx 1.x ignores it too"

var byName = index(Annotations)

func index(all []Annotation) map[string]Annotation {
	m := make(map[string]Annotation)
	for _, a := range all {
		for name := range strings.FieldsSeq(a.Names) {
			m[name] = a
		}
	}
	return m
}
