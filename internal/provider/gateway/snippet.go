package gateway

import (
	"regexp"
	"slices"
	"strings"
)

// harmlessSnippet reports whether a snippet can be ignored without lifting a restriction. Only known directives can.
func harmlessSnippet(domain, name, text string) bool {
	switch {
	case strings.Contains(name, "modsec"):
		return allLines(text, harmlessModSecurity)
	case strings.Contains(domain, "haproxy") || strings.HasPrefix(name, "config-"):
		return allLines(text, harmlessHAProxy)
	}
	return harmlessNginx(text)
}

var (
	harmlessModSecurity = regexp.MustCompile(`(?i)^(SecRuleEngine\s+(Off|DetectionOnly)$|Sec(Audit|Debug|RuleRemove|` +
		`StatusEngine))`)
	harmlessHAProxy = regexp.MustCompile(`^(acl|balance|compression|cookie|default-server|fullconn|hash-type|` +
		`http-check|http-reuse|log|maxconn|retries|retry-on|timeout|(no\s+)?option\s+(forwardfor|httpchk|httplog|` +
		`httpclose|http-keep-alive|http-server-close|redispatch|dontlognull|dontlog-normal)|` +
		`http-(after-)?response\s+(add|set|del|replace)-header)(\s|$)`)
)

// allLines reports whether all lines match, apart from empty ones and comments.
func allLines(text string, harmless *regexp.Regexp) bool {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && !harmless.MatchString(line) {
			return false
		}
	}
	return true
}

// nginxToken matches white space, a comment, a quoted string, a delimiter or a word. As in nginx, a word ends only at
// white space, a semicolon or an opening brace.
var nginxToken = regexp.MustCompile(`(?s)^(?:\s+|#[^\n]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|` +
	`(?:\$\{|\\.|[^\s;{"'\\])(?:\$\{|\\.|[^\s;{\\])*)`)

// harmlessNginx reports whether text is well-formed and has only harmless directives, optionally in if blocks.
func harmlessNginx(text string) bool {
	var words []string
	condition := "" // of the open if block; nginx does not nest them
	for text != "" {
		token := nginxToken.FindString(text)
		text = text[len(token):]
		switch {
		case token == "":
			return false
		case token == ";":
			if len(words) == 0 || !harmlessDirective(words[0], strings.Join(words[1:], " "), condition) {
				return false
			}
			words = nil
		case token == "{":
			if len(words) < 2 || words[0] != "if" || condition != "" {
				return false
			}
			condition, words = strings.Join(words[1:], ""), nil
		case token == "}":
			if len(words) > 0 || condition == "" {
				return false
			}
			condition = ""
		case token[0] == '"' || token[0] == '\'':
			words = append(words, token[1:len(token)-1])
		case token[0] != '#' && strings.TrimSpace(token) != "":
			words = append(words, token)
		}
	}
	return len(words) == 0 && condition == ""
}

var (
	// tuningDirectives change responses, logs, buffers and timeouts.
	tuningDirectives = regexp.MustCompile(`^(add_header|add_trailer|more_(set|clear)_headers|expires|etag|charset|` +
		`default_type|server_tokens|chunked_transfer_encoding|(gzip|brotli|sub_filter|keepalive|opentelemetry|` +
		`opentracing)\w*|access_log|error_log|log_not_found|rewrite_log|tcp_no(delay|push)|\w+_timeout|` +
		`\w+_buffers?(_size)?|client_max_body_size|underscores_in_headers|http2_(push_preload|max_\w+)|` +
		`ssl_(ciphers|prefer_server_ciphers)|proxy_((hide|pass)_header|(request_)?buffering|max_temp_file_size|` +
		`http_version|redirect|cookie_\w+|cache\w*|no_cache|ignore_headers|next_upstream\w*|ssl_server_name))$`)

	// usualHeaders are request headers that weir sets in the same way, or that carry no identity.
	usualHeaders = regexp.MustCompile(`(?i)^((upgrade|connection|accept-encoding) .*|` +
		`(x-forwarded-)?host \$(http_)?host|x-forwarded-proto \$scheme|x-real-ip \$remote_addr|` +
		`x-forwarded-for \$proxy_add_x_forwarded_for)$`)

	// controllerVariables decide where ingress-nginx sends a request, and with which headers.
	controllerVariables = regexp.MustCompile(`(?i)^\$\{?(proxy_|pass_|best_|auth|arg|http_|service_|namespace|` +
		`ingress_|location_|target|limit_)`)

	// canonicalURL matches the conditions of redirects to the main host name or to HTTPS.
	canonicalURL = regexp.MustCompile(`^\(\$(host|http_host|scheme|http_x_forwarded_proto)[=!~]`)
)

// harmlessDirective reports whether an nginx directive restricts nothing. condition is that of its if block, if any.
func harmlessDirective(name, arguments, condition string) bool {
	switch name {
	case "proxy_set_header":
		return usualHeaders.MatchString(arguments)
	case "set":
		return !controllerVariables.MatchString(arguments)
	case "return":
		status, target, _ := strings.Cut(arguments, " ")
		if slices.Contains([]string{"301", "308"}, status) {
			return canonicalURL.MatchString(condition) && strings.HasSuffix(target, "$request_uri")
		}
		return (status == "200" || status == "204") && condition == "($request_method=OPTIONS)" // a CORS preflight
	}
	return tuningDirectives.MatchString(name) && !strings.HasPrefix(name, "auth_")
}
