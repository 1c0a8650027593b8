package admin

import (
	"bytes"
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

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/localsocket"
)

// ErrUnreachable is wrapped by every error that means that the admin endpoint could not be reached.
var ErrUnreachable = errors.New("the admin endpoint does not respond")

// APIError is an error response.
type APIError struct {
	Status  int    // HTTP status
	Message string // error message from the response
}

func (e *APIError) Error() string { return e.Message }

// maxAnswer is the maximum size of a response.
const maxAnswer = 64 << 20

// Client is a client for the admin API.
type Client struct {
	address string // as given, for messages
	base    string
	token   string
	node    string // see OnNode
	http    *http.Client
}

// ClientOptions says how a client logs in.
type ClientOptions struct {
	Token string      // empty = none
	TLS   *tls.Config // CAs and client certificate; nil = no TLS, unless the address is a URL with https
}

// NewClient returns a client for an admin address: ip:port, unix:/path, or a URL with http or https.
func NewClient(address string) (*Client, error) { return NewClientWith(address, ClientOptions{}) }

// NewClientWith is like NewClient, but for an endpoint that needs a login or TLS.
func NewClientWith(address string, o ClientOptions) (*Client, error) {
	c := &Client{address: address, base: "http://" + address, token: o.Token}
	if o.TLS != nil {
		c.base = "https://" + address
	}
	transport := &http.Transport{
		Proxy: nil, DialContext: (&net.Dialer{Timeout: 3 * time.Second}).DialContext,
		TLSClientConfig: o.TLS, TLSHandshakeTimeout: 5 * time.Second,
	}
	c.http = httpclient.FollowingRedirects(transport)
	switch path, isUnix := unixPath(address); {
	case isUnix && path == "":
		return nil, fmt.Errorf("admin address %q has no socket path", address)
	case isUnix:
		c.base = "http://localhost"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "unix", path)
		}
	case strings.Contains(address, "://"):
		c.base = strings.TrimSuffix(address, "/")
	case strings.HasPrefix(address, ":"):
		c.base = strings.Replace(c.base, "://", "://localhost", 1)
	}
	u, err := url.Parse(c.base)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, fmt.Errorf("admin address %q is none of ip:port, unix:/path, http://host:port", address)
	}
	return c, nil
}

// OnNode returns a client whose queries another node of the cluster answers. It cannot send commands. An empty
// name means the node at the address.
func (c *Client) OnNode(name string) *Client {
	remote := *c
	remote.node = name
	return &remote
}

// WhoAmI fetches the logged-in user.
func (c *Client) WhoAmI(ctx context.Context) (*WhoAmI, error) {
	return get[*WhoAmI](ctx, c, "/api/v1/whoami")
}

// Status fetches the summary.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return get[*Status](ctx, c, "/api/v1/status")
}

// Entrypoints fetches the entrypoints.
func (c *Client) Entrypoints(ctx context.Context) ([]Entrypoint, error) {
	return get[[]Entrypoint](ctx, c, "/api/v1/entrypoints")
}

// Routers fetches the routers.
func (c *Client) Routers(ctx context.Context) ([]Router, error) {
	return get[[]Router](ctx, c, "/api/v1/routers")
}

// Services fetches the services.
func (c *Client) Services(ctx context.Context) ([]Service, error) {
	return get[[]Service](ctx, c, "/api/v1/services")
}

// Backends fetches the backends of a service and protocol (tcp, udp or http). Empty means all.
func (c *Client) Backends(ctx context.Context, service, protocol string) ([]Backend, error) {
	return get[[]Backend](ctx, c, "/api/v1/backends?"+ofService(service, protocol))
}

// Sources fetches the discovery sources of a service and protocol. Empty means all.
func (c *Client) Sources(ctx context.Context, service, protocol string) ([]Source, error) {
	return get[[]Source](ctx, c, "/api/v1/sources?"+ofService(service, protocol))
}

// ofService returns the query parameters for a service and a protocol; empty ones are omitted.
func ofService(service, protocol string) string {
	q := url.Values{}
	if service != "" {
		q.Set("service", service)
	}
	if protocol != "" {
		q.Set("protocol", protocol)
	}
	return q.Encode()
}

// Cluster fetches the state of the cluster. It returns an *APIError with status 404 if there is none.
func (c *Client) Cluster(ctx context.Context) (*Cluster, error) {
	return get[*Cluster](ctx, c, "/api/v1/cluster")
}

// Members fetches the members of the cluster. It returns an *APIError with status 404 if there is none.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	return get[[]Member](ctx, c, "/api/v1/members")
}

// Orders fetches the active overrides.
func (c *Client) Orders(ctx context.Context) ([]StandingOrder, error) {
	return get[[]StandingOrder](ctx, c, "/api/v1/orders")
}

