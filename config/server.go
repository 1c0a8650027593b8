package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Server is a server of a TCP or UDP service.
type Server struct {
	Address        string `yaml:"address" need:"true" secret:"url" provider:"address" kernel:"checked" doc:"Address of the server, as ip:port or name:port. A host name adds one server for each of its addresses. A TCP server may also be unix:// and the path of a socket."`
	Weight         int    `yaml:"weight" min:"0" max:"65535" provider:"yes" kernel:"yes" doc:"Relative weight of the server. With 0, the server keeps its open connections but gets no new ones."`
	Priority       int    `yaml:"priority" min:"0" max:"65535" provider:"yes" kernel:"yes" doc:"Rank for failover. Servers with a higher number are used only if no server with a lower number is usable."`
	MaxConnections int    `yaml:"maxConnections" min:"0" provider:"yes" kernel:"counts" doc:"Maximum number of TCP connections or UDP flows to this server. Additional connections wait in the queue, and additional flows use other servers. 0 means no limit."`
	CheckPort      int    `yaml:"checkPort" min:"1" max:"65535" provider:"yes" kernel:"yes" doc:"Port for this server's health checks. Default: healthCheck.port, or else the port in address."`
	Name           string `yaml:"name" json:",omitzero" secret:"no" provider:"yes" kernel:"yes" doc:"Name of the server in commands, tables and the dashboard. Default: its host name, if it has one."`
	Zone           string `yaml:"zone" json:",omitzero" secret:"no" provider:"yes" kernel:"yes" doc:"Zone of the server, for preferZone. Default: the entry of zones whose networks have its address."`
}

func (s *Server) setDefaults() { s.Weight = 1 }

// AddrPort returns the parsed Address. In a loaded Config it is valid, except for a
// server with a host name or a Unix socket.
func (s *Server) AddrPort() netip.AddrPort {
	p, _ := parseServerAddress(s.Address)
	return p.addr
}

// Socket returns the path of the Unix socket in Address, or "".
func (s *Server) Socket() string {
	p, _ := parseServerAddress(s.Address)
	return p.path
}

// HostPort returns host name and port of the server. name is empty if Address has an IP
// address.
func (s *Server) HostPort() (name string, port uint16) {
	p, _ := parseServerAddress(s.Address)
	return p.name, p.port
}

// port returns the port in Address, or 0.
func (s *Server) port() uint16 {
	p, _ := parseServerAddress(s.Address)
	return max(p.port, p.addr.Port())
}

// checkServers checks the servers of a service and its discovery sources.
func checkServers(c *checker, at, network string, servers []Server, discovery Discovery, checked bool) {
	discovery.check(c, at+".discovery")
	if len(servers) == 0 && len(discovery) == 0 && !c.cfg.likeTraefik() && !c.brokenWithin(at) {
		c.fail(at+".servers", "the service has no servers", `add one, such as { address: "10.0.0.1:5432" }, or write discovery`)
	}
	first := map[string]int{}
	for i := range servers {
		here := fmt.Sprintf("%s.servers[%d].address", at, i)
		if servers[i].Address == "" {
			continue // reported as missing
		}
		p, wrong := parseServerAddress(servers[i].Address)
		if wrong != nil {
			c.fail(here, wrong.message, wrong.hint)
			continue
		}
		if j, twice := first[p.String()]; twice {
			c.failf(here, "%s duplicates servers[%d]", servers[i].Address, j)
			continue
		}
		first[p.String()] = i
		warnOfLoop(c, here, network, p)
		checkHealthPort(c, fmt.Sprintf("%s.servers[%d].checkPort", at, i), servers[i].CheckPort, p.path != "", checked)
	}
}

// checkHealthPort checks the port for health checks of one server. checked says whether its service has any.
func checkHealthPort(c *checker, at string, port int, socket, checked bool) {
	switch {
	case port == 0:
	case socket:
		c.fail(at, "a Unix socket has no port", "remove the key")
	case !checked && !c.brokenWithin(at):
		c.warn(at, "has no effect: the service has no health check", "add healthCheck: {}")
	}
}

// location is the address of a server, or its host name and port, or the path of a Unix socket.
type location struct {
	addr netip.AddrPort // zero if there is a name or path
	name string         // host name as written
	port uint16         // port for name
	path string
}

// String returns the location in canonical form, for comparison. DNS names are case-insensitive; a final dot is kept,
// because without it a search list may apply.
func (l location) String() string {
	if l.path != "" {
		return "unix:" + l.path
	}
	if l.name != "" {
		return net.JoinHostPort(strings.ToLower(l.name), strconv.Itoa(int(l.port)))
	}
	return l.addr.String()
}

