package middleware

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

const (
	maxAuthRequests = 256  // concurrent requests to one authentication server
	maxAuthWaiting  = 2048 // client requests waiting for one of those
)

// ForwardAuthOptions configure a forwardAuth middleware. "Server" is the authentication server.
type ForwardAuthOptions struct {
	Address         *url.URL
	TLS             *tls.Config // nil = Go's defaults
	Timeout         time.Duration
	MaxBody         int64          // maximum size of the server's response body, in bytes
	MaxHeaderBytes  int64          // maximum size of the server's response headers; zero means 64 KiB
	TrustForwarded  bool           // forward X-Forwarded-* fields from trusted proxies to the server
	RequestHeaders  []string       // request fields sent to the server; none = all
	ResponseHeaders []string       // response fields copied to the request, replacing the client's
	ResponsePattern *regexp.Regexp // the same for all fields that match; nil = none
	Cookies         []string       // cookies of the response that are passed to the client
	UserField       string         // response field with the user name, for the access log
	KeepLocation    bool           // do not make Location absolute
	KeepMethod      bool           // send the client's method to the server, not GET
	TellBody        bool           // send the request body to the server; it is buffered until complete
	MaxTold         int64          // maximum size of that body, in bytes; longer requests are rejected
	Signin          string         // where clients are redirected when the server answers 401; empty = no redirect

	AddressTemplate variable.Template // replaces Address, unless it is empty
	SigninTemplate  variable.Template // replaces Signin, unless it is empty
	SetHeaders      []NamedTemplate   // fields of the request to the server; an empty value removes one
	Method          string            // replaces GET, unless it is empty
	Protocol        AuthProtocol
}

// ForwardAuth returns a middleware that asks an authentication server whether a request may pass. A 2xx response admits
// the request; any other response is passed to the client. The server is asked before the request body is read, unless
// TellBody is set.
func ForwardAuth(name string, o ForwardAuthOptions) *exchange.Middleware {
	a := &forwardAuth{ForwardAuthOptions: o, pool: exchange.NewBlockingPool(maxAuthRequests, maxAuthWaiting)}
	a.client = httpclient.New(&http.Transport{
		TLSClientConfig: o.TLS, DisableCompression: true, MaxIdleConnsPerHost: 32, MaxConnsPerHost: maxAuthRequests,
		IdleConnTimeout: 30 * time.Second, TLSHandshakeTimeout: o.Timeout, MaxResponseHeaderBytes: o.MaxHeaderBytes,
	})
	a.self = &exchange.Middleware{Name: name, Request: a.request, DropIdentity: a.dropIdentity}
	if len(o.Cookies) > 0 {
		a.self.Response = a.response
	}
	return a.self
}

type forwardAuth struct {
	ForwardAuthOptions
	self   *exchange.Middleware
	client *http.Client
	pool   *exchange.BlockingPool
}

// authResponse is a response of the authentication server.
type authResponse struct {
	status int
	header http.Header
	body   []byte
}

// Errors for responses of the authentication server that cannot be used.
var (
	errAuthTooLong = errors.New("response body is too long")
	errAuthStatus  = errors.New("status is not between 200 and 599")
)

func (a *forwardAuth) request(x *exchange.Exchange) exchange.Action {
	if a.TellBody {
		switch action, err := x.ReadBody(a.MaxTold); {
		case err == exchange.ErrLongBody:
			x.SetDetail("auth-long-body")
			x.Reject(401, accesslog.Denied) // not 413: the server has not admitted the request
			return exchange.Answered
		case err != nil:
			x.SetDetail("auth-busy")
			x.SetCause(err)
			x.Reject(503, accesslog.Limit)
			return exchange.Answered
		case action != exchange.Next:
			return action
		}
	}
	q := a.newRequest(x)
	if err := a.expand(x, q); err != nil {
		return rejectValue(x, err)
	}
	// The timeout includes the time that the request waits for a free slot in the pool.
	ctx, cancel := context.WithTimeout(context.Background(), a.Timeout)
	q = q.WithContext(ctx)
	sub := x.Subrequest(a.self, q)
	var v authResponse
	var failed error
	err := x.GoIn(a.pool, func() {
		defer cancel()
		v, failed = a.send(q)
	}, func() {
		x.EndSubrequest(sub, v.status, failed)
		a.finish(x, v, failed)
	})
	if err != nil {
		cancel()
		x.SetDetail("auth-busy")
		x.SetCause(err)
		x.Reject(503, accesslog.Limit)
		return exchange.Answered
	}
	return exchange.Wait
}

