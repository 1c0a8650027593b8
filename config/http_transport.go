package config

import (
	"fmt"
	"time"
)

// HTTPServersTransportRef is the name of an entry of http.serversTransports, or the
// settings themselves; HTTP.Transport resolves it. The zero value is neither.
type HTTPServersTransportRef struct {
	Name   string                `yaml:",scalar" doc:"Name of an entry of http.serversTransports."`
	Inline *HTTPServersTransport `yaml:",object" doc:"Connection settings for the servers."`
}

// HTTPServersTransport has the connection settings for HTTP servers. The TLS keys
// apply to https servers.
type HTTPServersTransport struct {
	ServerName             string             `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name to send (SNI) and to verify in the certificate. Default: the host in the server's URL. An IP address is verified, but not sent."`
	InsecureSkipVerify     bool               `yaml:"insecureSkipVerify" provider:"yes" doc:"Disables verification of the server's certificate. Use it only for tests."`
	RootCAs                []string           `yaml:"rootCAs" secret:"no" provider:"pem" doc:"CA certificates that verify the server's certificate, as PEM files or PEM text. Default: the system's CA certificates."`
	Certificates           []KeyPair          `yaml:"certificates" provider:"yes" doc:"Client certificates for servers that require mTLS."`
	PeerCertURI            string             `yaml:"peerCertURI" secret:"no" provider:"yes" doc:"URI that the server's certificate must also contain as a subject alternative name."`
	PeerCertSANs           []CertificateName  `yaml:"peerCertSANs" provider:"yes" doc:"Subject alternative names, of which the server's certificate must also contain at least one."`
	CipherSuites           []string           `yaml:"cipherSuites" secret:"no" provider:"yes" doc:"Allowed cipher suites for TLS 1.2 and earlier, by IANA name."`
	MinVersion             string             `yaml:"minVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Minimum TLS version."`
	MaxVersion             string             `yaml:"maxVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Maximum TLS version. Default: the latest version."`
	MaxIdleConnsPerHost    int                `yaml:"maxIdleConnsPerHost" min:"-1" max:"1000000" provider:"yes" doc:"Maximum number of idle connections to keep per server. 0 and -1 disable connection reuse."`
	MaxRequestsPerConn     int                `yaml:"maxRequestsPerConn" min:"0" provider:"yes" doc:"Maximum number of requests per server connection. 0 means no limit."`
	MaxResponseHeaderBytes int                `yaml:"maxResponseHeaderBytes" min:"1024" max:"4194304" provider:"yes" doc:"Maximum size of a response's headers. The client gets 502 for a larger response."`
	MaxResponseHeaders     int                `yaml:"maxResponseHeaders" min:"10" max:"4000" provider:"yes" doc:"Maximum number of headers in a response. The client gets 502 for a response with more."`
	MaxInterimResponses    int                `yaml:"maxInterimResponses" min:"1" max:"1000" provider:"yes" doc:"Maximum number of 1xx responses to one request. The client gets 502 if the server sends more."`
	MaxStreamWindow        int                `yaml:"maxStreamWindow" min:"65535" max:"268435456" provider:"yes" doc:"Size in bytes up to which the flow-control window of an HTTP/2 response grows. One response can reach at most this many bytes per round trip."`
	MaxControlFrames       int                `yaml:"maxControlFramesPerSecond" min:"1" max:"1000000" provider:"yes" doc:"Number of frames without headers or data, such as PING, that an HTTP/2 server may send per second and connection, in addition to those that its traffic justifies."`
	DisableHTTP2           bool               `yaml:"disableHTTP2" provider:"yes" doc:"Uses only HTTP/1.1 with https servers. By default, weir uses HTTP/2 if the TLS handshake negotiates it."`
	ForwardingTimeouts     ForwardingTimeouts `yaml:"forwardingTimeouts" provider:"yes" doc:"Timeouts of connections and requests to servers."`
	ProxyProtocol          *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" doc:"Sends a PROXY protocol header with the client address. Server connections are then not shared between clients."`
}

func (t *HTTPServersTransport) setDefaults() {
	*t = HTTPServersTransport{
		MinVersion: "VersionTLS12", MaxIdleConnsPerHost: 200, MaxResponseHeaderBytes: 256 << 10, MaxResponseHeaders: 1000,
		MaxInterimResponses: 90, MaxControlFrames: 100, MaxStreamWindow: 16 << 20,
	}
}

// ForwardingTimeouts has the timeouts on the server side. The loader copies
// DialTimeout to Connect.Timeout of the services: use that.
type ForwardingTimeouts struct {
	DialTimeout           Duration `yaml:"dialTimeout" min:"0s" provider:"yes" doc:"Timeout of one connection attempt, for services that do not set connect.timeout. 0 means the default of connect.timeout."`
	ResponseHeaderTimeout Duration `yaml:"responseHeaderTimeout" min:"0s" provider:"yes" doc:"Maximum time from the end of a request to the response headers. 0 means that the entrypoint's streamIdleTimeout applies."`
	IdleConnTimeout       Duration `yaml:"idleConnTimeout" min:"0s" provider:"yes" doc:"Closes an idle server connection after this time. 0 means never."`
	ReadIdleTimeout       Duration `yaml:"readIdleTimeout" min:"0s" provider:"yes" doc:"Sends an HTTP/2 PING if a server with requests in flight sends nothing for this time. 0 means never. gRPC servers close connections that get more than one PING in five minutes."`
	PingTimeout           Duration `yaml:"pingTimeout" min:"0s" provider:"yes" doc:"Closes an HTTP/2 connection if the server does not acknowledge a PING within this time. 0 means never."`

	StreamIdleTimeout Duration `yaml:"streamIdleTimeout" min:"0s" provider:"yes" doc:"Ends a response or a WebSocket that moves no bytes for this time. 0 means that the entrypoint's streamIdleTimeout applies."`
}

func (t *ForwardingTimeouts) setDefaults() {
	t.IdleConnTimeout, t.ReadIdleTimeout, t.PingTimeout = Duration(90*time.Second), Duration(6*time.Minute), Duration(15*time.Second)
}

// Transport returns the connection settings for the servers of lb, with references
// resolved. It never returns nil. The caller must not modify the result.
func (h *HTTP) Transport(lb *HTTPLoadBalancer) *HTTPServersTransport {
	if lb.ServersTransport.Inline != nil {
		return lb.ServersTransport.Inline
	}
	if named := h.ServersTransports[lb.ServersTransport.Name]; named != nil {
		return named
	}
	return defaultHTTPTransport
}

// defaultHTTPTransport is shared by all services that have no transport.
var defaultHTTPTransport = withDefaults[HTTPServersTransport]()

// httpTransports returns all connection settings: the named ones, then those inside
// services.
func (c *Config) httpTransports() []placed[HTTPServersTransport] {
	var all []placed[HTTPServersTransport]
	for _, name := range sortedKeys(c.http().ServersTransports) {
		all = append(all, placed[HTTPServersTransport]{"http.serversTransports." + name, c.http().ServersTransports[name]})
	}
	inline := func(s *HTTPService) bool {
		return s.LoadBalancer != nil && s.LoadBalancer.ServersTransport.Inline != nil
	}
	for _, name := range sortedKeysIf(c.http().Services, inline) {
		at := fmt.Sprintf("http.services.%s.loadBalancer.serversTransport", name)
		all = append(all, placed[HTTPServersTransport]{at, c.http().Services[name].LoadBalancer.ServersTransport.Inline})
	}
	return all
}
