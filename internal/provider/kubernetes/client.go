// Package kubernetes watches the objects of a Kubernetes cluster through its HTTP API, and writes their status.
//
// It uses client-go for kubeconfig files and authentication. It avoids client-go's informers and types, which would
// make the binary much larger and use ten times the memory.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	timeout   = 30 * time.Second // for requests other than lists and watches
	maxObject = 16 << 20         // bytes per object or event; the API server accepts objects of 3 MiB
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
	config         *Config
	maxBackoff     time.Duration // maximum backoff
	watchInterval  time.Duration // minimum time between the starts of two watches
	releaseTimeout time.Duration // for releasing a lease
	pingInterval   time.Duration
	maxObject      int
	http2          atomic.Bool // the last response used HTTP/2

	mu   sync.Mutex
	conn *connection // nil if the next request must reload the credentials and reconnect
}

// New returns a client. It does not connect yet.
func New(c *Config) *Client {
	return &Client{
		config: c, maxBackoff: maxBackoff, watchInterval: watchInterval, releaseTimeout: releaseTimeout,
		pingInterval: pingInterval, maxObject: maxObject,
	}
}

// SetPingInterval makes the client notice a silent server within twice the interval. Call it before the first request.
func (c *Client) SetPingInterval(d time.Duration) { c.pingInterval = d }

// connect returns the current connection, or loads the credentials for a new one.
func (c *Client) connect() (*connection, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		return c.conn, nil
	}
	var err error
	c.conn, err = newConnection(c.config, c.pingInterval)
	return c.conn, err
}

// discard discards a failed connection, unless it has been replaced already, so that the credentials are reloaded.
func (c *Client) discard(failed *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == failed {
		c.conn = nil
	}
	failed.transport.CloseIdleConnections()
}

// send returns the response to a request if its status is 2xx. The caller must close the body.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, contentType string,
	body []byte) (*http.Response, error) {
	conn, err := c.connect()
	if err != nil {
		return nil, err
	}
	target := conn.server + path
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
	resp, err := conn.do(req)
	if err != nil {
		c.discard(conn)
		if wrapped := new(url.Error); errors.As(err, &wrapped) {
			err = wrapped.Err // without the URL
		}
		return nil, err
	}
	c.http2.Store(resp.ProtoMajor == 2)
	if resp.StatusCode == http.StatusUnauthorized { // also the response to an expired client certificate
		defer c.discard(conn)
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
		_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxObject))
		return err
	}
	return json.NewDecoder(io.LimitReader(resp.Body, maxObject)).Decode(into)
}

// Patch applies a JSON merge patch to the object at path. A list in the patch replaces the whole list.
func (c *Client) Patch(ctx context.Context, path string, patch any) error {
	return c.call(ctx, http.MethodPatch, path, "application/merge-patch+json", patch, nil)
}

// Create adds an object to the collection at path.
func (c *Client) Create(ctx context.Context, path string, object any) error {
	return c.call(ctx, http.MethodPost, path, "application/json", object, nil)
}