// newRequest returns the request to the authentication server.
func (a *forwardAuth) newRequest(x *exchange.Exchange) *http.Request {
	h := x.Head()
	q := &http.Request{
		Method: cmp.Or(a.Method, "GET"), URL: a.Address, Host: a.Address.Host, Header: make(http.Header),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Close: exchange.LogsInConnection(h), // the next request on this connection may be for another client
	}
	if a.KeepMethod {
		q.Method = string(h.Method())
	}
	if a.TellBody {
		setBody(q, x.Body())
	}
	connectionFields := namedByConnection(h)
	for name, value := range h.All() {
		n := http.CanonicalHeaderKey(string(name))
		if hopByHop[n] || n == "Host" || slices.Contains(connectionFields, n) {
			continue
		}
		if len(a.RequestHeaders) > 0 && !slices.ContainsFunc(a.RequestHeaders, func(s string) bool { return strings.EqualFold(s, n) }) {
			continue
		}
		q.Header.Add(n, string(value))
	}
	if len(q.Header["User-Agent"]) == 0 {
		q.Header.Set("User-Agent", "") // net/http would send its own User-Agent
	}
	for _, f := range []struct {
		known head.Known
		value string // as weir has seen it
	}{
		{head.XForwardedFor, x.Client().Addr().Unmap().WithZone("").String()},
		{head.XForwardedMethod, string(h.Method())},
		{head.XForwardedProto, x.Scheme()},
		{head.XForwardedHost, string(h.Host())},
		{head.XForwardedURI, string(h.Target())},
	} {
		if received := h.Value(f.known); a.TrustForwarded && len(received) > 0 {
			f.value = string(received)
		}
		q.Header.Set(f.known.String(), f.value)
	}
	return q
}

// setBody sets the body of a request without copying it: nothing writes to a buffered body.
func setBody(q *http.Request, content []byte) {
	if len(content) == 0 {
		return
	}
	q.ContentLength = int64(len(content))
	q.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil } // for a retry on another connection
	q.Body, _ = q.GetBody()
}

// hopByHop are fields that concern one connection or frame one message, so they are not copied between messages.
var hopByHop = map[string]bool{
	"Connection": true, "Content-Length": true, "Expect": true, "Http2-Settings": true, "Keep-Alive": true, "Proxy-Authenticate": true,
	"Proxy-Authentication-Info": true, "Proxy-Authorization": true, "Proxy-Connection": true, "Te": true, "Trailer": true, "Transfer-Encoding": true, "Upgrade": true,
}

// namedByConnection returns the fields that Connection names.
func namedByConnection(h *head.Head) (names []string) {
	for v := range h.Values("Connection") {
		for name := range bytes.SplitSeq(v, []byte{','}) {
			// A client cannot remove fields that weir itself evaluates.
			if name = head.Trim(name); len(name) > 0 && len(names) < head.MaxNominated && head.Lookup(name) == head.Other {
				names = append(names, http.CanonicalHeaderKey(string(name)))
			}
		}
	}
	return names
}

// send sends the request and waits for the response. It blocks.
func (a *forwardAuth) send(q *http.Request) (v authResponse, err error) {
	resp, err := a.client.Do(q)
	if err != nil {
		return v, err
	}
	defer resp.Body.Close()
	if v.body, err = io.ReadAll(io.LimitReader(resp.Body, a.MaxBody+1)); err != nil {
		return v, err
	}
	if int64(len(v.body)) > a.MaxBody {
		return v, errAuthTooLong
	}
	v.status, v.header = resp.StatusCode, resp.Header
	if v.status < 200 || v.status > 599 {
		return v, fmt.Errorf("%w: %d", errAuthStatus, v.status)
	}
	if location := v.header.Get("Location"); location != "" && !a.KeepLocation {
		u, err := q.URL.Parse(location)
		if err != nil {
			return v, err
		}
		v.header.Set("Location", u.String())
	}
	return v, nil
}

