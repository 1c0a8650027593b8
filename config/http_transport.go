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
	ServerName          string             `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name (SNI), which is also verified in the certificate; default: no SNI, and the server's address is verified."`
	InsecureSkipVerify  bool               `yaml:"insecureSkipVerify" provider:"yes" doc:"Accept any certificate. For tests only."`
	RootCAs             []string           `yaml:"rootCAs" secret:"no" provider:"pem" doc:"PEM files with the CA certificates that verify servers, or their text; default: those of the system."`
	Certificates        []KeyPair          `yaml:"certificates" provider:"yes" doc:"Client certificates for servers that request one."`
	PeerCertURI         string             `yaml:"peerCertURI" secret:"no" provider:"yes" doc:"URI that the certificate of a server must have, too."`
	PeerCertSANs        []CertificateName  `yaml:"peerCertSANs" provider:"yes" doc:"Names of which the certificate of a server must have one, too."`
	CipherSuites        []string           `yaml:"cipherSuites" secret:"no" provider:"yes" doc:"Cipher suites up to TLS 1.2, by IANA name."`
	MinVersion          string             `yaml:"minVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Minimum TLS version."`
	MaxVersion          string             `yaml:"maxVersion" enum:"VersionTLS10|VersionTLS11|VersionTLS12|VersionTLS13" provider:"yes" doc:"Maximum TLS version; default: the latest."`
	MaxIdleConnsPerHost int                `yaml:"maxIdleConnsPerHost" min:"-1" max:"1000000" provider:"yes" doc:"Idle connections to keep per server; 0 and -1 keep none."`
	MaxRequestsPerConn  int                `yaml:"maxRequestsPerConn" min:"0" provider:"yes" doc:"Maximum number of requests per connection; 0 means no limit."`
	DisableHTTP2        bool               `yaml:"disableHTTP2" provider:"yes" doc:"Use only HTTP/1.1 with https servers; default: HTTP/2 if negotiated in the TLS handshake."`
	ForwardingTimeouts  ForwardingTimeouts `yaml:"forwardingTimeouts" provider:"yes" doc:"Timeouts on the server side."`
	ProxyProtocol       *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" doc:"Send a PROXY protocol header with the client address; connections are then not shared between clients."`
}

func (t *HTTPServersTransport) setDefaults() {
	*t = HTTPServersTransport{MinVersion: "VersionTLS12", MaxIdleConnsPerHost: 200}
}

// ForwardingTimeouts has the timeouts on the server side. The loader copies
// DialTimeout to Connect.Timeout of the services: use that.
type ForwardingTimeouts struct {
	DialTimeout           Duration `yaml:"dialTimeout" min:"0s" provider:"yes" doc:"Timeout of one connection attempt, for services without connect.timeout; 0 means the default of that."`
	ResponseHeaderTimeout Duration `yaml:"responseHeaderTimeout" min:"0s" provider:"yes" doc:"Maximum time from the end of a request to the response headers. 0 means the entrypoint's streamIdleTimeout for gRPC calls, or if that or transport.idleTimeout is set, else two minutes."`
	IdleConnTimeout       Duration `yaml:"idleConnTimeout" min:"0s" provider:"yes" doc:"An idle connection is closed after this time; 0 means never."`
	ReadIdleTimeout       Duration `yaml:"readIdleTimeout" min:"0s" provider:"yes" doc:"HTTP/2: if a server with open requests sends nothing for this time, it is sent a PING; 0 means never. gRPC servers close connections with more than one PING in five minutes."`
	PingTimeout           Duration `yaml:"pingTimeout" min:"0s" provider:"yes" doc:"HTTP/2: a connection is closed if a PING is not answered in this time; 0 means never."`
}

func (t *ForwardingTimeouts) setDefaults() {
	t.IdleConnTimeout, t.ReadIdleTimeout, t.PingTimeout = Duration(90*time.Second), Duration(6*time.Minute), Duration(15*time.Second)
}

// Transport returns the connection settings for the servers of lb, with references
// resolved. It never returns nil.
func (h *HTTP) Transport(lb *HTTPLoadBalancer) *HTTPServersTransport {
	if lb.ServersTransport.Inline != nil {
		return lb.ServersTransport.Inline
	}
	if named := h.ServersTransports[lb.ServersTransport.Name]; named != nil {
		return named
	}
	return withDefaults[HTTPServersTransport]()
}

// httpTransports returns all connection settings: the named ones, then those inside
// services.
func (c *Config) httpTransports() []placed[HTTPServersTransport] {
	var all []placed[HTTPServersTransport]
	for _, name := range sortedKeys(c.http().ServersTransports) {
		all = append(all, placed[HTTPServersTransport]{"http.serversTransports." + name, c.http().ServersTransports[name]})
	}
	for _, name := range sortedKeys(c.http().Services) {
		if l := c.http().Services[name].LoadBalancer; l != nil && l.ServersTransport.Inline != nil {
			at := fmt.Sprintf("http.services.%s.loadBalancer.serversTransport", name)
			all = append(all, placed[HTTPServersTransport]{at, l.ServersTransport.Inline})
		}
	}
	return all
}
