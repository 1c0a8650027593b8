package config

import (
	"fmt"
	"slices"
	"strings"
)

func (h *Headers) check(c *checker, at string) {
	checkHeaderEdits(c, at+".customRequestHeaders", h.CustomRequestHeaders)
	checkHeaderEdits(c, at+".customResponseHeaders", h.CustomResponseHeaders)
	checkAddedHeaders(c, at+".addRequestHeaders", h.AddRequestHeaders)
	checkAddedHeaders(c, at+".addResponseHeaders", h.AddResponseHeaders)
	if _, ok := h.CustomResponseHeaders["Host"]; ok {
		c.failf(at+".customResponseHeaders.Host", "responses have no Host header")
	}
	c.headers(at+".sslProxyHeaders", h.SSLProxyHeaders)
	for i, text := range h.AccessControlAllowOriginListRegex {
		c.regexp(fmt.Sprintf("%s.accessControlAllowOriginListRegex[%d]", at, i), text)
	}
	for _, list := range []struct {
		key    string
		tokens []string
	}{
		{"accessControlAllowHeaders", h.AccessControlAllowHeaders}, {"accessControlAllowMethods", h.AccessControlAllowMethods},
		{"accessControlExposeHeaders", h.AccessControlExposeHeaders}, {"hostsProxyHeaders", h.HostsProxyHeaders},
	} {
		for i, name := range list.tokens {
			if name != "" && !isToken(name) {
				c.failf(fmt.Sprintf("%s.%s[%d]", at, list.key, i), "%q is not a token", abbreviated(name))
			}
		}
	}
	for i, origin := range h.AccessControlAllowOriginList {
		checkHeaderValue(c, fmt.Sprintf("%s.accessControlAllowOriginList[%d]", at, i), origin)
	}
	for _, v := range []struct{ key, value string }{
		{"contentSecurityPolicy", h.ContentSecurityPolicy}, {"contentSecurityPolicyReportOnly", h.ContentSecurityPolicyReportOnly},
		{"customBrowserXSSValue", h.CustomBrowserXSSValue}, {"customFrameOptionsValue", h.CustomFrameOptionsValue},
		{"permissionsPolicy", h.PermissionsPolicy}, {"publicKey", h.PublicKey}, {"referrerPolicy", h.ReferrerPolicy},
	} {
		checkHeaderValue(c, at+"."+v.key, v.value)
	}
}

// checkAddedHeaders checks headers to add to others of the same name.
func checkAddedHeaders(c *checker, at string, added map[string]string) {
	checkHeaderEdits(c, at, added)
	for _, name := range sortedKeys(added) {
		switch {
		case strings.EqualFold(name, "host"):
			c.fail(at+"."+name, "there is only one Host", "write customRequestHeaders")
		case added[name] == "":
			c.fail(at+"."+name, "must not be empty", "")
		}
	}
}

// checkHeaderEdits checks headers to set, or to remove if the value is empty.
func checkHeaderEdits(c *checker, at string, edits map[string]string) {
	c.headers(at, edits)
	seen := map[string]string{}
	for _, name := range sortedKeys(edits) {
		value, low := edits[name], strings.ToLower(name)
		checkHeaderValue(c, at+"."+name, value)
		switch {
		case slices.Contains(connectionHeaders, low):
			c.fail(at+"."+name, "is connection-specific or frames the message", "weir sets it")
		case low == "host" && (value == "" || strings.ContainsFunc(value, notVisible)):
			c.failf(at+"."+name, "%q is not a host", abbreviated(value))
		case seen[low] != "":
			c.failf(at+"."+name, "duplicates %s: header names are case-insensitive", seen[low])
		}
		seen[low] = name
	}
}

// checkHeaderValue rejects what is not valid in a header value.
func checkHeaderValue(c *checker, at, value string) {
	switch {
	case len(value) > 16<<10:
		c.failf(at, "is longer than 16384 bytes")
	case value != strings.Trim(value, " \t"):
		c.failf(at, "%q begins or ends with a space or tab", abbreviated(value))
	case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
		c.failf(at, "%q has a control character", abbreviated(value))
	}
}
