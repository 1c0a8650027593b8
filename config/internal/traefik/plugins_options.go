package traefik

import (
	"cmp"
	"strconv"
	"strings"
)

// replacements has the plugins that are built in, by the name of their repository.
var replacements = map[string]*replacement{
	"crowdsec-bouncer-traefik-plugin": {
		kind: "crowdSec", convert: crowdSecOptions,
		ignored: "logLevel logFormat logFilePath metricsUpdateIntervalSeconds redisCache* captcha* crowdsecCapi*",
		renamed: map[string]string{
			"crowdsecLapiKey": "key", "crowdsecLapiKeyFile": "keyFile", "httpTimeoutSeconds": "timeout",
			"updateIntervalSeconds": "updateInterval", "defaultDecisionSeconds": "cacheDuration",
			"clientTrustedIPs": "allowedIPs", "forwardedHeadersTrustedIPs": "trustedIPs",
			"forwardedHeadersCustomName": "clientIPHeader", "remediationStatusCode": "rejectStatusCode",
			"remediationHeadersCustomName": "remediationHeader", "traceHeadersCustomName": "traceHeader",
		},
	},
	"geoblock": {
		kind: "geoBlock", convert: geoBlockOptions,
		ignored: "silentStartUp logLocalRequests logAllowedRequests logApiRequests logFilePath cacheSize " +
			"cacheTtlSeconds forceMonthlyUpdate ipDatabaseCachePath",
		renamed: map[string]string{
			"allowLocalRequests": "allowPrivate", "allowUnknownCountries": "allowUnknown",
			"allowedIPAddresses": "allowedIPs", "api": "lookup.url", "unknownCountryApiResponse": "lookup.unknownResponse",
			"ignoreAPITimeout": "lookup.allowOnTimeout", "ignoreAPIFailures": "lookup.allowOnFailure",
			"ipGeolocationHttpHeaderField": "sourceHeader",
			"redirectUrlIfDenied":          "redirectURL", "excludedPathPatterns": "excludedPaths",
		},
	},
	"traefik-real-ip": {
		kind: "realIP", renamed: map[string]string{"excludedNets": "trustedIPs"},
		convert: func(o *pluginOptions) {
			o.putText("header", "CF-Connecting-IP")
			o.putText("trustCloudflare", "true")
		},
	},
	"cloudflarewarp": {
		kind: "realIP", renamed: map[string]string{"trustIP": "trustedIPs"},
		convert: func(o *pluginOptions) {
			o.putText("header", "CF-Connecting-IP")
			o.putText("trustCloudflare", strconv.FormatBool(!o.flag("disableDefault")))
			o.putText("cloudflareScheme", "true")
		},
	},
	"plugin-blockpath": {kind: "blockPath", renamed: map[string]string{"regex": "regex"}},
	"traefik-plugin-rewrite-headers": {
		kind:    "rewriteHeaders",
		renamed: map[string]string{"rewrites": "response", "rewrites.request": "request", "rewrites.response": "response"},
	},
	"plugin-rewritebody": {kind: "rewriteBody", renamed: rewriteBodyKeys},
	"rewrite-body": {
		kind: "rewriteBody", renamed: rewriteBodyKeys, ignored: "logLevel",
		convert: func(o *pluginOptions) {
			o.put("methods", o.take("monitoring.methods"))
			o.put("contentTypes", o.take("monitoring.types"))
			o.putText("methods", "GET")
			o.putText("contentTypes", "text/html")
		},
	},
}

var rewriteBodyKeys = map[string]string{"rewrites": "rewrites", "lastModified": "keepLastModified"}

func crowdSecOptions(o *pluginOptions) {
	if !o.flag("enabled") {
		o.putText("mode", "disabled")
		o.warnings = append(o.warnings, "blocks nothing, because enabled is not true")
	}
	mode, failures := strings.ToLower(o.text("crowdsecMode", "live")), o.take("updateMaxFailure")
	switch mode {
	case "stream":
		o.put("maxFailures", failures)
	case "none":
		mode = "live"
		o.putText("cacheDuration", "0s")
	case "live", "appsec":
	default:
		o.unsupported = append(o.unsupported, "a crowdsecMode other than stream, live, none or appsec")
	}
	o.putText("mode", mode)
	scheme := crowdSecEndpoint(o, "crowdsecLapi", "", "http", "crowdsec:8080")
	crowdSecEndpoint(o, "crowdsecAppsec", "appSec.", scheme, "crowdsec:7422")
	for from, to := range map[string]string{
		"Key": "key", "KeyFile": "keyFile", "BodyLimit": "maxBodyBytes", "FailureBlock": "blockOnFailure",
		"UnreachableBlock": "blockUnreachable",
	} {
		o.put("appSec."+to, o.take("crowdsecAppsec"+from))
	}
	if !o.flag("crowdsecAppsecEnabled") && mode != "appsec" {
		o.out.Drop("appSec")
	}
	if o.take("captchaProvider") != nil {
		o.warnings = append(o.warnings, "weir shows no captcha, and treats a captcha decision as a ban")
	}
	if strings.EqualFold(o.text("streamStartupBlock", ""), "false") && mode == "stream" {
		o.warnings = append(o.warnings, "streamStartupBlock has no effect: requests always wait for the first poll")
	}
	if o.flag("crowdsecAppsecUnreadableBodyBlock") && o.out.Get("appSec") != nil {
		o.warnings = append(o.warnings, "crowdsecAppsecUnreadableBodyBlock has no effect: weir inspects bodies of "+
			"unknown length, and only the headers of gRPC streams")
	}
	if page := cmp.Or(o.take("banFilePath"), o.take("banHTMLFilePath")); page != nil && page.Provided {
		o.warnings = append(o.warnings, "the ban page has no effect, because a provider cannot name files")
	} else {
		o.put("banPageFile", page)
	}
}

// crowdSecEndpoint translates the address and the TLS options with a prefix, and returns the scheme.
func crowdSecEndpoint(o *pluginOptions, from, to, scheme, host string) string {
	scheme = o.text(from+"Scheme", scheme)
	o.putText(to+"url", scheme+"://"+o.text(from+"Host", host)+"/"+strings.TrimPrefix(o.text(from+"Path", ""), "/"))
	for option, key := range map[string]string{
		"InsecureVerify": "insecureSkipVerify", "CertificateAuthority": "ca", "CertificateBouncer": "cert",
		"CertificateBouncerKey": "key",
	} {
		value := cmp.Or(o.take(from+"TLS"+option+"File"), o.take(from+"TLS"+option))
		if scheme != "http" {
			o.put(to+"tls."+key, value)
		}
	}
	return scheme
}

func geoBlockOptions(o *pluginOptions) {
	if o.flag("blackListMode") {
		o.put("deniedCountries", o.take("countries"))
		o.putText("allowUnknown", "true")
	} else {
		o.put("allowedCountries", o.take("countries"))
	}
	if ms := o.text("apiTimeoutMs", "0"); ms != "0" {
		o.putText("lookup.timeout", ms+"ms")
	}
	if status := o.text("httpStatusCodeDeniedRequest", "0"); status != "0" {
		o.putText("rejectStatusCode", status)
	}
	if o.flag("addCountryHeader") {
		o.putText("countryHeader", "X-IPCountry")
	}
	o.flag("xForwardedForReverseProxy") // weir always checks the client behind the trusted proxies
}
