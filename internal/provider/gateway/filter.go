package gateway

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// limits defines the timeout and retry middlewares of a rule and returns their names.
func (x *httpRule) limits() (names []string) {
	add := func(name string, m dynamic.Middleware) {
		names = append(names, x.add("http.middlewares."+x.name+"/"+name, x.route.String(), m))
	}
	if parseTimeout(x.Timeouts.Request) > 0 {
		add("timeout", dynamic.Middleware{Timeout: &dynamic.Timeout{Total: x.Timeouts.Request}})
	}
	attempt := parseTimeout(x.Timeouts.BackendRequest)
	if x.Retry == nil && attempt == 0 {
		return names
	}
	retry := &dynamic.Retry{Attempts: 1}
	if attempt > 0 {
		retry.AttemptTimeout = x.Timeouts.BackendRequest
	}
	if r := x.Retry; r != nil {
		retry.Attempts, retry.Status = min(1+max(0, or(r.Attempts, 1)), 100), slices.Clone(r.Codes)
		retry.InitialInterval = min(parseTimeout(r.Backoff), time.Hour).String()
		if attempt > 0 && !slices.Contains(r.Codes, 504) {
			retry.Status = append(retry.Status, 504) // retry an attempt that timed out
		}
	}
	add("retry", dynamic.Middleware{Retry: retry})
	return names
}

// parseTimeout parses a duration such as 10s. It returns 0, which means no limit, for an invalid or negative one.
func parseTimeout(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0
	}
	return max(0, d)
}

// unsupported returns why weir cannot apply a filter, or "".
func (f *Filter) unsupported() string {
	complete, known := map[string]bool{
		"RequestHeaderModifier": f.RequestHeaderModifier != nil, "RequestRedirect": f.RequestRedirect != nil,
		"ResponseHeaderModifier": f.ResponseHeaderModifier != nil, "URLRewrite": f.URLRewrite != nil,
		"RequestMirror": f.RequestMirror != nil, "CORS": f.CORS != nil, "ExtensionRef": f.ExtensionRef != nil,
		"ExternalAuth": f.ExternalAuth != nil,
	}[f.Type]
	switch {
	case !known:
		return "weir does not have the filter " + f.Type
	case !complete:
		return "the filter " + f.Type + " has no settings"
	case f.Type == "ExternalAuth" && f.ExternalAuth.Protocol != "HTTP":
		return "weir has ExternalAuth only with the protocol HTTP"
	case f.Type == "ExtensionRef" &&
		(or(f.ExtensionRef.Group, "") != "weir" || or(f.ExtensionRef.Kind, "") != "Middleware"):
		return "weir has extensions of the group weir and kind Middleware only"
	}
	return ""
}

