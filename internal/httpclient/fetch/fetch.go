// Package fetch polls a document at a URL with conditional requests.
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

	"github.com/weirlb/weir/internal/httpclient"
)

const (
	maxRedirects = 3       // per request
	maxValidator = 1 << 10 // bytes; a longer ETag or Last-Modified is ignored
)

// Options configure a [Fetcher].
type Options struct {
	URL      *url.URL      // http or https
	Content  string        // describes the document in messages, such as "a list of endpoints"
	Headers  http.Header   // sent only to the host of URL; Host overrides the Host header
	TLS      *tls.Config   // for https; nil means the system's CAs
	MaxBytes int64         // a longer document is truncated to MaxBytes+1, so that the caller can detect it
	Idle     time.Duration // how long an idle connection stays open; at least a minute
}

// Fetcher fetches one document. It is not safe for concurrent use.
//
// It sends the ETag and Last-Modified of the last accepted response, so that the server can respond with 304. Redirects
// must not change the scheme. Proxies are not used.
type Fetcher struct {
	options Options
	client  *http.Client
	last    validators // from the last response; reset after a failure to force a full response
}

// validators are the validators of a response (RFC 9110, section 8.8). They apply only to its URL.
type validators struct {
	url           string
	etag, changed string // ETag and Last-Modified; may be empty
}

// New returns a Fetcher. It does not connect yet.
func New(o Options) *Fetcher {
	// net/http starts the idle timer before it delivers a response without a body, such as 304. If the timer expires
	// first, the request fails.
	idle := max(o.Idle, time.Minute)
	transport := &http.Transport{
		TLSClientConfig: o.TLS.Clone(), MaxIdleConns: 1 + maxRedirects, IdleConnTimeout: idle,
		Protocols: new(http.Protocols),
	}
	transport.Protocols.SetHTTP1(true)
	f := &Fetcher{options: o, client: httpclient.New(transport)}
	f.client.CheckRedirect = f.redirect
	return f
}

// Close closes idle connections.
func (f *Fetcher) Close() { f.client.CloseIdleConnections() }

// Get fetches the document and passes it to use, unless it has not changed since use last accepted it. It fails if use
// fails, if the status is neither 200 nor 304, or if the response is late or incomplete.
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

// validator returns a header's value, or "" if it is so long that a server might reject a request with it.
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

// setHeaders sets the request's headers. The configured headers may contain credentials, so only the configured host
// gets them. Validators are sent only to the URL that they came from.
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

// redirect implements http.Client.CheckRedirect.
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
