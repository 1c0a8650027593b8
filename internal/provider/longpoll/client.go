// Package longpoll asks HTTP APIs that can wait for a change before they answer: those of Consul and Nomad, which call this blocking queries.
package longpoll

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Options say where the API is.
type Options struct {
	Address            string                      // http://HOST:PORT, https://HOST:PORT or unix:///PATH
	Headers            http.Header                 // of each request, such as X-Consul-Token
	Username, Password string                      // for basic authentication; empty = none
	TLS                func() (*tls.Config, error) // called for each new client; nil = the defaults
	Wait               time.Duration               // longest time that a Query waits for a change; 0 = a minute
	Pace               time.Duration               // shortest average time between the requests of a Query; 0 = a second
}

const (
	defaultWait = time.Minute
	timeout     = 30 * time.Second // of an answer that does not wait for a change
	maxAnswer   = 64 << 20         // bytes
	maxHead     = 64 << 10         // bytes of header
	maxReason   = 200              // bytes of an error's text
	maxConns    = 16               // Consul accepts 200 from an address, those of other programs included
	empty       = 5                // bytes of an answer without content, such as [] or null, at most
)

// ErrNotFound is the answer that there is nothing at a path. It comes from the API itself: its header has an index.
var ErrNotFound = errors.New("not found")

// ErrFiltered is the answer that there is nothing at a path that the token may read, but something else.
var ErrFiltered = errors.New("the token may not read any of it")

// StatusError is an answer with another status than 200.
type StatusError struct {
	Code int
	Path string
	Text string // of the server
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("the answer to %s is %d: %s", e.Path, e.Code, cmp.Or(e.Text, http.StatusText(e.Code)))
}

// Client sends requests to one API. It can be used by several goroutines.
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
	transport := &http.Transport{MaxConnsPerHost: maxConns, MaxIdleConnsPerHost: maxConns, IdleConnTimeout: 2 * time.Minute, MaxResponseHeaderBytes: maxHead}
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
	// A redirect could lead the token to another server.
	c.http = &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, nil
}

// Close closes the connections that are not in use.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Get decodes the JSON at a path, whose parts are escaped, into a pointer. With nil, only the status counts.
func (c *Client) Get(ctx context.Context, path string, query url.Values, into any) error {
	_, err := c.get(ctx, path, query, timeout, into)
	return err
}

// get also returns the header with the index; empty = none.
func (c *Client) get(ctx context.Context, path string, query url.Values, limit time.Duration, into any) (index string, err error) {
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
	for name, values := range c.options.Headers {
		req.Header[name] = values
	}
	if c.options.Username != "" {
		req.SetBasicAuth(c.options.Username, c.options.Password)
	}
	return req, nil
}

// read returns what an answer says.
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
	body := &io.LimitedReader{R: resp.Body, N: maxAnswer}
	if into != nil {
		err = json.NewDecoder(body).Decode(into)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, body) // the connection can be used again
	}
	switch {
	case body.N == 0:
		return "", fmt.Errorf("the answer to %s has more than %d MiB", path, maxAnswer>>20)
	case err != nil:
		return "", fmt.Errorf("the answer to %s is not valid: %w", path, err)
	case filtered && maxAnswer-body.N <= empty:
		return index, ErrFiltered
	}
	return index, nil
}
