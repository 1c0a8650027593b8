package snippet

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// usualHeaders are request headers that weir sets in the same way, or that carry no identity.
	usualHeaders = regexp.MustCompile(`(?i)^((upgrade|connection|accept-encoding) .*|` +
		`(x-forwarded-)?host \$(http_)?host|x-forwarded-proto \$scheme|x-real-ip \$remote_addr|` +
		`x-forwarded-for \$proxy_add_x_forwarded_for)$`)

	// canonicalURL matches the conditions of redirects to the main host name or to HTTPS.
	canonicalURL = regexp.MustCompile(`^\(\$(host|http_host|scheme|http_x_forwarded_proto)[=!~]`)

	// passive matches further directives that change only responses, or define something for other directives.
	passive = regexp.MustCompile(`^(more_clear_headers|gzip|brotli|sub_filter|client_max_body_size|map|geo|upstream|` +
		`log_format|limit_(req|conn)_zone|lua_shared_dict)$`)
)

// Ignorable reports whether a snippet that is not translated can be ignored without lifting a restriction.
func Ignorable(text string) bool {
	all, err := parseValid(text, "")
	return err == nil && allIgnorable(all, "")
}

func allIgnorable(all []directive, condition string) bool {
	return !slices.ContainsFunc(all, func(d directive) bool { return !d.ignorable(condition) })
}

func (d directive) ignorable(condition string) bool {
	first, rest, _ := strings.Cut(strings.Join(d.args, " "), " ")
	switch d.name {
	case "if":
		return condition == "" && allIgnorable(d.children, strings.Join(d.args, ""))
	case "proxy_set_header":
		return usualHeaders.MatchString(first + " " + rest)
	case "set":
		_, err := assignable(first)
		return err == nil
	case "return":
		if first == "301" || first == "308" {
			return canonicalURL.MatchString(condition) && strings.HasSuffix(rest, "$request_uri")
		}
		return (first == "200" || first == "204") && condition == "($request_method=OPTIONS)" // a CORS preflight
	}
	return slices.Contains(responseDirectives, d.name) || passive.MatchString(d.name) ||
		formsByName()[d.name].treatment != handled || (strings.HasSuffix(d.name, "_timeout") && len(d.args) == 1) ||
		atDefault.MatchString(d.name+" "+d.words())
}
