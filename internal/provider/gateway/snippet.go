package gateway

import (
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

// harmlessSnippet reports whether a snippet can be ignored without lifting a restriction. Only known directives can.
func harmlessSnippet(domain, name, text string) bool {
	switch {
	case strings.Contains(name, "modsec"):
		return ingressnginx.IgnorableModSecurity(text)
	case strings.Contains(domain, "haproxy") || strings.HasPrefix(name, "config-"):
		return allLines(text, harmlessHAProxy)
	}
	return snippet.Ignorable(text)
}

var harmlessHAProxy = regexp.MustCompile(`^(acl|balance|compression|cookie|default-server|fullconn|hash-type|` +
	`http-check|http-reuse|log|maxconn|retries|retry-on|timeout|(no\s+)?option\s+(forwardfor|httpchk|httplog|` +
	`httpclose|http-keep-alive|http-server-close|redispatch|dontlognull|dontlog-normal)|` +
	`http-(after-)?response\s+(add|set|del|replace)-header)(\s|$)`)

// allLines reports whether all lines match, apart from empty ones and comments.
func allLines(text string, harmless *regexp.Regexp) bool {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && !harmless.MatchString(line) {
			return false
		}
	}
	return true
}
