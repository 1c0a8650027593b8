// Package fetch reads a document from a URL again and again. The server need not send it anew while it is the same.
package fetch

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

const (
	maxRedirects = 3        // for one request
	maxHead      = 64 << 10 // bytes of response header
	maxValidator = 1 << 10  // bytes of an ETag or Last-Modified that is used
)

// Options say which document is read.
type Options struct {
	URL      *url.URL      // http or https
	Content  string        // what the document is, for messages, such as "a list of endpoints"
	Headers  http.Header   // sent to the host of URL only; Host sets that of the requests
	TLS      *tls.Config   // for https; nil = the system's certificate authorities
	MaxBytes int64         // of the document; of a longer one, one byte more is read
	Idle     time.Duration // how long the connection is kept without a request
}

// Fetcher reads one document. It is used by one goroutine.
//
// It sends the ETag and Last-Modified of the last good response, so that the server can reply with 304. Redirects must not change the scheme.
// Proxies are not used.
type Fetcher struct {
	options Options
	client  *http.Client
	last    validators // of the last response; zero after a failure, to get a full response
}

// validators are the validators of a response (RFC 9110, section 8.8). They are valid for its URL only.
type validators struct {
	url           string
	etag, changed string // ETag and Last-Modified; may be empty
}

// New returns a Fetcher. It does not connect yet.
func New(o Options) *Fetcher {
	f := &Fetcher{options: o}
	transport := &http.Transport{
		TLSClientConfig: o.TLS.Clone(), MaxResponseHeaderBytes: maxHead,
		MaxIdleConns: 1 + maxRedirects, IdleConnTimeout: o.Idle,
		Protocols: new(http.Protocols),
	}
	transport.Protocols.SetHTTP1(true)
	f.client = &http.Client{Transport: transport, CheckRedirect: f.redirect}
	return f
}

// Close closes idle connections.
func (f *Fetcher) Close() { f.client.CloseIdleConnections() }

// Get sends a request and passes the document to use, unless it is still the one that use has accepted last. Any status other than 200 and 304,
// and a response that is late or incomplete, is an error, as is what use returns.
func (f *Fetcher) Get(ctx context.Context, timeout time.Duration, use func(document []byte) error) error {
	err := f.get(ctx, timeout, use)
	if err != nil {
		f.last = validators{}
	}
	return err
}

func (f *Fetcher) get(ctx context.Context, timeout time.Duration, use func(document []byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, f.options.URL.String(), nil)
	if err != nil {
		return f.failure(err, timeout)
	}
	req.Host = f.options.Headers.Get("Host") // if empty, the host of the URL
	f.setHeaders(req)
	resp, err := f.client.Do(req)
	if err != nil {
		return f.failure(err, timeout)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusNotModified && f.last.appliesTo(resp.Request):
		return nil
	case resp.StatusCode != http.StatusOK:
		return f.failure(fmt.Errorf("status %d, not 200 with %s", resp.StatusCode, f.options.Content), timeout)
	}
	document, err := io.ReadAll(io.LimitReader(resp.Body, f.options.MaxBytes+1))
	if err != nil {
		return f.failure(fmt.Errorf("incomplete response: %w", err), timeout)
	}
	if err := use(document); err != nil {
		return err
	}
	f.last = validators{
		url:  resp.Request.URL.String(),
		etag: validator(resp.Header, "ETag"), changed: validator(resp.Header, "Last-Modified"),
	}
	return nil
}

// validator returns a header field; empty if it is so long that a server could reject requests with it.
func validator(h http.Header, name string) string {
	v := h.Get(name)
	if len(v) > maxValidator {
		return ""
	}
	return v
}

// appliesTo reports whether a request was sent with these validators.
func (s validators) appliesTo(req *http.Request) bool {
	return (s.etag != "" || s.changed != "") && s.url == req.URL.String()
}

// setHeaders sets the request's headers. Configured ones may contain credentials, so only the configured host gets them.
// Validators are sent only to the URL that they came from.
func (f *Fetcher) setHeaders(req *http.Request) {
	req.Header = http.Header{"User-Agent": {"weir"}, "Accept": {"application/json, application/yaml"}}
	if req.URL.Host == f.options.URL.Host {
		for name, values := range f.options.Headers {
			req.Header[http.CanonicalHeaderKey(name)] = values
		}
	}
	if !f.last.appliesTo(req) {
		return
	}
	if f.last.etag != "" {
		req.Header.Set("If-None-Match", f.last.etag)
	}
	if f.last.changed != "" {
		req.Header.Set("If-Modified-Since", f.last.changed)
	}
}

// redirect checks a redirect to req. via are the requests before it.
func (f *Fetcher) redirect(req *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fmt.Errorf("more than %d redirects: configure the final URL", maxRedirects)
	}
	if req.URL.Scheme != f.options.URL.Scheme {
		const hint = "configure the new URL"
		return fmt.Errorf("redirect from %s to %.128q: %s", f.options.URL.Scheme, req.URL.Scheme, hint)
	}
	f.setHeaders(req)
	return nil
}

// Name returns a URL without user, password and query, which may be secret.
func Name(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// failure wraps an error. It removes the URL that http.Client adds, which may contain a password.
func (f *Fetcher) failure(err error, timeout time.Duration) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: no complete response within %v: %w", Name(f.options.URL), timeout, err)
	}
	return fmt.Errorf("%s: %w", Name(f.options.URL), err)
}