// middlewares defines the middlewares for filters at a listener and returns their names, which start with name.
func (x *httpRule) middlewares(name string, filters []Filter, l *listener) (names []string) {
	for i, f := range filters {
		path := fmt.Sprintf("http.middlewares.%s/%d", name, i)
		add := func(m dynamic.Middleware) {
			names = append(names, x.add(path, x.route.String(), m))
			path += "/path"
		}
		switch f.Type {
		case "RequestHeaderModifier":
			set, added := f.RequestHeaderModifier.edits()
			add(dynamic.Middleware{Headers: &dynamic.Headers{CustomRequestHeaders: set, AddRequestHeaders: added}})
		case "ResponseHeaderModifier":
			set, added := f.ResponseHeaderModifier.edits()
			add(dynamic.Middleware{Headers: &dynamic.Headers{CustomResponseHeaders: set, AddResponseHeaders: added}})
		case "RequestRedirect":
			path += "/" + l.place // the new URL depends on the listener
			add(f.RequestRedirect.value(l, x.prefix()))
		case "URLRewrite":
			if f.URLRewrite.Hostname != "" {
				add(setRequestHeader("Host", f.URLRewrite.Hostname))
			}
			if p := f.URLRewrite.Path; p != nil {
				add(p.rewrite(x.prefix()))
			}
		case "ExternalAuth":
			add(x.externalAuth(f.ExternalAuth, x.parents))
		case "CORS":
			add(f.CORS.value())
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

// edits returns the headers to set and to add. Setting an empty value removes a header.
func (f *HeaderFilter) edits() (set, add map[string]string) {
	set, add = make(map[string]string), make(map[string]string)
	for _, name := range f.Remove {
		set[name] = ""
	}
	for _, h := range f.Set {
		set[h.Name] = h.Value
	}
	for _, h := range f.Add {
		add[h.Name] = h.Value
	}
	return set, add
}

func setRequestHeader(name, value string) dynamic.Middleware {
	return dynamic.Middleware{Headers: &dynamic.Headers{CustomRequestHeaders: map[string]string{name: value}}}
}

// value returns the headers middleware for CORS. The * in https://*.example.com matches one or more labels.
// With credentials, the Gateway API requires the caller's origin in place of the origin *.
func (c *CORS) value() dynamic.Middleware {
	h := &dynamic.Headers{
		AllowMethods: c.AllowMethods, AllowHeaders: c.AllowHeaders, ExposeHeaders: c.ExposeHeaders,
		AllowCredentials: &c.AllowCredentials, MaxAge: &c.MaxAge, AddVaryHeader: true,
	}
	for _, origin := range c.AllowOrigins {
		if before, after, wild := strings.Cut(origin, "*"); wild && (origin != "*" || c.AllowCredentials) {
			expression := "^" + regexp.QuoteMeta(before) + ".+" + regexp.QuoteMeta(after) + "$"
			h.AllowOriginsRegex = append(h.AllowOriginsRegex, expression)
		} else {
			h.AllowOrigins = append(h.AllowOrigins, origin)
		}
	}
	return dynamic.Middleware{Headers: h}
}

// literal escapes text for use in the replacement of a regular expression.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// rewrite returns the middleware that replaces a path. Prefixes match whole segments.
func (p *PathModifier) rewrite(prefix string) dynamic.Middleware {
	if p.Type == "ReplaceFullPath" {
		return dynamic.Middleware{ReplacePath: &dynamic.ReplacePath{Path: cmp.Or(p.ReplaceFullPath, "/")}}
	}
	return dynamic.Middleware{ReplacePathRegex: &dynamic.ReplacePathRegex{
		Regex:       "^" + regexp.QuoteMeta(prefix) + "(/.*)?$",
		Replacement: literal(strings.TrimRight(p.ReplacePrefixMatch, "/")) + "${1}",
	}}
}

// value returns the redirectRegex middleware. The expression splits the URL, and the replacement reassembles it.
func (r *Redirect) value(l *listener, prefix string) dynamic.Middleware {
	scheme, port := r.Scheme, r.Port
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
		path = regexp.QuoteMeta(prefix) + `(/[^?]*)?`
		replaced = literal(strings.TrimRight(p.ReplacePrefixMatch, "/")) + "${2}"
	}
	return dynamic.Middleware{RedirectRegex: &dynamic.RedirectRegex{
		Regex:       `^[a-z]+://(\[[^\]]*\]|[^/:?]*)(?::[0-9]*)?` + path + `(\?.*)?$`,
		Replacement: scheme + "://" + authority + replaced + "${3}",
		StatusCode:  strconv.Itoa(cmp.Or(r.StatusCode, 302)), SameURL: true,
	}}
}

// mirrored wraps a service in a mirroring service if a filter requires one. It returns the name of the outer service.
func (x *httpRule) mirrored(name, service string, filters []Filter, parents []*parent) string {
	m := &dynamic.Mirroring{Service: service}
	for _, f := range filters {
		if f.Type != "RequestMirror" {
			continue
		}
		if to, problem := x.backend(x.route, &f.RequestMirror.BackendRef, parents); problem.ok() {
			m.Mirrors = append(m.Mirrors, dynamic.Mirror{Name: to, Percent: new(f.RequestMirror.percent())})
		}
	}
	if len(m.Mirrors) == 0 {
		return service
	}
	return x.add("http.services."+name, x.route.String(), dynamic.Service{Mirroring: m})
}

// percent returns the percentage of requests to mirror.
func (m *Mirror) percent() int {
	if f := m.Fraction; f != nil {
		all := max(1, or(f.Denominator, 100))
		return min(100, (100*f.Numerator+all/2)/all)
	}
	return or(m.Percent, 100)
}
