package config

import (
	"fmt"
	"strings"
)

// ServerTLS has the TLS settings for TCP servers. {} verifies their certificates for the name or address in the list of servers.
type ServerTLS struct {
	ServerName         string            `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name (SNI), which is also verified in the certificate; default: the name or address of the server."`
	InsecureSkipVerify bool              `yaml:"insecureSkipVerify" provider:"yes" doc:"Accept any certificate. For tests only."`
	RootCAs            []string          `yaml:"rootCAs" secret:"no" provider:"pem" doc:"PEM files with the CA certificates that verify servers, or their text; default: those of the system."`
	Certificates       []KeyPair         `yaml:"certificates" provider:"yes" doc:"Client certificates for servers that request one."`
	PeerCertURI        string            `yaml:"peerCertURI" secret:"no" provider:"yes" doc:"URI that the certificate must have, too."`
	PeerCertSANs       []CertificateName `yaml:"peerCertSANs" provider:"yes" doc:"Names of which the certificate must have one, too."`
}

// CertificateName is a subject alternative name of a certificate.
type CertificateName struct {
	Type  string `yaml:"type" need:"true" enum:"DNSName|URI" provider:"yes" doc:"Kind of the name."`
	Value string `yaml:"value" need:"true" secret:"no" provider:"yes" doc:"The name."`
}

// serverTLS has TLS settings for TCP servers with their path in the configuration.
type serverTLS struct {
	at string
	*ServerTLS
}

// serverTLS returns all of them: those of named transports, then those inside services.
func (c *Config) serverTLS() (all []serverTLS) {
	for _, name := range sortedKeys(c.TCP.ServersTransports) {
		if t := c.TCP.ServersTransports[name].TLS; t != nil {
			all = append(all, serverTLS{"tcp.serversTransports." + name + ".tls", t})
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil && l.ServersTransport.Inline != nil && l.ServersTransport.Inline.TLS != nil {
			all = append(all, serverTLS{fmt.Sprintf("tcp.services.%s.loadBalancer.serversTransport.tls", name), l.ServersTransport.Inline.TLS})
		}
	}
	return all
}

// checkServerNames checks the names for which TCP servers are asked.
func checkServerNames(c *checker) {
	for _, t := range c.cfg.serverTLS() {
		if strings.ContainsFunc(t.ServerName, notVisible) {
			c.failf(t.at+".serverName", "%q is not a host name", abbreviated(t.ServerName))
		}
	}
}
