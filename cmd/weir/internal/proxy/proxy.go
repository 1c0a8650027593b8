// Package proxy turns the flags of "weir proxy" into a configuration.
package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/address"
)

// Options are the flags of "weir proxy".
type Options struct {
	From       string
	To         []string
	Bind       string   // IP address to listen on; empty selects one by the host in From
	HTTPPort   *int     // port that redirects to HTTPS; nil selects the default, and zero means none
	HealthPath string   // path for HTTP health checks; empty means TCP checks
	Email      string   // contact address for the ACME account
	CAServer   string   // ACME directory; empty means Let's Encrypt
	Resolvers  []string // DNS servers; empty means those of the system
	Allow      []string // addresses and networks of clients; nil means all

	ResponseTimeout time.Duration // for UDP and DNS; zero selects the default

	Settings map[string]string // values of flags such as --log.level, by key

	Database DatabaseOptions
	Cluster  ClusterOptions
}

// Address is a parsed value of --from or --to.
type Address struct {
	Scheme string
	Host   string // lowercase, without brackets; empty if there is only a port
	Port   int
}

func (a Address) hostPort() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// String returns the address as a URL, without a default port of HTTP.
func (a Address) String() string {
	host := a.hostPort()
	if a.isHTTP() || a.Scheme == "srv" {
		host = strings.TrimSuffix(host, ":"+strconv.Itoa(address.DefaultPort(a.Scheme)))
	}
	return a.Scheme + "://" + host
}

func (a Address) isHTTP() bool { return address.IsHTTP(a.Scheme) }

func (a Address) isIP() bool { return net.ParseIP(a.Host) != nil }

func (a Address) isLoopback() bool {
	return strings.HasSuffix("."+a.Host, ".localhost") || net.ParseIP(a.Host).IsLoopback()
}

// isPrivate reports whether the host is an IP address or a name that does not exist in the public DNS.
func (a Address) isPrivate() bool {
	suffixes := []string{".localhost", ".local", ".internal", ".home.arpa", ".test"}
	return a.isIP() || !strings.Contains(a.Host, ".") ||
		slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix("."+a.Host, s) })
}

// Proxy is a validated command line with its defaults filled in.
type Proxy struct {
	From Address
	To   []Address
	SRV  []Address // names of SRV records

	service  *address.Service
	login    login
	options  Options
	listen   Address
	httpPort int // zero if no separate port redirects to HTTPS

	boundForHTTP bool // listen has the host of From only because canBind allows that
}

// New validates the options. The errors name the flag.
func New(o Options) (*Proxy, error) {
	p := &Proxy{options: o}
	if err := p.setAddresses(); err != nil {
		if looksSwapped(o) {
			err = fmt.Errorf("%w; you may have swapped the flags: weir listens on --from, and --to names the servers", err)
		}
		return nil, err
	}
	if err := cmp.Or(o.Cluster.check(), o.Database.check(p.From), checkAllow(o.Allow)); err != nil {
		return nil, err
	}
	var err error
	if p.login, err = findLogin(p); err != nil {
		return nil, err
	}
	switch {
	case o.Bind != "" && net.ParseIP(o.Bind) == nil:
		return nil, fmt.Errorf("--bind %s: not an IP address", o.Bind)
	case o.Cluster.KeepConnections && (p.From.isHTTP() || p.From.Scheme == "udp"):
		return nil, errors.New("--keep-connections works for TCP and databases, not for HTTP or UDP")
	case o.ResponseTimeout != 0 && p.From.Scheme != "udp" && p.From.Scheme != "dns":
		return nil, errors.New("--response-timeout needs --from udp:// or dns://")
	case o.ResponseTimeout != 0 && o.ResponseTimeout < 500*time.Millisecond:
		return nil, errors.New("--response-timeout must be at least 500ms")
	case o.HealthPath != "" && (!p.From.isHTTP() || !strings.HasPrefix(o.HealthPath, "/")):
		return nil, errors.New("--health-path needs an HTTP or HTTPS proxy, and a path that begins with /")
	case o.Email+o.CAServer != "" && !p.usesACME():
		return nil, errors.New("--email and --ca-server apply only to HTTPS with a public host name")
	case o.HTTPPort != nil && (p.From.Scheme != "https" || *o.HTTPPort == p.From.Port || *o.HTTPPort>>16 != 0):
		return nil, errors.New("--http-port needs an HTTPS proxy, and a port from 0 to 65535 that --from does not use")
	case o.HTTPPort != nil:
		p.httpPort = *o.HTTPPort
	case p.From.Scheme == "https" && p.From.Port != 80 && (p.From.Port == 443 || p.usesACME()):
		p.httpPort = 80
	}
	return p, nil
}

// looksSwapped reports whether --from has hosts, and --to has only a port.
func looksSwapped(o Options) bool {
	lacksHost := func(text string) bool { return strings.HasPrefix(text, ":") || strings.Contains(text, "://:") }
	if len(o.To) != 1 || !lacksHost(o.To[0]) || lacksHost(o.From) {
		return false
	}
	o.From, o.To = o.To[0], []string{o.From}
	return (&Proxy{options: o}).setAddresses() == nil
}

func (p *Proxy) setAddresses() (err error) {
	o := p.options
	servers := make([][]address.Address, len(o.To))
	for i, text := range o.To {
		if servers[i], err = address.Parse(text); err != nil {
			return fmt.Errorf("--to %s: %w", address.Redact(text), err)
		}
	}
	if err := p.setFrom(slices.Concat(servers...)); err != nil {
		return fmt.Errorf("--from %s: %w", address.Redact(o.From), err)
	}
	for i, text := range o.To {
		for _, server := range servers[i] {
			if err := p.addServer(server); err != nil {
				return fmt.Errorf("--to %s: %w", address.Redact(text), err)
			}
		}
	}
	return nil
}

