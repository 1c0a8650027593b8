package discovery

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/httpclient/fetch"
	"github.com/weirlb/weir/upstream"
)

// Defaults of HTTPOptions.
const (
	httpInterval = 30 * time.Second
	httpTimeout  = 5 * time.Second
)

const (
	httpMinBackoff = time.Second // after the first failure; doubles with each further one
	httpMaxBackoff = time.Minute
	httpJitter     = 0.1 // waits vary by this fraction, so that nodes do not send requests at the same time
)

// HTTPOptions says which URL to poll. Durations that are not positive have their default.
type HTTPOptions struct {
	URL      string        // required; http or https
	Interval time.Duration // from a response to the next request, varied by 10 %; default 30 s
	Timeout  time.Duration // for a request, including redirects and the response's body; default 5 s
	Headers  http.Header   // sent to the host of URL only
	TLS      *tls.Config   // for https; nil = the system's certificate authorities
}

// NewHTTP returns a provider that polls an HTTP server for endpoints in the format of [ParseEndpoints]. It ignores
// Content-Type and Cache-Control. It sends the ETag and Last-Modified of the last good response, so that the server can
// reply with 304. Redirects must not change the scheme. Proxies are not used.
//
// Any status other than 200 and 304, and a response that is late, too large or invalid, is a failure: the last good set
// stays in use. The provider then polls again after 1 s, and less and less often, down to once a minute.
func NewHTTP(o HTTPOptions) Provider {
	if o.Interval <= 0 {
		o.Interval = httpInterval
	}
	if o.Timeout <= 0 {
		o.Timeout = httpTimeout
	}
	p := &poller{options: o, minBackoff: httpMinBackoff, maxBackoff: httpMaxBackoff}
	p.list = p.poll
	p.url, p.urlError = parseSource(o.URL)
	if p.url != nil {
		p.known.source = "http " + fetch.Name(p.url)
	}
	p.fetcher = fetch.New(fetch.Options{
		URL: p.url, Content: "a list of endpoints", Headers: o.Headers, TLS: o.TLS, MaxBytes: maxDocument, Idle: 2 * o.Interval,
	})
	return p
}

// parseSource parses the URL. Errors do not contain it, because it may include a password.
func parseSource(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, errors.New(`discovery by HTTP: invalid URL: write it like "https://inventory.example.com/endpoints"`)
	}
	return u, nil
}

// poller is the state of a provider. It is used by Run's goroutine only.
type poller struct {
	options                HTTPOptions
	url                    *url.URL
	urlError               error          // set if the URL is invalid; url is then nil
	fetcher                *fetch.Fetcher // nil for NewPoller
	list                   func(context.Context) ([]upstream.Endpoint, error)
	minBackoff, maxBackoff time.Duration

	known    lastGood
	failures int // failures in a row
}

func (p *poller) Run(ctx context.Context, out func(Update)) {
	if p.fetcher != nil {
		defer p.fetcher.Close()
	}
	keepRunning(ctx, p.known.source, func() { p.run(ctx, out) }, func(err error) {
		u, _ := p.known.update(nil, err, time.Now())
		out(u)
	})
}

// run polls until ctx ends.
func (p *poller) run(ctx context.Context, out func(Update)) {
	for wait := time.Duration(0); backoff.Sleep(ctx, wait) == nil; {
		u, _ := p.ask(ctx)
		if ctx.Err() != nil {
			return
		}
		wait = p.wait(rand.Float64())
		u.Status.Next = u.Status.Asked.Add(wait)
		out(u)
	}
}

// ask polls once. If ctx has ended, the result must not be used.
func (p *poller) ask(ctx context.Context) (u Update, news bool) {
	endpoints, err := p.list(ctx)
	if err != nil {
		p.failures++
	} else {
		p.failures = 0
	}
	return p.known.update(endpoints, err, time.Now())
}

// wait returns the time until the next request. r is in [0, 1).
func (p *poller) wait(r float64) time.Duration {
	d := p.options.Interval
	if p.failures > 0 {
		d = backoff.Delay(p.failures, p.minBackoff, p.maxBackoff)
	}
	return d + time.Duration((2*r-1)*httpJitter*float64(d))
}

// poll sends a request and returns the endpoints.
func (p *poller) poll(ctx context.Context) ([]upstream.Endpoint, error) {
	if p.urlError != nil {
		return nil, p.urlError
	}
	endpoints := p.known.endpoints
	err := p.fetcher.Get(ctx, p.options.Timeout, func(document []byte) (err error) {
		endpoints, err = ParseEndpoints(fetch.Name(p.url), document)
		return err
	})
	return endpoints, err
}
