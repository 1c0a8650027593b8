//go:build !slim

package kubernetes

import (
	"net"
	"net/http"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/httpclient"
)

// newConnection combines client-go's TLS settings and authentication with a transport that has weir's limits.
func newConnection(config *Config, ping time.Duration) (*connection, error) {
	r, err := config.load()
	if err != nil {
		return nil, err
	}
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

// isConnectionLost reports whether err results from an unanswered HTTP/2 ping.
func isConnectionLost(err error) bool { return utilnet.IsHTTP2ConnectionLost(err) }
