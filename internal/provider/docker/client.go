package docker

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/docker/go-connections/sockets"
	moby "github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"github.com/weirlb/weir/internal/httpclient"
)

// client is a connection to a daemon. Every reconnect creates a new client, which negotiates the API version again.
// It is not safe for concurrent use.
type client struct {
	options   Options
	identity  *identity
	transport *http.Transport
	settings  []moby.Opt // all options of api except the version
	api       api

	pinned      bool // DOCKER_API_VERSION sets the version
	unversioned bool // paths are sent without the version
	accepted    bool // a request has succeeded, so the form of the paths is right
	podman      bool
}

// connect creates a client and negotiates the API version. The caller must close the client.
func connect(ctx context.Context, o Options) (*client, error) {
	c, err := newClient(o)
	if err != nil {
		return nil, err
	}
	if err := c.negotiate(ctx); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func newClient(o Options) (*client, error) {
	u, err := url.Parse(o.Endpoint)
	if err != nil {
		return nil, err
	}
	c := &client{options: o, identity: o.identity, transport: new(http.Transport)}
	if c.identity == nil {
		c.identity = processIdentity()
	}
	if c.transport.TLSClientConfig, err = o.tlsConfig(u); err != nil {
		return nil, err
	}
	network, address, scheme := "tcp", u.Host, "http"
	if u.Scheme == "unix" {
		network, address = "unix", u.Path
	}
	if c.transport.TLSClientConfig != nil {
		scheme = "https"
	}
	if err := sockets.ConfigureTransport(c.transport, network, address); err != nil {
		return nil, err
	}
	c.transport.Proxy = nil // Docker gives containers an HTTP_PROXY that cannot reach a local socket proxy
	httpClient := httpclient.FollowingRedirects(c.transport)
	httpClient.Transport = interceptor{c.transport}
	c.settings = []moby.Opt{
		moby.WithHost(network + "://" + address), // accepts only an http.Transport, so it must precede WithHTTPClient
		moby.WithHTTPClient(httpClient),
		moby.WithScheme(scheme),
	}
	if o.Username != "" {
		credentials := base64.StdEncoding.EncodeToString([]byte(o.Username + ":" + o.Password))
		c.settings = append(c.settings,
			moby.WithHTTPHeaders(map[string]string{"Authorization": "Basic " + credentials}))
	}
	version := strings.TrimSpace(os.Getenv(moby.EnvOverrideAPIVersion))
	c.pinned = version != ""
	if err := c.use(version); err != nil {
		return nil, fmt.Errorf("cannot use DOCKER_API_VERSION: %w; set it to a version such as 1.44, or unset it", err)
	}
	return c, nil
}

func (c *client) close() { c.transport.CloseIdleConnections() }

// use sets the API version of later requests. An empty version is left to negotiate.
func (c *client) use(version string) error {
	library, err := moby.New(append(c.settings, moby.WithAPIVersion(version))...)
	if err == nil {
		c.api = apiOf(library)
	}
	return err
}

// negotiate asks /_ping for the API version. Socket proxies may refuse that path; send then finds the version.
func (c *client) negotiate(ctx context.Context) error {
	if c.pinned {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.timeout())
	defer cancel()
	x := new(exchange)
	ping, err := c.api.Ping(x.attach(ctx), moby.PingOptions{NegotiateAPIVersion: true})
	switch {
	case err == nil:
		c.unversioned = ping.APIVersion == "" // a server that reports no version may not accept one
		return nil
	case ctx.Err() != nil:
		return c.failure(x, ctx.Err())
	case x.status == http.StatusOK && c.use(ping.APIVersion) == nil:
		return nil // older than the library supports, but the fields that weir reads exist since API 1.24
	}
	return c.use(moby.MaxAPIVersion)
}

// send performs a request through call. It retries with another API version if the daemon asks for one. Socket proxies
// allow paths either with or without a version, so it tries both forms until one is accepted.
func (c *client) send(ctx context.Context, call func(context.Context, *exchange) error) (*exchange, error) {
	var refusal error
	for renegotiated := false; ; {
		x := &exchange{unversioned: c.unversioned}
		err := call(x.attach(ctx), x)
		if x.status == http.StatusOK {
			c.accepted, c.podman = true, c.podman || x.header.Get("Libpod-Api-Version") != ""
			return x, nil
		}
		failure := c.failure(x, err)
		if version := c.wantedVersion(x, err); version != "" && !c.pinned && !renegotiated && c.use(version) == nil {
			renegotiated = true
			continue
		}
		switch {
		case !refused(failure) || c.accepted:
			return nil, failure
		case refusal != nil:
			c.unversioned = !c.unversioned
			return nil, refusal
		}
		refusal, c.unversioned = failure, !c.unversioned
	}
}

var supportedVersion = regexp.MustCompile(`(?:Minimum|Maximum) supported API version is (\d+\.\d+)`)

// wantedVersion returns a version that the daemon supports if it has rejected the request's version, or else "".
func (c *client) wantedVersion(x *exchange, err error) string {
	if x.status != http.StatusBadRequest || err == nil {
		return ""
	}
	if match := supportedVersion.FindStringSubmatch(err.Error()); match != nil {
		return match[1]
	}
	if newest := x.header.Get("Api-Version"); newest != "" && versions.LessThan(newest, c.api.ClientVersion()) {
		return newest
	}
	return ""
}

// read performs a request by calling call, and passes the response body to decode instead of the library.
func (c *client) read(ctx context.Context, call func(context.Context) error, decode func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.timeout())
	defer cancel()
	x, err := c.send(ctx, func(ctx context.Context, x *exchange) error {
		x.keepBody = true
		return call(ctx)
	})
	if err != nil {
		return err
	}
	defer x.body.Close()
	err = decode(x.body)
	switch {
	case err == nil:
		_, _ = io.CopyN(io.Discard, x.body, 512) // the connection is reused only after the end of the body
		return nil
	case ctx.Err() != nil:
		return c.failure(x, ctx.Err())
	}
	return &decodeError{path: x.path, err: err}
}

// api holds the methods of Docker's client library that weir calls, all of which only read. A field of type
// *moby.Client would make the linker keep every method of the library.
type api struct {
	ClientVersion    func() string
	Ping             func(context.Context, moby.PingOptions) (moby.PingResult, error)
	Events           func(context.Context, moby.EventsListOptions) moby.EventsResult
	ContainerList    func(context.Context, moby.ContainerListOptions) (moby.ContainerListResult, error)
	ContainerInspect func(context.Context, string, moby.ContainerInspectOptions) (moby.ContainerInspectResult, error)
	ServiceList      func(context.Context, moby.ServiceListOptions) (moby.ServiceListResult, error)
	TaskList         func(context.Context, moby.TaskListOptions) (moby.TaskListResult, error)
	NodeList         func(context.Context, moby.NodeListOptions) (moby.NodeListResult, error)
	NetworkList      func(context.Context, moby.NetworkListOptions) (moby.NetworkListResult, error)
}

func apiOf(c *moby.Client) api {
	return api{
		ClientVersion: c.ClientVersion, Ping: c.Ping, Events: c.Events,
		ContainerList: c.ContainerList, ContainerInspect: c.ContainerInspect,
		ServiceList: c.ServiceList, TaskList: c.TaskList, NodeList: c.NodeList, NetworkList: c.NetworkList,
	}
}
