// Package proxy turns the flags of "weir proxy" into a configuration.
package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
		host = strings.TrimSuffix(host, ":"+strconv.Itoa(defaultPorts[a.Scheme]))
	}
	return a.Scheme + "://" + host
}

func (a Address) isHTTP() bool { return slices.Contains(httpSchemes, a.Scheme) }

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

var (
	defaultPorts = map[string]int{
		"http": 80, "h2c": 80, "https": 443, "dns": 53, "postgres": 5432, "mysql": 3306, "redis": 6379, "mongodb": 27017,
	}
	httpSchemes = []string{"http", "https", "h2c"}
	aliases     = map[string]string{"postgresql": "postgres", "mariadb": "mysql", "valkey": "redis"}
	hostName    = regexp.MustCompile(`^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$`)
)

// parseAddress parses [SCHEME://][HOST][:PORT], or a port alone. It leaves missing parts empty.
func parseAddress(text string, schemes ...string) (Address, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text = ":" + text
	} else if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() {
		text = "[" + text + "]"
	}
	if !strings.Contains(text, "://") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	if strings.Contains(text, "@") {
		return Address{}, errors.New("other users can see credentials in arguments; use --user and --password-file")
	}
	if err != nil || u.Host == "" {
		return Address{}, errors.New("not an address: write [SCHEME://][HOST][:PORT]")
	}
	a := Address{Scheme: cmp.Or(aliases[u.Scheme], u.Scheme)}
	a.Host = strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	a.Port, err = strconv.Atoi(cmp.Or(u.Port(), "0"))
	switch {
	case a.Scheme != "" && !slices.Contains(schemes, a.Scheme):
		list := strings.Replace(strings.Join(schemes, " or "), " or ", ", ", max(len(schemes)-2, 0))
		return a, fmt.Errorf("the scheme must be %s", list)
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return a, errors.New("a path or query needs a configuration file; start with --print")
	case a.Host != "" && !a.isIP() && !hostName.MatchString(a.Host):
		return a, fmt.Errorf("%q is not a host name or an IP address", a.Host)
	case u.Port() != "" && (err != nil || a.Port < 1 || a.Port > 65535):
		return a, errors.New("the port must be from 1 to 65535")
	}
	if a.isIP() {
		a.Host = net.ParseIP(a.Host).String()
	}
	return a, nil
}

// Proxy is a validated command line with its defaults filled in.
type Proxy struct {
	From Address
	To   []Address
	SRV  []Address // names of SRV records

	login    login
	options  Options
	listen   Address
	httpPort int // zero if no separate port redirects to HTTPS
}

// New validates the options. The errors name the flag.
func New(o Options) (*Proxy, error) {
	p := &Proxy{options: o}
	if err := p.setFrom(); err != nil {
		return nil, fmt.Errorf("--from %s: %w", withoutCredentials(o.From), err)
	}
	for _, to := range o.To {
		if err := p.addServer(to); err != nil {
			return nil, fmt.Errorf("--to %s: %w", withoutCredentials(to), err)
		}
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

func withoutCredentials(text string) string { return text[strings.LastIndexByte(text, '@')+1:] }

func (p *Proxy) setFrom() error {
	from, err := parseAddress(p.options.From,
		"https", "http", "tcp", "udp", "dns", "postgres", "mysql", "redis", "mongodb")
	if err != nil {
		return err
	}
	if from.Scheme == "" && (from.Port == 80 || (from.Host == "" && from.Port != 443)) {
		from.Scheme = "http"
	}
	from.Scheme = cmp.Or(from.Scheme, "https")
	from.Port = cmp.Or(from.Port, defaultPorts[from.Scheme])
	p.From, p.listen = from, Address{Host: p.options.Bind, Port: from.Port}
	switch {
	case from.Port == 0:
		return fmt.Errorf("a port is required, as in %s://:5432", from.Scheme)
	case from.Scheme == "https" && from.Host == "":
		return errors.New("HTTPS needs a host name for the certificate, such as localhost")
	case p.listen.Host != "":
	case from.isIP() && (from.isLoopback() || !from.isHTTP()):
		p.listen.Host = from.Host
	case from.isLoopback():
		p.listen.Host = "127.0.0.1"
	case from.Host != "" && !from.isHTTP():
		return errors.New("the host must be an IP address to listen on, or empty")
	}
	return nil
}

func (p *Proxy) addServer(text string) error {
	schemes := []string{p.From.Scheme}
	if p.From.isHTTP() {
		schemes = slices.Clone(httpSchemes)
	}
	to, err := parseAddress(text, append(schemes, "srv")...)
	if err != nil {
		return err
	}
	if to.Scheme == "srv" {
		if to.Port != 0 || to.isIP() || slices.Contains(p.SRV, to) {
			return errors.New("list each SRV name once and without a port, as in srv://_dns._udp.example.com")
		}
		p.SRV = append(p.SRV, to)
		return nil
	}
	to.Scheme, to.Host = cmp.Or(to.Scheme, schemes[0]), cmp.Or(to.Host, "127.0.0.1")
	to.Port = cmp.Or(to.Port, defaultPorts[to.Scheme], p.From.Port)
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

// Instance identifies the proxy across restarts, by the address that it listens on.
func (p *Proxy) Instance() string { return "proxy " + p.From.Scheme + " " + p.listen.hostPort() }

// UsesLocalCA reports whether the proxy needs a certificate of the local CA for From.Host.
func (p *Proxy) UsesLocalCA() bool { return p.From.Scheme == "https" && p.From.isPrivate() }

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
	if p.UsesLocalCA() {
		text += "The certificate is from weir's local CA. Run \"weir trust\" once so that clients accept it.\n"
	}
	return text + p.login.describe() + p.openResolverWarning()
}
