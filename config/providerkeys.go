package config

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

// providerKeys is the allow list for everything that providers define. It classifies the keys of each type that a provider can reach. A key that
// is not listed is forbidden, and fails TestProviderKeysAreClassified.
//
// Forbid a key if it starts a program, names a file or socket of this machine, or changes how weir treats the traffic of others.
var providerKeys = map[reflect.Type]keyClasses{
	reflect.TypeFor[HTTPRouter]():    {allowed: "entryPoints rule ruleSyntax priority middlewares service parentRefs tls"},
	reflect.TypeFor[HTTPRouterTLS](): {allowed: "options certResolver domains"},
	reflect.TypeFor[TCPRouter]():     {allowed: "entryPoints rule ruleSyntax priority middlewares service tls"},
	reflect.TypeFor[RouterTLS]():     {allowed: "passthrough options certResolver domains"},
	reflect.TypeFor[UDPRouter]():     {allowed: "entryPoints rule priority middlewares service"},
	reflect.TypeFor[TLSDomain]():     {allowed: "main sans"},

	reflect.TypeFor[HTTPMiddleware](): {allowed: `addPrefix basicAuth buffering chain circuitBreaker compress contentType digestAuth encodedCharacters
		errors forwardAuth grpcWeb headers inFlightReq ipAllowList ipDenyList jwt passTLSClientCert plugin rateLimit redirectRegex redirectScheme
		replacePath replacePathRegex requestID retry stripPrefix stripPrefixRegex timeout`},
	reflect.TypeFor[AddPrefix]():      {allowed: "prefix"},
	reflect.TypeFor[BasicAuth]():      {allowed: "users realm headerField removeHeader", forbidden: "usersFile"},
	reflect.TypeFor[Buffering]():      {allowed: "maxRequestBodyBytes memRequestBodyBytes maxResponseBodyBytes memResponseBodyBytes requestsOnly retryExpression"},
	reflect.TypeFor[Chain]():          {allowed: "middlewares"},
	reflect.TypeFor[CircuitBreaker](): {allowed: "expression checkPeriod fallbackDuration recoveryDuration responseCode"},
	reflect.TypeFor[Compress]():       {allowed: "excludedContentTypes includedContentTypes minResponseBodyBytes defaultEncoding encodings"},
	reflect.TypeFor[ContentType]():    {allowed: "autoDetect"},
	reflect.TypeFor[DigestAuth]():     {allowed: "users realm headerField removeHeader", forbidden: "usersFile"},
	reflect.TypeFor[ErrorPages]():     {allowed: "status statusRewrites service query errorRequestHeaders"},
	reflect.TypeFor[ForwardAuth](): {allowed: `address trustForwardHeader authRequestHeaders authResponseHeaders authResponseHeadersRegex
		addAuthCookiesToResponse forwardBody maxBodySize headerField maxResponseBodySize preserveLocationHeader preserveRequestMethod authSigninURL
		timeout tls`},
	reflect.TypeFor[ForwardAuthTLS](): {allowed: "insecureSkipVerify", pem: "ca cert key"},
	reflect.TypeFor[GRPCWeb]():        {allowed: "allowOrigins"},
	reflect.TypeFor[Headers](): {allowed: `customRequestHeaders customResponseHeaders addRequestHeaders addResponseHeaders accessControlAllowCredentials
		accessControlAllowHeaders accessControlAllowMethods accessControlAllowOriginList accessControlAllowOriginListRegex accessControlExposeHeaders
		accessControlMaxAge addVaryHeader allowedHosts hostsProxyHeaders sslProxyHeaders stsSeconds stsIncludeSubdomains stsPreload forceSTSHeader
		frameDeny customFrameOptionsValue contentTypeNosniff browserXssFilter customBrowserXSSValue contentSecurityPolicy
		contentSecurityPolicyReportOnly publicKey referrerPolicy permissionsPolicy isDevelopment`},
	reflect.TypeFor[HTTPIPAllowList](): {allowed: "sourceRange ipStrategy rejectStatusCode"},
	reflect.TypeFor[HTTPIPDenyList]():  {allowed: "sourceRange ipStrategy rejectStatusCode"},
	reflect.TypeFor[HTTPRateLimit]():   {allowed: "average burst period scope sourceCriterion"},
	reflect.TypeFor[InFlightReq]():     {allowed: "amount scope sourceCriterion"},
	reflect.TypeFor[IPStrategy]():      {allowed: "depth excludedIPs ipv6Subnet trustedProxies"},
	reflect.TypeFor[JWT](): {allowed: `keys jwksUrl jwksRefresh algorithms issuer audience leeway allowNoExpiry requiredClaims forwardHeaders header
		cookie query removeToken`},
	reflect.TypeFor[JWTKey]():            {allowed: "secret id", pem: "file", forbidden: "secretFile"},
	reflect.TypeFor[PassTLSClientCert](): {allowed: "pem info"},
	reflect.TypeFor[PathCharacters](): {allowed: `allowEncodedSlash allowEncodedBackSlash allowEncodedNullCharacter allowEncodedSemicolon
		allowEncodedPercent allowEncodedQuestionMark allowEncodedHash`},
	reflect.TypeFor[RedirectRegex]():        {allowed: "regex replacement permanent statusCode sameURL"},
	reflect.TypeFor[RedirectScheme]():       {allowed: "scheme port permanent statusCode"},
	reflect.TypeFor[ReplacePath]():          {allowed: "path"},
	reflect.TypeFor[ReplacePathRegex]():     {allowed: "regex replacement"},
	reflect.TypeFor[RequestID]():            {allowed: "headerName trustClient"},
	reflect.TypeFor[RequestTimeout]():       {allowed: "total"},
	reflect.TypeFor[Retry]():                {allowed: "attempts initialInterval timeout attemptTimeout maxRequestBodyBytes status disableRetryOnNetworkError retryNonIdempotentMethod"},
	reflect.TypeFor[SourceCriterion]():      {allowed: "ipStrategy requestHeaderName requestHost"},
	reflect.TypeFor[StripPrefix]():          {allowed: "prefixes forceSlash"},
	reflect.TypeFor[StripPrefixRegex]():     {allowed: "regex"},
	reflect.TypeFor[TLSClientCertInfo]():    {allowed: "notAfter notBefore sans serialNumber subject issuer"},
	reflect.TypeFor[TLSClientCertIssuer]():  {allowed: "commonName country domainComponent locality organization province serialNumber"},
	reflect.TypeFor[TLSClientCertSubject](): {allowed: "commonName country domainComponent locality organization organizationalUnit province serialNumber"},

	reflect.TypeFor[TCPMiddleware]():        {allowed: "ipAllowList inFlightConn rateLimit"},
	reflect.TypeFor[UDPMiddleware]():        {allowed: "ipAllowList rateLimit maxSessionsPerSource"},
	reflect.TypeFor[InFlightConn]():         {allowed: "amount scope"},
	reflect.TypeFor[IPAllowList]():          {allowed: "sourceRange"},
	reflect.TypeFor[MaxSessionsPerSource](): {allowed: "amount"},
	reflect.TypeFor[RateLimit]():            {allowed: "average burst period scope"},

	reflect.TypeFor[HTTPService]():         {allowed: "loadBalancer weighted highestRandomWeight failover mirroring reply", forbidden: "admin"},
	reflect.TypeFor[TCPService]():          {allowed: "loadBalancer weighted failover"},
	reflect.TypeFor[UDPService]():          {allowed: "loadBalancer weighted failover"},
	reflect.TypeFor[Failover]():            {allowed: "service fallback healthCheck"},
	reflect.TypeFor[FailoverErrors]():      {allowed: "status maxRequestBodyBytes"},
	reflect.TypeFor[HighestRandomWeight](): {allowed: "services healthCheck"},
	reflect.TypeFor[HTTPFailover]():        {allowed: "service fallback errors healthCheck"},
	reflect.TypeFor[HTTPWeighted]():        {allowed: "services sticky keepShares healthCheck"},
	reflect.TypeFor[Mirror]():              {allowed: "name percent"},
	reflect.TypeFor[Mirroring]():           {allowed: "service mirrors mirrorBody maxBodySize healthCheck"},
	reflect.TypeFor[Reply]():               {allowed: "status contentType body terminatingStatus"},
	reflect.TypeFor[Weighted]():            {allowed: "services healthCheck"},
	reflect.TypeFor[WeightedService]():     {allowed: "name weight"},

	reflect.TypeFor[HTTPLoadBalancer](): {
		allowed: `strategy hashKey servers scheme sticky healthCheck passiveHealthCheck passHostHeader responseForwarding onUnhealthy slowStart
			rebalance panicThreshold connect serversTransport`,
		forbidden: "discovery queue holdFor onDemand",
	},
	reflect.TypeFor[LoadBalancer](): {
		allowed:   "strategy hashKey servers healthCheck passiveHealthCheck onUnhealthy slowStart rebalance panicThreshold connect serversTransport",
		forbidden: "discovery keepPort queue holdFor onDemand",
	},
	reflect.TypeFor[UDPLoadBalancer](): {
		allowed:   "strategy hashKey servers healthCheck passiveHealthCheck slowStart panicThreshold retries serversTransport",
		forbidden: "affinity protocol queryTimeout responses keepPort discovery quicLB",
	},
	reflect.TypeFor[HTTPServer](): {allowed: "weight preservePath priority maxConnections checkPort", address: "url"},
	reflect.TypeFor[Server]():     {allowed: "weight priority maxConnections checkPort", address: "address"},
	reflect.TypeFor[Connect]():    {allowed: "timeout retries"},
	reflect.TypeFor[Cookie]():     {allowed: "name secure httpOnly sameSite maxAge path domain", forbidden: "keyFile"},
	reflect.TypeFor[HealthCheck](): {
		allowed: `type mode interval timeout fall rise jitter fastInterval unhealthyInterval port send expect scheme service path method status
			hostname headers followRedirects role maxLag sentinel user database name recordType`,
		forbidden: "passwordFile",
	},
	reflect.TypeFor[PassiveHealthCheck](): {allowed: "maxFailedAttempts failureWindow ejectionTime maxEjectionPercent ejectLast"},
	reflect.TypeFor[ResponseForwarding](): {allowed: "flushInterval"},
	reflect.TypeFor[Sentinel]():           {allowed: "master servers user tls", forbidden: "passwordFile"},
	reflect.TypeFor[Sticky]():             {allowed: "cookie"},

	reflect.TypeFor[HTTPServersTransport](): {
		allowed: `serverName insecureSkipVerify certificates peerCertURI peerCertSANs cipherSuites minVersion maxVersion maxIdleConnsPerHost
			maxRequestsPerConn disableHTTP2 forwardingTimeouts proxyProtocol`,
		pem: "rootCAs",
	},
	reflect.TypeFor[TCPServersTransport](): {allowed: "proxyProtocol tls"},
	reflect.TypeFor[UDPServersTransport](): {allowed: "proxyProtocol"},
	reflect.TypeFor[CertificateName]():     {allowed: "type value"},
	reflect.TypeFor[ForwardingTimeouts]():  {allowed: "dialTimeout responseHeaderTimeout idleConnTimeout readIdleTimeout pingTimeout"},
	reflect.TypeFor[SendProxyProtocol]():   {allowed: "version"},
	reflect.TypeFor[ServerTLS]():           {allowed: "serverName insecureSkipVerify certificates peerCertURI peerCertSANs", pem: "rootCAs"},

	reflect.TypeFor[Certificate]():   {allowed: "stores", pem: "certFile keyFile"},
	reflect.TypeFor[ClientAuth]():    {allowed: "clientAuthType", pem: "caFiles crlFiles"},
	reflect.TypeFor[GeneratedCert](): {allowed: "resolver domain"},
	reflect.TypeFor[KeyPair]():       {pem: "certFile keyFile"},
	reflect.TypeFor[TLSClaim]():      {allowed: "namespace hosts created certificates shared"},
	reflect.TypeFor[TLSOptions](): {allowed: `minVersion maxVersion cipherSuites curvePreferences clientAuth sniStrict alpnProtocols
		disableSessionTickets preferServerCipherSuites`},
	reflect.TypeFor[TLSStore](): {allowed: "defaultCertificate selfSigned defaultGeneratedCert"},

	// For Gateways with an address of their own.
	reflect.TypeFor[EntryPoint](): {
		allowed: "address",
		forbidden: `protocol asDefault proxyProtocol transport forwardedHeaders http maxConnections http2 http3 udp allowACMEByPass forwarding
			keepClientAddress directServerReturn conntrackEvents`,
	},
}

