// Package httpclient creates the HTTP clients with which weir calls other systems, so that all of them have limits.
package httpclient

import (
	"cmp"
	"net/http"
	"time"
)

// Defaults for the limits that a transport leaves unset.
const (
	maxHeaderBytes   = 64 << 10
	handshakeTimeout = 10 * time.Second
	idleTimeout      = time.Minute
)

// New returns a client for a transport, after setting the transport's missing limits. The client returns a redirect
// instead of following it, because a redirect could send credentials elsewhere. The context of each request must limit
// its duration.
func New(t *http.Transport) *http.Client {
	c := FollowingRedirects(t)
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}

// FollowingRedirects is like New, but the client follows up to ten redirects.
func FollowingRedirects(t *http.Transport) *http.Client {
	t.MaxResponseHeaderBytes = cmp.Or(t.MaxResponseHeaderBytes, maxHeaderBytes)
	t.TLSHandshakeTimeout = cmp.Or(t.TLSHandshakeTimeout, handshakeTimeout)
	t.IdleConnTimeout = cmp.Or(t.IdleConnTimeout, idleTimeout)
	return &http.Client{Transport: t}
}
