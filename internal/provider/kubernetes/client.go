// Package kubernetes watches the objects of a Kubernetes cluster through its HTTP API, and writes their status.
//
// It avoids client-go's informers, which would double the size of the binary and use ten times the memory.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

const (
	timeout  = 30 * time.Second // for requests other than lists and watches
	maxPage  = 64 << 20         // bytes per page of a list
	maxEvent = 16 << 20         // bytes per event; the API server accepts objects of 3 MiB

)

// StatusError is a response with a status other than 2xx.
type StatusError struct {
	Code int
	Path string
	Text string // the server's message
}

func (e *StatusError) Error() string {
	text := cmp.Or(e.Text, http.StatusText(e.Code))
	if e.Code == http.StatusForbidden {
		text += "; see the ClusterRole in weir's examples"
	}
	return fmt.Sprintf("%s: %d %s", e.Path, e.Code, text)
}

// codeOf returns the HTTP status behind err, or 0.
func codeOf(err error) int {
	if status, ok := errors.AsType[*StatusError](err); ok {
		return status.Code
	}
	return 0
}

// Client sends requests to an API server. It is safe for concurrent use.
type Client struct {
	config            *Config
	maxBackoff        time.Duration // maximum backoff
	watchInterval     time.Duration // minimum time between the starts of two watches
	releaseTimeout    time.Duration // for releasing a lease
	maxPage, maxEvent int

	mu   sync.Mutex
	http *http.Client // nil if the next request must reload the certificates and reconnect
}

// New returns a client. It does not connect yet.
func New(c *Config) *Client {
	return &Client{
		config: c, maxBackoff: maxBackoff, watchInterval: watchInterval, releaseTimeout: releaseTimeout,
		maxPage: maxPage, maxEvent: maxEvent,
	}
}

// client returns the HTTP client. With HTTP/1.1, each watch has its own connection, which TCP keep-alive monitors.
func (c *Client) client() (*http.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.http != nil {
		return c.http, nil
	}
	config, err := c.config.tls()
	if err != nil {
		return nil, err
	}
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 15 * time.Second, Count: 3}
	dialer := &net.Dialer{Timeout: 10 * time.Second, KeepAliveConfig: keepAlive}
	c.http = httpclient.New(&http.Transport{
		TLSClientConfig: config, DialContext: dialer.DialContext, Proxy: http.ProxyFromEnvironment,
		MaxIdleConnsPerHost: 4,
	})
	return c.http, nil
}

// discard discards a failed client, unless it has been replaced already, so that the certificates are reloaded.
func (c *Client) discard(failed *http.Client) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.http == failed && failed != nil {
		failed.CloseIdleConnections()
		c.http = nil
	}
}

// send returns the response to a request if its status is 2xx. The caller must close the body.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, contentType string,
	body []byte) (*http.Response, error) {
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	target := c.config.Server + path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "weir")
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if c.config.token != nil {
		token, err := c.config.token()
		if err != nil {
			return nil, err
		}
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
	}
	resp, err := client.Do(req)
	if err != nil {
		c.discard(client)
		if wrapped := new(url.Error); errors.As(err, &wrapped) {
			err = wrapped.Err // without the URL
		}
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		return nil, &StatusError{resp.StatusCode, path, reasonIn(resp.Body)}
	}
	return resp, nil
}

// reasonIn returns the message in an error response.
func reasonIn(body io.Reader) string {
	const maxBody, maxReason = 64 << 10, 300
	text, _ := io.ReadAll(io.LimitReader(body, maxBody))
	var status struct{ Message string }
	if json.Unmarshal(text, &status) != nil || status.Message == "" {
		status.Message = strings.TrimSpace(string(text))
	}
	return status.Message[:min(len(status.Message), maxReason)]
}

// call sends an object and decodes the response into a pointer. Either may be nil.
func (c *Client) call(ctx context.Context, method, path, contentType string, send, into any) error {
	within, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var body []byte
	if send != nil {
		var err error
		if body, err = json.Marshal(send); err != nil {
			return err
		}
	}
	resp, err := c.send(within, method, path, nil, contentType, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if into == nil {
		_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxEvent))
		return err
	}
	return json.NewDecoder(io.LimitReader(resp.Body, maxEvent)).Decode(into)
}

// Patch applies a JSON merge patch to the object at path. A list in the patch replaces the whole list.
func (c *Client) Patch(ctx context.Context, path string, patch any) error {
	return c.call(ctx, http.MethodPatch, path, "application/merge-patch+json", patch, nil)
}
