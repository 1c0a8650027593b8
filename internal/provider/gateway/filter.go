package gateway

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// limits defines the timeout and retry middlewares of a rule and returns their names.
func (x *httpRule) limits() (names []string) {
	add := func(name string, value map[string]any) {
		names = append(names, x.add("http.middlewares."+x.name+"/"+name, x.route.String(), map[string]any{name: value}))
	}
	if positive(x.Timeouts.Request) > 0 {
		add("timeout", map[string]any{"total": x.Timeouts.Request})
	}
	attempt := positive(x.Timeouts.BackendRequest)
	if x.Retry == nil && attempt == 0 {
		return names
	}
	retry := map[string]any{"attempts": "1"}
	if attempt > 0 {
		retry["attemptTimeout"] = x.Timeouts.BackendRequest
	}
	if r := x.Retry; r != nil {
		retry["attempts"] = strconv.Itoa(min(1+max(0, or(r.Attempts, 1)), 100))
		retry["initialInterval"] = min(positive(r.Backoff), time.Hour).String()
		var codes []string
		for _, code := range r.Codes {
			codes = append(codes, strconv.Itoa(code))
		}
		if attempt > 0 && !slices.Contains(r.Codes, 504) {
			codes = append(codes, "504") // retry an attempt that timed out
		}
		if len(codes) > 0 {
			retry["status"] = texts(codes...)
		}
	}
	add("retry", retry)
	return names
}

// positive parses a duration such as 10s. It returns 0, which means no limit, for an invalid or negative one.
func positive(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0
	}
	return max(0, d)
}

// unsupported returns why weir cannot apply a filter, or "".
func (f *Filter) unsupported() string {
	complete, known := map[string]bool{
		"RequestHeaderModifier": f.RequestHeaderModifier != nil, "ResponseHeaderModifier": f.ResponseHeaderModifier != nil, "RequestRedirect": f.RequestRedirect != nil,
		"URLRewrite": f.URLRewrite != nil, "RequestMirror": f.RequestMirror != nil, "CORS": f.CORS != nil, "ExtensionRef": f.ExtensionRef != nil,
	}[f.Type]
	switch {
	case !known:
		return "weir does not have the filter " + f.Type
	case !complete:
		return "the filter " + f.Type + " has no settings"
	case f.Type == "ExtensionRef" && (or(f.ExtensionRef.Group, "") != "weir" || or(f.ExtensionRef.Kind, "") != "Middleware"):
		return "weir has extensions of the group weir and kind Middleware only"
	}
	return ""
}

// middlewares defines the middlewares for filters at a listener and returns their names, which start with name.
func (x *httpRule) middlewares(name string, filters []Filter, l *listener) (names []string) {
	for i, f := range filters {
		path := fmt.Sprintf("http.middlewares.%s/%d", name, i)
		add := func(kind string, value map[string]any) {
			names = append(names, x.add(path, x.route.String(), map[string]any{kind: value}))
			path += "/path"
		}
		switch f.Type {
		case "RequestHeaderModifier":
			add("headers", f.RequestHeaderModifier.edits("Request"))
		case "ResponseHeaderModifier":
			add("headers", f.ResponseHeaderModifier.edits("Response"))
		case "RequestRedirect":
			path += "/" + l.place // the new URL depends on the listener
			add("redirectRegex", f.RequestRedirect.value(l, x.prefix()))
		case "URLRewrite":
			if f.URLRewrite.Hostname != "" {
				add("headers", map[string]any{"customRequestHeaders": map[string]any{"Host": f.URLRewrite.Hostname}})
			}
			if p := f.URLRewrite.Path; p != nil {
				add(p.rewrite(x.prefix()))
			}
		case "CORS":
			add("headers", f.CORS.value())
		case "ExtensionRef":
			names = append(names, f.ExtensionRef.Name+"@file")
		}
	}
	return names
}

// prefix returns the rule's path prefix without a trailing slash. A rule that replaces its prefix has only one match.
func (x *httpRule) prefix() string {
	if len(x.Matches) == 0 {
		return ""
	}
	return strings.TrimRight(x.Matches[0].path().Value, "/")
}

// edits returns the settings of the middleware headers. direction is Request or Response.
func (f *HeaderFilter) edits(direction string) map[string]any {
	set, add := make(map[string]any), make(map[string]any)
	for _, name := range f.Remove {
		set[name] = ""
	}
	for _, h := range f.Set {
		set[h.Name] = h.Value
	}
	for _, h := range f.Add {
		add[h.Name] = h.Value
	}
	value := make(map[string]any)
	if len(set) > 0 {
		value["custom"+direction+"Headers"] = set
	}
	if len(add) > 0 {
		value["add"+direction+"Headers"] = add
	}
	return value
}