func (p *Proxy) setFrom(servers []address.Address) error {
	parsed, err := address.ParseOne(p.options.From)
	if err != nil {
		return err
	}
	if p.service, err = address.NewService(parsed, servers); err != nil {
		return err
	}
	from := Address{p.service.From.Scheme, parsed.Host, p.service.From.Port}
	if from.Scheme == "" && (from.Port == 80 || (from.Host == "" && from.Port != 443)) {
		from.Scheme = "http"
	}
	from.Scheme = cmp.Or(from.Scheme, "https")
	from.Port = cmp.Or(from.Port, address.DefaultPort(from.Scheme))
	p.service.From.Scheme = from.Scheme
	p.From, p.listen = from, Address{Host: p.options.Bind, Port: from.Port}
	switch {
	case from.Port == 0:
		return fmt.Errorf("a port is required, as in %s://:5432", from.Scheme)
	case from.Scheme == "https" && from.Host == "":
		return errors.New("HTTPS needs a host name for the certificate, such as localhost")
	case p.listen.Host != "":
	case from.isIP() && (from.isLoopback() || !from.isHTTP()):
		p.listen.Host = from.Host
	case p.canBind(from.Host):
		p.listen.Host, p.boundForHTTP = from.Host, true
	case from.isLoopback():
		p.listen.Host = "127.0.0.1"
	case from.Host != "" && !from.isHTTP() && !p.service.From.TLS:
		return fmt.Errorf("the host must be an IP address to listen on, or empty, as in %s://:%d", from.Scheme, from.Port)
	}
	return nil
}

// canBind reports whether host is an IP address of this host, or a virtual IP. Clients reach any other address through
// NAT or another proxy.
func (p *Proxy) canBind(host string) bool {
	ip := net.ParseIP(host)
	if ip == nil || (ip.To4() == nil && ip.IsLinkLocalUnicast()) { // binding a link-local address needs its zone
		return false
	}
	own, _ := net.InterfaceAddrs() // without addresses, the proxy listens on all
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	}) || slices.ContainsFunc(p.options.Cluster.addresses(), func(vip string) bool { return ip.Equal(net.ParseIP(vip)) })
}

func (p *Proxy) addServer(server address.Address) error {
	server, err := p.service.Add(server)
	if err != nil {
		return err
	}
	if server.SRV {
		name := Address{Scheme: "srv", Host: server.Host}
		if slices.Contains(p.SRV, name) {
			return errors.New("this SRV name is listed twice")
		}
		p.SRV = append(p.SRV, name)
		return nil
	}
	to := Address{server.Scheme, server.Host, cmp.Or(server.Port, p.From.Port)}
	sameHost := to.Host == p.listen.Host || (p.listen.Host == "" && to.isLoopback()) ||
		(p.listen.Host == "127.0.0.1" && to.Host == "localhost")
	switch {
	case sameHost && slices.Contains([]int{p.listen.Port, p.options.Database.ReplicaPort, p.options.Database.ReadPort}, to.Port):
		return errors.New("weir itself would listen on this address; use another port in --from")
	case slices.Contains(p.To, to):
		return errors.New("this server is listed twice")
	case len(p.To) > 0 && p.To[0].Scheme != to.Scheme:
		return errors.New("all servers must use the same scheme")
	}
	p.To = append(p.To, to)
	return nil
}

// Instance identifies the proxy across restarts, by the address that it listens on. The name depends only on the flags,
// not on the addresses that the host has at the moment.
func (p *Proxy) Instance() string {
	listen := p.listen
	if p.boundForHTTP {
		listen.Host = ""
	}
	return "proxy " + p.From.Scheme + " " + listen.hostPort()
}

// UsesLocalCA reports whether the proxy needs a certificate of the local CA for CertificateName.
func (p *Proxy) UsesLocalCA() bool {
	return (p.From.Scheme == "https" && p.From.isPrivate()) || p.service.TerminatesTLS()
}

// CertificateName returns the host name that clients verify.
func (p *Proxy) CertificateName() string { return cmp.Or(p.From.Host, "localhost") }

func (p *Proxy) usesACME() bool { return p.From.Scheme == "https" && !p.From.isPrivate() }

// Prepare checks that this process can run the proxy.
func (p *Proxy) Prepare() error {
	if _, err := os.Stat(p.login.file); p.login.file != "" && err != nil {
		return fmt.Errorf("--password-file: %w", err)
	}
	return p.options.Cluster.checkHost()
}

// Describe returns the lines that a starting proxy prints.
func (p *Proxy) Describe() string {
	var servers []string
	for _, to := range slices.Concat(p.To, p.SRV) {
		servers = append(servers, to.String())
	}
	text := fmt.Sprintf("Starting a proxy from %s to %s.\n", p.From, strings.Join(servers, ", "))
	switch {
	case p.service.TerminatesTLS():
		text += "Clients use TLS with the name " + p.CertificateName() + ". If the servers use TLS too, write rediss:// in --to.\n"
	case p.service.OriginatesTLS():
		text += "Only the servers use TLS. If clients use TLS too, write rediss:// in --from.\n"
	case p.service.From.TLS:
		text += "Clients use TLS, which weir passes through to the servers.\n"
	}
	if p.UsesLocalCA() {
		text += "The certificate is from weir's local CA. Run \"weir trust\" once so that clients accept it.\n"
	}
	return text + p.login.describe() + p.options.Cluster.describe() + p.Warnings()
}