// Order drains a backend or a service on all nodes, undoes that, or sets its weight. It returns an *APIError with
// status 404 if there is no such backend or service, and 422 if the command is not possible.
func (c *Client) Order(ctx context.Context, o Order) (*Ordered, error) {
	var done Ordered
	path, body := "/api/v1/weight", any(Weight{o.Service, o.Protocol, o.Backend, o.Weight, o.By, o.Share, o.Steps})
	if o.Drain != nil {
		path, body = "/api/v1/undrain", Drain{o.Service, o.Protocol, o.Backend, o.By, o.Over.Seconds()}
		if *o.Drain {
			path = "/api/v1/drain"
		}
	}
	err := c.do(ctx, http.MethodPost, path, body, &done)
	return &done, err
}

// Keys fetches the fingerprints of the keys that encrypt traffic between the nodes.
func (c *Client) Keys(ctx context.Context) (*Keys, error) {
	return get[*Keys](ctx, c, "/api/v1/keys")
}

// ChangeKeys changes the keys on all nodes.
func (c *Client) ChangeKeys(ctx context.Context, change KeyChange) (*Keys, error) {
	var k Keys
	err := c.do(ctx, http.MethodPost, "/api/v1/keys", change, &k)
	return &k, err
}

// Config fetches the effective configuration as JSON.
func (c *Client) Config(ctx context.Context) (json.RawMessage, error) {
	return get[json.RawMessage](ctx, c, "/api/v1/config")
}

// SetLogLevelFor is like SetLogLevel, but weir restores the configured level after d, unless d is zero.
func (c *Client) SetLogLevelFor(ctx context.Context, level string, d time.Duration) error {
	return c.do(ctx, http.MethodPost, "/api/v1/log-level", LogLevel{Level: level, Seconds: d.Seconds()}, new(LogLevel))
}

// SetLogLevel sets the log level: debug, info, warn or error.
func (c *Client) SetLogLevel(ctx context.Context, level string) error {
	return c.do(ctx, http.MethodPost, "/api/v1/log-level", LogLevel{Level: level}, &LogLevel{})
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	var v T
	err := c.do(ctx, http.MethodGet, path, nil, &v)
	return v, err
}

// do sends a request and decodes the response.
func (c *Client) do(ctx context.Context, method, path string, body, into any) error {
	_, err := c.exchange(ctx, method, path, body, into)
	return err
}

// exchange is like do, but also returns the header of the response. Unknown keys are ignored, because client and server
// may have different versions.
func (c *Client) exchange(ctx context.Context, method, path string, body, into any) (http.Header, error) {
	if c.node != "" {
		path = remotePath + "?" + queryOf("node", c.node, "path", path)
	}
	var payload io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		payload = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, payload)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, text, err := c.send(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, retryLocally(ctx, resp, c.apiError(resp.StatusCode, text), func(local *Client) error {
			return local.do(ctx, method, path, body, into)
		})
	}
	if err := json.Unmarshal(text, into); err != nil {
		return nil, fmt.Errorf("%s is not the admin endpoint of weir: %w", c.address, err)
	}
	return resp.Header, nil
}

// send logs in, sends a request and returns the response with its body, which is closed.
func (c *Client) send(req *http.Request) (resp *http.Response, text []byte, err error) {
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if isMarked() {
		req.Header.Set(processSecretHeader, processSecret)
	}
	resp, err = c.http.Do(req)
	if err != nil {
		return nil, nil, c.unreachable(err)
	}
	defer resp.Body.Close()
	if text, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer)); err != nil {
		return nil, nil, c.unreachable(err)
	}
	return resp, text, nil
}

// unreachable returns an error with hints.
func (c *Client) unreachable(err error) error {
	var inner *url.Error
	if errors.As(err, &inner) {
		err = inner.Err // without the URL, which adds nothing
	}
	return fmt.Errorf("%w at %s (%w): check that weir is running and that this is its admin.address, or set --admin", ErrUnreachable, c.address, err)
}

func (c *Client) apiError(status int, text []byte) error {
	var p problem
	if json.Unmarshal(text, &p) == nil && p.Error != "" {
		return &APIError{status, p.Error}
	}
	if strings.Contains(string(text), "HTTPS server") { // from net/http
		return &APIError{status, c.address + " requires TLS: set --ca-file, or use a URL with https"}
	}
	return &APIError{status, fmt.Sprintf("%s returned %d %s: check that it is the admin endpoint of weir", c.address, status, http.StatusText(status))}
}

// retryLocally repeats a command on the local socket that a refusal names. It returns refused if the socket is on
// another host, or does not admit this user.
func retryLocally(ctx context.Context, resp *http.Response, refused error, send func(*Client) error) error {
	name := resp.Header.Get(localHeader)
	if !localsocket.IsName(name) || !isLocalCommand(resp.Request) {
		return refused
	}
	local, err := NewClient("unix:" + name)
	if err != nil {
		return refused
	}
	defer local.http.CloseIdleConnections()
	err = send(local)
	if errors.Is(err, ErrUnreachable) && ctx.Err() == nil {
		return refused
	}
	return err
}