// locationOf parses a host, which is an address or a name, and a port. form is the hint for errors.
func locationOf(host, port, form string) (location, *valueError) {
	n, err := parsePort(port)
	switch {
	case err != nil:
		return location{}, &valueError{err.Error(), form}
	case n == 0:
		return location{}, &valueError{"port 0 cannot be connected to", form}
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil:
		return location{addr: netip.AddrPortFrom(ip.Unmap(), n)}, zoneError(ip)
	case !isHostName(host) || looksLikeAddress(host):
		return location{}, &valueError{
			fmt.Sprintf("%q is neither an address nor the name of a host", abbreviated(host)),
			"a name consists of labels with letters, digits, - and _, separated by dots; write international names in their xn-- form",
		}
	}
	return location{name: host, port: n}, nil
}

const addressForm = `write ip:port or name:port, such as "10.0.0.1:5432" or "db.internal:5432"`

// parseServerAddress parses the address of a TCP or UDP server.
func parseServerAddress(written string) (location, *valueError) {
	if addr, err := netip.ParseAddrPort(written); err == nil && addr.Port() != 0 {
		return location{addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())}, zoneError(addr.Addr())
	}
	if u, err := url.Parse(written); err == nil && u.Scheme == "unix" {
		socket, wrong := socketURL(u)
		return location{path: socket.socket}, wrong
	}
	host, port, err := net.SplitHostPort(written)
	if err != nil || host == "" || strings.HasPrefix(written, "[") != strings.Contains(host, ":") {
		return location{}, &valueError{fmt.Sprintf("%q is not ip:port or name:port", abbreviated(written)), addressForm}
	}
	return locationOf(host, port, addressForm)
}

// zoneError returns an error if the zone of a server's address cannot be used.
// Only interface numbers are supported: weir passes them to the kernel and does
// not look up names.
func zoneError(ip netip.Addr) *valueError {
	zone := ip.Zone()
	if zone == "" {
		return nil
	}
	number, err := strconv.ParseUint(zone, 10, 32)
	switch {
	case !ip.IsLinkLocalUnicast():
		message := fmt.Sprintf("%q has a zone, which only a link-local address has", abbreviated(ip.String()))
		return &valueError{message, "remove the % and what follows it"}
	case err != nil || number == 0 || strconv.FormatUint(number, 10) != zone:
		message := fmt.Sprintf("the zone %q is not the number of an interface", abbreviated(zone))
		return &valueError{message, "write its number, which ip link shows"}
	}
	return nil
}

// ServerTLS has the TLS settings for TCP servers. {} verifies their certificates for the name or address in the list of servers.
type ServerTLS struct {
	ServerName         string            `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name to send (SNI) and to verify in the certificate. Default: the server's host name or address."`
	InsecureSkipVerify bool              `yaml:"insecureSkipVerify" provider:"yes" doc:"Disables verification of the server's certificate. Use it only for tests."`
	RootCAs            []string          `yaml:"rootCAs" secret:"no" provider:"pem" doc:"CA certificates that verify the server's certificate, as PEM files or PEM text. Default: the system's CA certificates."`
	Certificates       []KeyPair         `yaml:"certificates" provider:"yes" doc:"Client certificates for servers that require mTLS."`
	PeerCertURI        string            `yaml:"peerCertURI" secret:"no" provider:"yes" doc:"URI that the server's certificate must also contain as a subject alternative name."`
	PeerCertSANs       []CertificateName `yaml:"peerCertSANs" provider:"yes" doc:"Subject alternative names, of which the server's certificate must also contain at least one."`
}

// CertificateName is a subject alternative name of a certificate.
type CertificateName struct {
	Type  string `yaml:"type" need:"true" enum:"DNSName|URI" provider:"yes" doc:"Type of the subject alternative name."`
	Value string `yaml:"value" need:"true" secret:"no" provider:"yes" doc:"Value of the subject alternative name."`
}

// serverTLS returns the TLS settings of named TCP transports, of TCP services, and of all health checks.
func (c *Config) serverTLS() (all []placed[ServerTLS]) {
	for _, name := range sortedKeys(c.TCP.ServersTransports) {
		if t := c.TCP.ServersTransports[name].TLS; t != nil {
			all = append(all, placed[ServerTLS]{"tcp.serversTransports." + name + ".tls", t})
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil && l.ServersTransport.Inline != nil && l.ServersTransport.Inline.TLS != nil {
			all = append(all, placed[ServerTLS]{fmt.Sprintf("tcp.services.%s.loadBalancer.serversTransport.tls", name), l.ServersTransport.Inline.TLS})
		}
	}
	return append(all, c.healthCheckTLS()...)
}
