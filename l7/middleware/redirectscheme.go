package middleware

import (
	"strconv"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// RedirectSchemeOptions configure a redirectScheme middleware.
type RedirectSchemeOptions struct {
	Scheme    string // http or https
	Port      int    // port of the new URL; 0 or the scheme's default port = none in the URL
	Permanent bool   // permanent redirect: 301 and 308 instead of 302 and 307
	Status    int    // status for all methods; 0 = by Permanent
	SameURL   bool   // only RedirectRegexBy: redirect to the URL of the request, too
}

// RedirectScheme returns a middleware that redirects requests with another scheme or port to the same host and path.
// GET is answered with 301 or 302, other methods with 308 or 307, which preserve the method (RFC 9110 section 15.4).
// The scheme is the client's if a trusted proxy reports it.
func RedirectScheme(name string, o RedirectSchemeOptions) *exchange.Middleware {
	if o.Port == exchange.DefaultPort(o.Scheme) {
		o.Port = 0
	}
	return &exchange.Middleware{Name: name, Request: o.redirect}
}

func (o RedirectSchemeOptions) redirect(x *exchange.Exchange) exchange.Action {
	h := x.Head()
	scheme := x.ClientScheme()
	_, port := h.Hostname(), 0
	if host := h.Host(); len(host) > len(h.Hostname())+1 {
		port, _ = strconv.Atoi(string(host[len(h.Hostname())+1:])) // the port was validated; 0 = none
	}
	if port == exchange.DefaultPort(scheme) {
		port = 0
	}
	if scheme == o.Scheme && port == o.Port {
		return exchange.Next
	}
	if len(h.Hostname()) == 0 { // allowed in HTTP/1.0
		x.Reject(400, accesslog.BadRequest)
		return exchange.Answered
	}
	location := o.Scheme + "://" + string(h.Hostname())
	if o.Port != 0 {
		location += ":" + strconv.Itoa(o.Port)
	}
	if target := h.Target(); target[0] == '/' { // OPTIONS * has no path
		location += string(target)
	}
	x.Answer(o.status(string(h.Method())), func(h *head.Head) { _ = h.Set("Location", location) }, "")
	return exchange.Answered
}

func (o RedirectSchemeOptions) status(method string) int {
	switch {
	case o.Status != 0:
		return o.Status
	case method == "GET" && o.Permanent:
		return 301
	case method == "GET":
		return 302
	case o.Permanent:
		return 308
	}
	return 307
}
