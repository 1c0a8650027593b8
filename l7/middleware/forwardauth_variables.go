package middleware

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// AuthProtocol says how the status of an authentication server is interpreted. The zero value follows Traefik.
type AuthProtocol string

// Protocols of authentication servers.
const (
	AuthNginx AuthProtocol = "nginx" // refusals other than 401 and 403 become 500, and their content stays private
	AuthEnvoy AuthProtocol = "envoy" // only 200 admits a request
)

// expand applies the options with variables to the request for the authentication server.
func (a *forwardAuth) expand(x *exchange.Exchange, q *http.Request) (err error) {
	if a.AddressTemplate.IsEmpty() && len(a.SetHeaders) == 0 {
		return nil
	}
	s := variables(x)
	if !a.AddressTemplate.IsEmpty() {
		if q.URL, err = url.Parse(string(s.Expand(a.AddressTemplate, variable.URL))); err != nil {
			return variable.ErrURL // err has the URL, which may contain a secret
		}
		q.Host = q.URL.Host
	}
	for _, t := range a.SetHeaders {
		maps.DeleteFunc(q.Header, func(name string, _ []string) bool { return isLookalike([]byte(name), t.Name) })
		switch value := string(s.Expand(t.Value, variable.HeaderValue)); {
		case value == "":
			q.Header.Del(t.Name)
		case strings.EqualFold(t.Name, "Host"):
			q.Host = value
		default:
			q.Header.Set(t.Name, value)
		}
	}
	return s.Err
}

// refusal returns the response for a client that the authentication server has not admitted.
func (a *forwardAuth) refusal(x *exchange.Exchange, v authResponse) (authResponse, error) {
	own := authResponse{status: v.status, header: http.Header{}}
	if a.passesAllCookies() {
		own.header["Set-Cookie"] = v.header["Set-Cookie"]
	}
	switch {
	case v.status == 401 && !a.SigninTemplate.IsEmpty():
		s := variables(x)
		own.status, own.header["Location"] = 302, []string{string(s.Expand(a.SigninTemplate, variable.URL))}
		return own, s.Err
	case v.status == 401 && a.Signin != "":
		own.status, own.header["Location"] = 302, []string{a.Signin}
	case v.status < 300: // the client must not take it for a success
		own.status = 403
	case a.Protocol != AuthNginx:
		return v, nil
	case v.status == 401:
		own.header["Www-Authenticate"] = v.header["Www-Authenticate"]
	case v.status != 403:
		x.SetCause(fmt.Errorf("the authentication server responded with %d instead of 2xx, 401 or 403", v.status))
		own.status = 500
	}
	return own, nil
}

func (a *forwardAuth) passesAllCookies() bool { return slices.Contains(a.Cookies, "*") }

// copiedHeaders returns the names of the response headers that replace request headers.
func (a *forwardAuth) copiedHeaders(v authResponse) []string {
	if !slices.Contains(a.ResponseHeaders, "*") {
		return a.ResponseHeaders
	}
	return append(slices.DeleteFunc(sortedNames(v.header), func(name string) bool {
		return hopByHop[name] || name == "Host" || name == "Date" || strings.HasPrefix(name, "Content-")
	}), a.ResponseHeaders...)
}

// dropIdentity removes the request headers that only the authentication server may set.
func (a *forwardAuth) dropIdentity(h *head.Head) {
	DropIdentity(a.ResponseHeaders...)(h)
	DropIdentity(a.matchingHeaders(h)...)(h)
}
