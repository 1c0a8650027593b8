package middleware

import (
	"net/url"
	"regexp"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// RedirectRegex returns a middleware that redirects requests whose URL matches the expression. The new URL is the old
// one with each match replaced; the replacement may contain $1 and ${name}. The URL consists of scheme, host and
// target. Behind a trusted proxy that terminates TLS there are two URLs: the one with the scheme of the proxy's
// request, which is tried first, and the client's own. A request is never redirected to its own URL, which would loop.
// The statuses are those of RedirectScheme.
func RedirectRegex(name string, expression *regexp.Regexp, replacement string, permanent bool) *exchange.Middleware {
	return RedirectRegexBy(name, expression, replacement, RedirectSchemeOptions{Permanent: permanent})
}

// RedirectRegexBy is RedirectRegex with the options Permanent, Status and SameURL. The others have no effect.
func RedirectRegexBy(name string, expression *regexp.Regexp, replacement string, by RedirectSchemeOptions) *exchange.Middleware {
	status := by.status
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		location, ok := redirectLocation(x, expression, replacement)
		switch {
		case !ok:
			x.SetDetail("bad-location")
			x.Reject(500, accesslog.Answered)
		case location == "" && by.SameURL && expression.MatchString(requestURL(x, x.ClientScheme())):
			location = requestURL(x, x.ClientScheme())
			x.Answer(status(string(x.Head().Method())), func(h *head.Head) { _ = h.Set("Location", location) }, "")
		case location == "":
			return exchange.Next
		default:
			x.Answer(status(string(x.Head().Method())), func(h *head.Head) { _ = h.Set("Location", location) }, "")
		}
		return exchange.Answered
	}}
}

// redirectLocation returns the URL to redirect to, empty if the request is not redirected. ok is false if the result is
// not a URL.
func redirectLocation(x *exchange.Exchange, expression *regexp.Regexp, replacement string) (location string, ok bool) {
	client := requestURL(x, x.ClientScheme())
	if x.Scheme() != x.ClientScheme() {
		requested := requestURL(x, x.Scheme())
		if location, ok = replaceURL(requested, expression, replacement); !ok || (location != requested && location != client) {
			return location, ok
		}
	}
	if location, ok = replaceURL(client, expression, replacement); location == client {
		return "", ok
	}
	return location, ok
}

// replaceURL applies the expression to a URL. It returns the URL unchanged if nothing matches. ok is false if the
// result is not a URL.
func replaceURL(requested string, expression *regexp.Regexp, replacement string) (location string, ok bool) {
	location = expression.ReplaceAllString(requested, replacement)
	if location == requested {
		return requested, true
	}
	u, err := url.Parse(location)
	if err != nil {
		return "", false
	}
	return u.String(), true
}

// requestURL returns the URL of the request with the given scheme.
func requestURL(x *exchange.Exchange, scheme string) string {
	h := x.Head()
	requested := scheme + "://" + string(h.Host())
	if target := h.Target(); target[0] == '/' {
		requested += string(target)
	}
	return requested
}