// value returns the headers middleware for CORS. The * in https://*.example.com matches one or more labels.
func (c *CORS) value() map[string]any {
	var origins, expressions []string
	for _, origin := range c.AllowOrigins {
		if before, after, wild := strings.Cut(origin, "*"); wild && origin != "*" {
			expressions = append(expressions, "^"+regexp.QuoteMeta(before)+".+"+regexp.QuoteMeta(after)+"$")
		} else {
			origins = append(origins, origin)
		}
	}
	value := map[string]any{"accessControlAllowCredentials": strconv.FormatBool(c.AllowCredentials), "accessControlMaxAge": strconv.Itoa(c.MaxAge), "addVaryHeader": "true"}
	for key, list := range map[string][]string{
		"accessControlAllowOriginList": origins, "accessControlAllowOriginListRegex": expressions, "accessControlAllowMethods": c.AllowMethods,
		"accessControlAllowHeaders": c.AllowHeaders, "accessControlExposeHeaders": c.ExposeHeaders,
	} {
		if len(list) > 0 {
			value[key] = texts(list...)
		}
	}
	return value
}

// literal escapes text for use in the replacement of a regular expression.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// rewrite returns the middleware that replaces a path. Prefixes match whole segments.
func (p *PathModifier) rewrite(prefix string) (kind string, value map[string]any) {
	if p.Type == "ReplaceFullPath" {
		return "replacePath", map[string]any{"path": cmp.Or(p.ReplaceFullPath, "/")}
	}
	return "replacePathRegex", map[string]any{
		"regex":       "^" + regexp.QuoteMeta(prefix) + "(/.*)?$",
		"replacement": literal(strings.TrimRight(p.ReplacePrefixMatch, "/")) + "${1}",
	}
}

// value returns the redirectRegex middleware. The expression splits the URL, and the replacement reassembles it.
func (r *Redirect) value(l *listener, prefix string) map[string]any {
	scheme := r.Scheme
	port := r.Port
	if scheme == "" {
		scheme = map[string]string{"HTTPS": "https"}[l.Protocol]
		scheme, port = cmp.Or(scheme, "http"), cmp.Or(port, l.Port)
	}
	authority := "${1}"
	if r.Hostname != "" {
		authority = literal(r.Hostname)
	}
	if port != 0 && port != map[string]int{"http": 80, "https": 443}[scheme] {
		authority += ":" + strconv.Itoa(port)
	}
	path, replaced := `([^?]*)`, "${2}"
	switch p := r.Path; {
	case p == nil:
	case p.Type == "ReplaceFullPath":
		replaced = literal(p.ReplaceFullPath)
	default:
		path, replaced = regexp.QuoteMeta(prefix)+`(/[^?]*)?`, literal(strings.TrimRight(p.ReplacePrefixMatch, "/"))+"${2}"
	}
	return map[string]any{
		"regex":       `^[a-z]+://(\[[^\]]*\]|[^/:?]*)(?::[0-9]*)?` + path + `(\?.*)?$`,
		"replacement": scheme + "://" + authority + replaced + "${3}",
		"statusCode":  strconv.Itoa(cmp.Or(r.StatusCode, 302)),
		"sameURL":     "true",
	}
}

// mirrored wraps a service in a mirroring service if a filter requires one. It returns the name of the outer service.
func (x *httpRule) mirrored(name, service string, filters []Filter, parents []*parent) string {
	var all []any
	for _, f := range filters {
		if f.Type != "RequestMirror" {
			continue
		}
		to, problem := x.backend(x.route, &f.RequestMirror.BackendRef, parents)
		if !problem.ok() {
			for _, p := range parents {
				p.resolved.fail(problem.reason, "%s", problem.message)
			}
			continue
		}
		all = append(all, map[string]any{"name": to, "percent": strconv.Itoa(f.RequestMirror.percent())})
	}
	if len(all) == 0 {
		return service
	}
	return x.add("http.services."+name, x.route.String(), map[string]any{"mirroring": map[string]any{"service": service, "mirrors": all}})
}

// percent returns the percentage of requests to mirror.
func (m *Mirror) percent() int {
	if f := m.Fraction; f != nil {
		all := max(1, or(f.Denominator, 100))
		return min(100, (100*f.Numerator+all/2)/all)
	}
	return or(m.Percent, 100)
}
