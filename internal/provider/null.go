package provider

import (
	"slices"
	"strings"
)

// A null usually means that its key is absent. It can also be the remains of an unset variable, or of a list that is
// commented out. Where that could lift a restriction, the null becomes an empty value, which package config rejects.

// traefikMiddlewares are the kinds of middlewares that Traefik also has. Every other kind is strict.
var traefikMiddlewares = strings.Fields(`addPrefix basicAuth buffering chain circuitBreaker compress contentType
	digestAuth encodedCharacters errors forwardAuth grpcWeb headers inFlightConn inFlightReq ipAllowList ipWhiteList
	passTLSClientCert plugin rateLimit redirectRegex redirectScheme replacePath replacePathRegex retry stripPrefix
	stripPrefixRegex`)

// strictKeys are the restricting keys within traefikMiddlewares that belong to weir or to a built-in plugin.
var strictKeys = strings.Fields(`trustedProxies setRequestHeaders enabled crowdsecAppsecEnabled blackListMode`)

var optionalRestrictions = strings.Fields(`middlewares parentRefs options clientAuth clientAuthType sniStrict
	ipStrategy depth excludedIPs allowedHosts authResponseHeaders authResponseHeadersRegex`)

// NullIsEmpty reports whether a null in a middleware stands for an empty value. path has the keys that lead to the
// null, starting with the kind of the middleware.
func NullIsEmpty(path []string) bool {
	if known(traefikMiddlewares, path[0]) == "" {
		return true
	}
	if len(path) > 2 && strings.EqualFold(path[1], "customRequestHeaders") { // it removes the client's header
		return true
	}
	return slices.ContainsFunc(path, func(key string) bool { return known(strictKeys, key) != "" })
}

// IsOptionalRestriction reports whether the absence of one of Traefik's keys can give more clients access. Programs
// that generate configuration write null for such keys if they do not use them.
func IsOptionalRestriction(key string) bool { return known(optionalRestrictions, key) != "" }
