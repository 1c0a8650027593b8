package kubernetes

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/panics"
)

const (
	pingInterval  = 15 * time.Second // an HTTP/2 connection gets a ping after this much silence, and as long to respond
	headerTimeout = 40 * time.Second
)

// connection sends requests with one set of credentials.
type connection struct {
	http      *http.Client
	transport *http.Transport
	server    string
	tokenFile string // read for each request, because tokens are rotated; may be empty
}

// newConnection combines client-go's TLS settings and authentication with a transport that has weir's limits.
func newConnection(r *rest.Config, ping time.Duration) (*connection, error) {
	c := &connection{server: r.Host, tokenFile: r.BearerTokenFile}
	r.BearerTokenFile = ""
	if err := readTLSFiles(&r.TLSClientConfig); err != nil {
		return nil, err
	}
	settings, err := r.TransportConfig()
	if err != nil {
		return nil, err
	}
	c.transport = &http.Transport{
		DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext, Proxy: http.ProxyFromEnvironment,
		MaxIdleConnsPerHost: 4, ResponseHeaderTimeout: headerTimeout,
		ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: ping, PingTimeout: ping},
	}
	if settings.Proxy != nil {
		c.transport.Proxy = settings.Proxy
	}
	if c.transport.TLSClientConfig, err = transport.TLSConfigFor(settings); err != nil {
		return nil, err
	}
	c.http = httpclient.New(c.transport)
	if c.http.Transport, err = transport.HTTPWrappersForConfig(settings, c.transport); err != nil {
		return nil, err
	}
	return c, nil
}

// readTLSFiles replaces the names of files with their content, in whichever encoding they were saved.
func readTLSFiles(t *rest.TLSClientConfig) (err error) {
	for name, data := range map[*string]*[]byte{&t.CAFile: &t.CAData, &t.CertFile: &t.CertData, &t.KeyFile: &t.KeyData} {
		if *name != "" {
			if *data, err = textfile.Read(*name, textfile.MaxSize); err != nil {
				return err
			}
			*name = ""
		}
	}
	return nil
}

// do sends a request. It returns when the request's context ends, even if a credential plugin hangs.
func (c *connection) do(req *http.Request) (*http.Response, error) {
	if c.tokenFile != "" {
		text, err := textfile.Read(c.tokenFile, textfile.MaxSize)
		if err != nil {
			return nil, err
		}
		if token := strings.TrimSpace(string(text)); token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
	}
	var resp *http.Response
	ctx, done := req.Context(), make(chan error, 1)
	go panics.Guard(ctx, func() {
		var err error
		resp, err = c.http.Do(req)
		done <- err
	})()
	select {
	case err := <-done:
		return resp, err
	case <-ctx.Done(): // this also releases a late response
		return nil, context.Cause(ctx)
	}
}
