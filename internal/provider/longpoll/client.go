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
	"strings"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

// Options configure a [Client].
type Options struct {
	Address            string                      // http://HOST:PORT, https://HOST:PORT or unix:///PATH
	Headers            http.Header                 // sent with every request, such as X-Consul-Token
	Username, Password string                      // optional, for basic authentication
	TLS                func() (*tls.Config, error) // called for each new client; nil means the defaults
	Wait               time.Duration               // maximum time that a Query blocks; zero means a minute
	Pace               time.Duration               // minimum average time between requests; zero means a second
}

const (
	defaultWait  = time.Minute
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
	http    *http.Client
	base    string
	options Options
}

// New returns a client. It does not connect yet.
func New(o Options) (*Client, error) {
	u, err := url.Parse(o.Address)
	if err != nil || u.Host == "" && (u.Scheme != "unix" || u.Path == "") {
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
	c.options.Wait, c.options.Pace = cmp.Or(o.Wait, defaultWait), cmp.Or(o.Pace, defaultPace)
	c.http = httpclient.New(transport)
	return c, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Get decodes the JSON at an escaped path into a pointer. If into is nil, it only checks the status.
func (c *Client) Get(ctx context.Context, path string, query url.Values, into any) error {
	_, err := c.get(ctx, path, query, timeout, into)
	return err
}

// get is like Get, and also returns the index header, if there is one.
func (c *Client) get(ctx context.Context, path string, query url.Values, limit time.Duration,
	into any) (index string, err error) {
	within, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := c.request(within, path, query)
	if err != nil {
		return "", err
	}
	resp, err := c.http.Do(req)
	if err == nil {
		defer resp.Body.Close()
		index, err = read(resp, path, into)
	}
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		return "", fmt.Errorf("no complete answer to %s within %s", path, limit)
	}
	if wrapped := new(url.Error); errors.As(err, &wrapped) {
		err = wrapped.Err // without the URL
	}
	return index, err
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

// read checks and decodes a response.
func read(resp *http.Response, path string, into any) (index string, err error) {
	index = cmp.Or(resp.Header.Get("X-Consul-Index"), resp.Header.Get("X-Nomad-Index"))
	filtered := resp.Header.Get("X-Consul-Results-Filtered-By-ACLs") == "true"
	switch {
	case resp.StatusCode == http.StatusNotFound && index != "" && filtered:
		return index, ErrFiltered
	case resp.StatusCode == http.StatusNotFound && index != "":
		return index, ErrNotFound
	case resp.StatusCode != http.StatusOK:
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason))
		return "", &StatusError{resp.StatusCode, path, strings.TrimSpace(string(reason))}
	case cmp.Or(resp.Header.Get("X-Consul-KnownLeader"), resp.Header.Get("X-Nomad-KnownLeader")) == "false":
		return "", errors.New("the servers have no leader, so their answer may be old")
	}
	body := &io.LimitedReader{R: resp.Body, N: maxResponse}
	if into != nil {
		err = json.NewDecoder(body).Decode(into)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, body) // allows reuse of the connection
	}
	switch {
	case body.N == 0:
		return "", fmt.Errorf("the answer to %s has more than %d MiB", path, maxResponse>>20)
	case err != nil:
		return "", fmt.Errorf("the answer to %s is not valid: %w", path, err)
	case filtered && maxResponse-body.N <= maxEmptySize:
		return index, ErrFiltered
	}
	return index, nil
}

// streamTimeout is the idle timeout of a stream. Nomad sends {} every few seconds.
const streamTimeout = 2 * time.Minute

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