// finish continues or answers the client's request after the authentication server has responded or failed.
func (a *forwardAuth) finish(x *exchange.Exchange, v authResponse, failed error) {
	variables(x).Auth = v.header
	switch {
	case failed != nil:
		x.Log().Debug("authentication server failed", "middleware", a.self.Name, "error", failed)
		x.SetDetail("auth-failed")
		x.SetCause(failed)
		switch {
		case errors.Is(failed, context.DeadlineExceeded):
			x.SetDetail("auth-timeout")
		case errors.Is(failed, errAuthTooLong):
			x.SetDetail("auth-long-answer")
		case strings.Contains(failed.Error(), "response headers exceeded"): // net/http exports no error for this
			x.SetDetail("auth-long-head")
		}
		x.Reject(503, accesslog.Denied)
		return
	case v.status == 200, v.status < 300 && a.Protocol != AuthEnvoy:
		if a.admit(x, v) {
			x.Continue()
		}
		return
	}
	v, err := a.refusal(x, v)
	if err != nil {
		rejectValue(x, err)
		return
	}
	x.Deny("auth-denied", v.status, func(h *head.Head) {
		for _, name := range sortedNames(v.header) {
			if hopByHop[name] {
				continue
			}
			for _, value := range v.header[name] {
				_ = h.Add(name, value) // invalid or too long fields are skipped
			}
		}
	}, string(v.body))
}

func sortedNames(h http.Header) []string {
	names := make([]string, 0, len(h))
	for name := range h {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// admit applies the server's response to the request. If the head is full it answers 431 and returns false, because
// without these fields the backend would trust the client's own values.
func (a *forwardAuth) admit(x *exchange.Exchange, v authResponse) bool {
	h := x.Head()
	var err error
	replace := func(name string, values []string) {
		err = errors.Join(err, h.Delete(name))
		for _, value := range values {
			err = errors.Join(err, h.Add(name, value))
		}
	}
	copied := a.copiedHeaders(v)
	for _, name := range copied {
		dropLookalikes(h, name)
	}
	for _, name := range copied {
		replace(name, v.header.Values(name))
	}
	if p := a.ResponsePattern; p != nil {
		for _, name := range a.matchingHeaders(h) {
			replace(name, nil)
		}
		for _, name := range sortedNames(v.header) {
			if p.MatchString(name) && !hopByHop[name] && name != "Host" {
				replace(name, v.header[name])
			}
		}
	}
	if err != nil {
		x.SetDetail("long-head")
		x.Reject(431, accesslog.BadRequest)
		return false
	}
	if a.UserField != "" {
		x.SetUser(v.header.Get(a.UserField))
	}
	if a.passesAllCookies() && len(v.header["Set-Cookie"]) > 0 {
		x.SetValue(a.self, v.header["Set-Cookie"])
	} else if len(a.Cookies) > 0 {
		cookies := slices.DeleteFunc(slices.Clone(v.header["Set-Cookie"]), func(line string) bool { return !a.passesCookie(line) })
		if len(v.header["Set-Cookie"]) > 0 {
			x.SetValue(a.self, cookies)
		}
	}
	return true
}

// matchingHeaders returns the names of the request headers that match ResponsePattern.
func (a *forwardAuth) matchingHeaders(h *head.Head) (names []string) {
	p := a.ResponsePattern
	if p == nil {
		return nil
	}
	for name := range h.All() {
		n := http.CanonicalHeaderKey(string(name))
		if (p.MatchString(n) || p.MatchString(http.CanonicalHeaderKey(foldHeader(n)))) && !hopByHop[n] && n != "Host" {
			names = append(names, n)
		}
	}
	return names
}

// passesCookie reports whether the cookie of a Set-Cookie line is passed from the authentication server to the client.
func (a *forwardAuth) passesCookie(line string) bool {
	name, _, _ := strings.Cut(line, "=")
	return slices.Contains(a.Cookies, strings.TrimSpace(name))
}

// response adds the authentication server's cookies to the response. They replace the backend's cookies of the same
// names.
func (a *forwardAuth) response(x *exchange.Exchange) {
	cookies, ok := x.Value(a.self).([]string)
	if !ok {
		return
	}
	lines := slices.Clone(cookies)
	for v := range x.ResponseHead().Values("Set-Cookie") {
		if line := string(v); !a.passesCookie(line) {
			lines = append(lines, line)
		}
	}
	_ = x.ResponseHead().Delete("Set-Cookie")
	for _, line := range lines {
		_ = x.ResponseHead().Add("Set-Cookie", line) // invalid or too long fields are skipped
	}
}
