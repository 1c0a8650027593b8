// Package longpoll is a client for the blocking queries of Consul and Nomad, which respond when something changes.
package longpoll

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

// Options configure a [Client].
type Options struct {
	Address            string                      // http://HOST:PORT, https://HOST:PORT or unix:///PATH
	Headers            http.Header                 // sent with every request, such as X-Nomad-Token
	Username, Password string                      // optional, for basic authentication
	TLS                func() (*tls.Config, error) // called for each new client; nil means the defaults
	Wait               time.Duration               // maximum time that a Query blocks; zero means MaxWait
	Pace               time.Duration               // minimum average time between requests; zero means a second
	AllowNoLeader      bool                        // accept responses from servers that have no leader
}

// MaxWait is the longest Options.Wait with which a stalled connection is noticed within 45 seconds.
const MaxWait = 25 * time.Second

const (
	waitGrace    = 15 * time.Second // a blocking request that ends this much too late has stalled
	timeout      = 30 * time.Second // for a request that does not block
	maxResponse  = 64 << 20         // bytes
	maxReason    = 200              // bytes of an error message
	maxConns     = 16               // Consul accepts 200 per address, shared with other programs
	maxEmptySize = 5                // maximum bytes of an empty result, such as [] or null
)

// ErrNotFound reports a 404 response with an index, which shows that it comes from the API and not from a proxy.
var ErrNotFound = errors.New("not found")

// ErrFiltered reports that ACLs have removed all results from a response.
var ErrFiltered = errors.New("the token may not read any of it")

// StatusError is a response with a status other than 200.
type StatusError struct {
	Code int
	Path string
	Text string // the server's message
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("the answer to %s is %d: %s", e.Path, e.Code, cmp.Or(e.Text, http.StatusText(e.Code)))
}

// Forbidden reports whether err is a response with the status 403.
func Forbidden(err error) bool {
	status, ok := errors.AsType[*StatusError](err)
	return ok && status.Code == http.StatusForbidden
}

// Params returns the query parameters whose value is not empty, and the flags that are set.
func Params(values map[string]string, flags map[string]bool) url.Values {
	query := make(url.Values)
	for name, value := range values {
		if value != "" {
			query.Set(name, value)
		}
	}
	for name, set := range flags {
		if set {
			query.Set(name, "")
		}
	}
	return query
}

// Client sends requests to one API. It is safe for concurrent use.
type Client struct {
	http      *http.Client
	transport *http.Transport
	base      string
	options   Options
}

// New returns a client. It does not connect yet.
func New(o Options) (*Client, error) {
	u, err := url.Parse(o.Address)
	if err != nil || (u.Host == "" && (u.Scheme != "unix" || u.Path == "")) {
		return nil, errors.New("the address is not one such as http://127.0.0.1:8500")
	}
	const idle = 2 * time.Minute
	transport := &http.Transport{MaxConnsPerHost: maxConns, MaxIdleConnsPerHost: maxConns, IdleConnTimeout: idle}
	if o.TLS != nil {
		if transport.TLSClientConfig, err = o.TLS(); err != nil {
			return nil, err
		}
	}
	c := &Client{base: u.Scheme + "://" + u.Host, options: o}
	if u.Scheme == "unix" {
		c.base = "http://localhost"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", u.Path)
		}
	}
	c.options.Wait, c.options.Pace = cmp.Or(o.Wait, MaxWait), cmp.Or(o.Pace, defaultPace)
	c.http, c.transport = httpclient.New(transport), transport
	c.http.Transport = checkingTransport{transport}
	return c, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// HTTP returns the client and the base URL that a [Request] must use.
func (c *Client) HTTP() (client *http.Client, base string) { return c.http, c.base }

// Request sends one request with ctx, and decodes the response unless into is nil. If index is not zero, the request
// blocks for at most wait, until the server's index is higher.
type Request func(ctx context.Context, index uint64, wait time.Duration, into any) error

// Get decodes the JSON at an escaped path into a pointer. If into is nil, it only checks the status.
func (c *Client) Get(ctx context.Context, path string, query url.Values, into any) error {
	return c.Do(ctx, path, c.plainRequest(path, query), into)
}

// Do is like Get for a request that another library sends. The path is used in errors.
func (c *Client) Do(ctx context.Context, path string, send Request, into any) error {
	_, err := c.run(ctx, path, timeout, into, func(ctx context.Context) error { return send(ctx, 0, 0, into) })
	return err
}

// run calls send with a time limit, checks the response, and returns its index header, if there is one.
func (c *Client) run(ctx context.Context, path string, limit time.Duration, into any,
	send func(context.Context) error) (index string, err error) {
	r := &response{path: path, allowNoLeader: c.options.AllowNoLeader}
	r.text, _ = into.(*Text)
	within, cancel := context.WithTimeout(context.WithValue(ctx, responseKey{}, r), limit)
	defer cancel()
	err = send(within)
	if wrapped := new(url.Error); errors.As(err, &wrapped) {
		err = wrapped.Err // without the URL
	}
	if r.body != nil {
		err = r.checkBody(err)
	}
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		return "", fmt.Errorf("no complete answer to %s within %s", path, limit)
	}
	return r.index, err
}

func (c *Client) plainRequest(path string, query url.Values) Request {
	return func(ctx context.Context, index uint64, wait time.Duration, into any) error {
		values := make(url.Values)
		maps.Copy(values, query)
		if index > 0 {
			values.Set("index", strconv.FormatUint(index, 10))
			values.Set("wait", wait.String())
		}
		req, err := c.request(ctx, path, values)
		if err != nil {
			return err
		}
		resp, err := c.http.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if into != nil {
			if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
				return err
			}
		}
		_, err = io.Copy(io.Discard, resp.Body) // allows reuse of the connection
		return err
	}
}

func (c *Client) request(ctx context.Context, path string, query url.Values) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, c.options.Headers)
	if c.options.Username != "" {
		req.SetBasicAuth(c.options.Username, c.options.Password)
	}
	return req, nil
}

// streamTimeout is the idle timeout of a stream. Nomad sends {} at least every 30 seconds.
const streamTimeout = 40 * time.Second

// Stream calls each for every JSON value of a streaming response. It returns the error that ends the stream.
func (c *Client) Stream(ctx context.Context, path string, query url.Values, each func(json.RawMessage) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	errSilent := fmt.Errorf("%s has sent nothing for %s", path, streamTimeout)
	silent := time.AfterFunc(streamTimeout, func() { cancel(errSilent) })
	defer silent.Stop()
	req, err := c.request(ctx, path, query)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return &StatusError{Code: resp.StatusCode, Path: path}
	}
	body := &io.LimitedReader{R: resp.Body}
	for decoder := json.NewDecoder(body); ; silent.Reset(streamTimeout) {
		body.N = maxResponse
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return errors.Join(context.Cause(ctx), fmt.Errorf("the stream of %s has ended: %w", path, err))
		}
		if err := each(value); err != nil {
			return fmt.Errorf("the stream of %s is not valid: %w", path, err)
		}
	}
}