// keyClasses lists keys, separated by white space.
type keyClasses struct {
	allowed   string
	pem       string // allowed with PEM text, but not with the name of a file
	address   string // allowed with a network address, but not with a Unix socket
	forbidden string
}

type keyClass int

const (
	unclassifiedKey keyClass = iota
	allowedKey
	pemKey
	addressKey
	forbiddenKey
)

type typeAndKey struct {
	typ reflect.Type
	key string
}

var classOfKey = sync.OnceValue(func() map[typeAndKey]keyClass {
	classes := make(map[typeAndKey]keyClass)
	for t, c := range providerKeys {
		for class, keys := range map[keyClass]string{allowedKey: c.allowed, pemKey: c.pem, addressKey: c.address, forbiddenKey: c.forbidden} {
			for key := range strings.FieldsSeq(keys) {
				classes[typeAndKey{t, key}] = class
			}
		}
	}
	return classes
})

// admit reports whether a provider may set a key of the type t to its value, and reports a problem if not. The decoder calls it for every key
// of every provider, after all conversions of Traefik's forms.
func (d *decoder) admit(p path, t reflect.Type, e *entry) bool {
	const instead = "define the object in a file, and refer to it as NAME@file"
	switch classOfKey()[typeAndKey{t, e.key}] {
	case allowedKey:
		return true
	case pemKey:
		if !slices.ContainsFunc(namesIn(e.value), func(n *node) bool { return n.value != "" && !isPEM(n.value) }) || e.value.isOnePEM(t, e.key) {
			return true
		}
		d.report(p, e.pos, "a provider cannot name files of this machine", "use the PEM text, or "+instead)
	case addressKey:
		if scheme, _, _ := strings.Cut(strings.TrimSpace(e.value.value), ":/"); !strings.EqualFold(scheme, "unix") {
			return true
		}
		d.report(p, e.pos, "a provider cannot name sockets of this machine", instead)
	default:
		d.report(p, e.pos, "a provider cannot set this key", instead)
	}
	return false
}

// isOnePEM reports whether n is PEM text for a key that is not a list. Only lists are split at commas.
func (n *node) isOnePEM(t reflect.Type, key string) bool {
	return isPEM(n.value) && fieldByKey(keysOf(t), key).typ.Kind() == reflect.String
}
