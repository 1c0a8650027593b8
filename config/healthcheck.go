package config

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"
)

// HealthCheck is an active health check. Which keys are allowed, apart from those
// for timing, depends on Type.
type HealthCheck struct {
	Type            string            `yaml:"type" enum:"tcp|tls|http|grpc|postgres|mysql|redis|mongodb|patroni|dns|udp|tftp|radius|ntp|stun|sip|ping|command" provider:"yes" doc:"Protocol of the health check. Default: tcp for a TCP service, udp for a UDP service, and http for an HTTP service."`
	Mode            string            `yaml:"mode" enum:"http|grpc" provider:"yes" doc:"Traefik's name for type, only for HTTP services. Cannot be combined with type."`
	Interval        Duration          `yaml:"interval" min:"1ms" provider:"yes" doc:"Time between checks of one server. For the type ntp, the default is 16s."`
	Timeout         Duration          `yaml:"timeout" min:"1ms" auto:"true" provider:"yes" doc:"Timeout of one check. auto is 1s, but most checks over TCP give a slow server up to 2s."`
	ConnectTimeout  Duration          `yaml:"connectTimeout" json:",omitzero" min:"1ms" provider:"yes" doc:"Limits connecting, including a TLS handshake at the start, to a part of timeout. For the types tcp, tls, http, grpc, postgres, mysql and redis. Default: only timeout applies."`
	Fall            int               `yaml:"fall" min:"1" max:"1000" provider:"yes" doc:"Number of consecutive failed checks that mark a server as down."`
	Rise            int               `yaml:"rise" min:"1" max:"1000" provider:"yes" doc:"Number of consecutive successful checks that mark a server as up again."`
	Jitter          int               `yaml:"jitter" min:"0" max:"100" provider:"yes" doc:"Random variation of each interval, in percent."`
	FastInterval    Duration          `yaml:"fastInterval" min:"1ms" provider:"yes" doc:"Time between checks while a server is changing between up and down. Default: 500ms (for the type ntp, 4s), or interval if that is shorter."`
	Unhealthy       Duration          `yaml:"unhealthyInterval" min:"1ms" provider:"yes" doc:"Time between checks while a server is down. Default: interval."`
	Port            int               `yaml:"port" min:"1" max:"65535" provider:"yes" doc:"Port to check instead of the server's own port. For the type patroni, the default is 8008."`
	Send            string            `yaml:"send" secret:"all" provider:"yes" doc:"Data to send, for the types tcp, tls and udp. Required for udp."`
	Expect          string            `yaml:"expect" secret:"all" provider:"yes" doc:"Data that the response must contain, in the same notation as send, for the types tcp, tls and udp. For http, the body must contain it. Without it, any response passes a udp check. With query, it is the exact text of the first column of the first row. For dns, it is the address, text or host name in one record."`
	Scheme          string            `yaml:"scheme" enum:"http|https" provider:"yes" doc:"Scheme of the check, for the types http, grpc and patroni. Default: https if tls is set, otherwise the servers' scheme, or else http."`
	Service         string            `yaml:"service" secret:"no" provider:"yes" doc:"Service name to check, for the type grpc. Default: the server as a whole."`
	Path            string            `yaml:"path" secret:"url" provider:"yes" doc:"Request path, for the types http and patroni. The default is / for http, and /primary or /replica for patroni, depending on role. For tftp, it names a file that the server must have."`
	Method          string            `yaml:"method" secret:"no" provider:"yes" doc:"Request method, for the type http. Default: GET."`
	Status          int               `yaml:"status" min:"100" max:"599" provider:"yes" doc:"Expected status code, for the type http. Default: any 2xx or 3xx status."`
	MaxStatus       int               `yaml:"maxStatus" json:",omitzero" min:"200" max:"599" provider:"yes" doc:"Accepts every status code from status to this one, for the type http. Requires status."`
	Hostname        string            `yaml:"hostname" secret:"no" provider:"yes" doc:"Host header of an HTTP check, and server name (SNI) of a check over TLS."`
	Headers         map[string]string `yaml:"headers" secret:"all" provider:"yes" doc:"Additional request headers, for the type http."`
	FollowRedirects *bool             `yaml:"followRedirects" default:"true" provider:"yes" doc:"Follows redirects and checks the final response. Applies only to the type http in HTTP services."`
	Role            string            `yaml:"role" enum:"primary|replica" provider:"yes" doc:"Replication role that a server must have, for the types postgres, mysql, redis, mongodb and patroni. Except for mongodb and patroni, the check needs a user that can log in. For patroni, the default is primary."`
	MaxLag          Duration          `yaml:"maxLag" min:"1ms" provider:"yes" doc:"Maximum replication lag of a server. Requires role: replica, or readPort in listen, and does not apply to patroni. Default: no limit."`
	Sentinel        *Sentinel         `yaml:"sentinel" provider:"yes" doc:"Redis Sentinels that determine which server is the master. Requires the type redis and a role."`
	User            string            `yaml:"user" secret:"no" provider:"yes" doc:"User name for the types postgres and mysql, where the default is weir and no password is sent unless role or query is set. For redis it requires role, and the default is Redis's default user."`
	PasswordFile    string            `yaml:"passwordFile" secret:"no" provider:"no" doc:"File that contains the user's password. Requires role or query. For the type radius, it contains the shared secret. weir reads the file again when it changes."`
	Database        string            `yaml:"database" secret:"no" provider:"yes" doc:"Database name, for the type postgres. Default: the user name, or postgres if role or query is set."`
	Name            string            `yaml:"name" secret:"no" provider:"yes" doc:"Name to query, for the type dns. NOERROR and NXDOMAIN pass the check. SERVFAIL, REFUSED and other response codes fail it. Without a name, the check queries the root zone's NS records, and a server that responds fails only if another server resolves them."`
	RecordType      string            `yaml:"recordType" enum:"A|AAAA|SOA|NS|SRV|TXT|MX|PTR|CNAME" default:"\"A\"" provider:"yes" doc:"Record type to query, for the type dns."`

	// Nodes of different releases compare the JSON of this type, so further fields must be omitted if they are unset.

	Command []string    `yaml:"command" json:",omitempty" secret:"all" provider:"no" doc:"Program and arguments, for the type command, which this key implies. Exit status 0 passes the check. The program runs without a shell, and finds the server in WEIR_SERVER_ADDRESS and WEIR_SERVER_PORT."`
	Query   string      `yaml:"query" json:",omitempty" secret:"all" provider:"no" doc:"SQL query, for the types postgres and mysql. It must return a row that begins with expect, or any row if expect is not set. The check needs a user that can log in."`
	Agent   *AgentCheck `yaml:"agent" json:",omitempty" provider:"yes" doc:"Also polls an agent on each server, which sets the server's weight and state with HAProxy's agent protocol."`
	Steps   []CheckStep `yaml:"steps" json:",omitempty" provider:"yes" doc:"Up to 32 exchanges on one connection, instead of send and expect, for the types tcp, tls and udp."`
	TLS     *CheckTLS   `yaml:"tls" json:",omitzero" provider:"yes" doc:"Runs the check over TLS and verifies the server's certificate. These settings replace the TLS settings of serversTransport for the check, and do not apply to traffic."`

	PasswordEnv string `yaml:"passwordEnv" json:",omitzero" secret:"no" provider:"no" doc:"Environment variable that contains the user's password. If the variable is not set, weir reads passwordFile."`
	PgpassFile  string `yaml:"pgpassFile" json:",omitzero" secret:"no" provider:"no" doc:"File in the format of PostgreSQL's .pgpass with the password for each server, instead of passwordFile. For the type postgres. weir reads the file again when it changes."`

	FallbackDatabase string `yaml:"fallbackDatabase" json:",omitzero" secret:"no" provider:"yes" doc:"Database for a postgres check with role or query, at a server that rejects the login to database. Default: the database in the URL of a server in listen, unless database or query is set."`

	ClientCertificate *KeyPair `yaml:"clientCertificate" json:",omitzero" provider:"yes" doc:"Certificate that a postgres check presents if it uses TLS. Unlike tls, this key neither requires TLS nor enables verification. It replaces the certificates of tls and serversTransport."`

	ExpectWithin int `yaml:"expectWithin" json:",omitzero" min:"0" max:"65536" provider:"yes" doc:"Number of bytes at the start of a response, or of its HTTP body, in which expect and regex must match. For the types tcp, tls and http. 0 means 64 KiB."`

	Strict bool `yaml:"strict" json:",omitzero" provider:"yes" doc:"Fails a postgres or mysql check without role and query if the server is full or rejects the user. For mysql, a rejected login counts only if user is set."`

	HTTPVersion      string `yaml:"httpVersion" json:",omitzero" enum:"HTTP/1.0|HTTP/1.1" provider:"yes" doc:"Version of the request of an http check, which then uses no ALPN. Default: HTTP/1.1, or HTTP/2 if the server requires it."`
	NoDefaultHeaders bool   `yaml:"noDefaultHeaders" json:",omitzero" provider:"yes" doc:"Omits User-Agent, Accept and Host from an http check, unless headers or hostname sets them."`
	Conclusive       bool   `yaml:"conclusive" json:",omitzero" provider:"yes" doc:"Applies onUnhealthy and activeStandby as soon as a server is down. By default, a server that is silent or refuses connections keeps its sessions for the detection time."`
}

// CheckStep is one exchange of a health check.
type CheckStep struct {
	Send   string `yaml:"send" secret:"all" provider:"yes" doc:"Data to send, in the same notation as the health check's send. Required for udp."`
	Expect string `yaml:"expect" secret:"all" provider:"yes" doc:"Data that the response to the latest send must contain."`
	Regex  string `yaml:"regex" json:",omitzero" secret:"all" provider:"yes" doc:"Regular expression that the response to the latest send must match. Not for udp."`
}

// CheckTLS has the TLS settings of a health check.
type CheckTLS struct {
	ServerName         string    `yaml:"serverName" secret:"no" provider:"yes" doc:"Server name to send (SNI) and to verify in the certificate. Default: the check's hostname, or else the server's host name or address."`
	InsecureSkipVerify bool      `yaml:"insecureSkipVerify" provider:"yes" doc:"Disables verification of the server's certificate."`
	SkipNameVerify     bool      `yaml:"skipNameVerify" json:",omitzero" provider:"yes" doc:"Accepts a certificate for any name if one of rootCAs has issued it, like sslmode=verify-ca. For the types postgres and mysql."`
	RootCAs            []string  `yaml:"rootCAs" secret:"no" provider:"pem" doc:"CA certificates that verify the server's certificate, as PEM files or PEM text. Default: the system's CA certificates."`
	Certificates       []KeyPair `yaml:"certificates" provider:"yes" doc:"Client certificates for servers that require mTLS."`
}

// healthCheckTLS returns the names and files in the TLS settings of all health checks, sorted by path.
func (c *Config) healthCheckTLS() (all []placed[ServerTLS]) {
	add := func(protocol, name string, h *HealthCheck) {
		if h != nil && h.TLS != nil {
			t := &ServerTLS{ServerName: h.TLS.ServerName, RootCAs: h.TLS.RootCAs, Certificates: h.TLS.Certificates}
			all = append(all, placed[ServerTLS]{protocol + ".services." + name + ".loadBalancer.healthCheck.tls", t})
		}
	}
	for name, s := range c.http().Services {
		if s.LoadBalancer != nil {
			add("http", name, s.LoadBalancer.HealthCheck)
		}
	}
	for name, s := range c.TCP.Services {
		if s.LoadBalancer != nil {
			add("tcp", name, s.LoadBalancer.HealthCheck)
		}
	}
	for name, s := range c.udp().Services {
		if s.LoadBalancer != nil {
			add("udp", name, s.LoadBalancer.HealthCheck)
		}
	}
	slices.SortFunc(all, func(a, b placed[ServerTLS]) int { return strings.Compare(a.at, b.at) })
	return all
}

// AgentCheck polls an agent that speaks HAProxy's agent protocol.
type AgentCheck struct {
	Port     int      `yaml:"port" need:"true" min:"1" max:"65535" provider:"yes" doc:"TCP port of the agent, at the server's IP address."`
	Send     string   `yaml:"send" secret:"all" provider:"yes" doc:"Data to send to the agent after connecting, in the same notation as the health check's send."`
	Interval Duration `yaml:"interval" min:"1ms" provider:"yes" doc:"Time between polls of one agent. Default: the health check's interval."`
	Strict   bool     `yaml:"strict" json:",omitzero" provider:"yes" doc:"Reads responses like HAProxy: weights are rounded down and at most 256, a comment must start a word, and fractions and unterminated lines are ignored."`
}

// Sentinel says who decides which Redis server is the master.
type Sentinel struct {
	Master       string   `yaml:"master" need:"true" secret:"no" provider:"yes" doc:"Name of the master, as in the Sentinels' setting sentinel monitor."`
	Servers      []string `yaml:"servers" need:"true" secret:"url" provider:"yes" doc:"Addresses of the Sentinels, as host:port."`
	User         string   `yaml:"user" secret:"no" provider:"yes" doc:"User name for the Sentinels. Default: their default user."`
	PasswordFile string   `yaml:"passwordFile" secret:"no" provider:"no" doc:"File that contains the Sentinels' password, if they require one. weir reads the file again when it changes."`
	TLS          *bool    `yaml:"tls" provider:"yes" doc:"Connects to the Sentinels over TLS, with the settings of healthCheck.tls or serversTransport.tls. Default: if the service has these settings, weir uses TLS for each Sentinel that does not respond in plaintext."`
}

// The default intervals of the type ntp. The default rate limits of chrony and ntpd allow one request in 8 seconds on
// average, and ntpd requires 2 seconds between any two requests.
const (
	ntpInterval     = Duration(16 * time.Second)
	ntpFastInterval = Duration(4 * time.Second)
)

const defaultCheckTimeout = Duration(time.Second)

func (h *HealthCheck) setDefaults() {
	*h = HealthCheck{
		Interval: Duration(2 * time.Second), Timeout: defaultCheckTimeout,
		Fall: 3, Rise: 2, Jitter: 10,
	}
}

func (h *HealthCheck) check(c *checker, at, family string) {
	h.checkMode(c, at, family)
	if h.Type == "" && len(h.Command) > 0 {
		h.Type = "command"
	}
	if h.Type == "" {
		h.Type = healthTypes[family][0]
	}
	if !slices.Contains(healthTypes[family], h.Type) {
		c.fail(at+".type", fmt.Sprintf("%s does not fit a %s service", h.Type, family),
			"one of "+strings.Join(healthTypes[family], ", "))
		return
	}
	if c.brokenAt(at+".type") || (family == "HTTP" && c.brokenAt(at+".mode")) {
		return // the allowed keys depend on the type
	}
	for _, f := range keysOf(reflect.TypeFor[HealthCheck]()) {
		key, given := f.key, !reflect.ValueOf(h).Elem().Field(f.index).IsZero()
		if (key == "user" && h.Type == "redis" && h.Role != "") || (key == "expect" && h.Query != "") {
			continue
		}
		if fits := healthKeys[key]; given && fits != nil && !slices.Contains(fits, h.Type) {
			c.fail(at+"."+key, fmt.Sprintf("has no effect for type %s", h.Type), "only for type "+strings.Join(fits, ", "))
		}
	}
	h.checkValues(c, at)
	h.checkSteps(c, at)
	h.checkTLS(c, at, family)
	if h.Type == "ntp" && !c.cfg.Written(at+".interval") {
		h.Interval = ntpInterval
	}
	h.normalize(family)
	if family == "TCP" {
		h.warnIfDatabase(c, at)
	}
}

// checkMode replaces Traefik's mode by type. Only HTTP services have mode and
// followRedirects.
func (h *HealthCheck) checkMode(c *checker, at, family string) {
	switch {
	case family != "HTTP":
		if h.Mode != "" {
			c.fail(at+".mode", unsupportedMessage, "write type")
		}
		if h.FollowRedirects != nil {
			c.fail(at+".followRedirects", unsupportedMessage, "redirects are healthy unless status is set")
			h.FollowRedirects = nil
		}
	case h.Mode != "" && h.Type != "":
		c.fail(at+".mode", "duplicates type", "keep one of them")
	case h.Mode != "":
		h.Type, h.Mode = h.Mode, ""
	}
}

// maxPayload limits the data that a check sends or expects, in bytes.
const maxPayload = 4096

func (h *HealthCheck) checkSteps(c *checker, at string) {
	const maxSteps = 32
	switch {
	case len(h.Steps) > maxSteps:
		c.failf(at+".steps", "has more than %d steps", maxSteps)
	case len(h.Steps) > 0 && (h.Send != "" || h.Expect != ""):
		c.fail(at+".steps", "cannot be combined with send and expect", "move them into a step")
	}
	for i, step := range h.Steps {
		c.regexp(fmt.Sprintf("%s.steps[%d].regex", at, i), step.Regex)
		switch here := fmt.Sprintf("%s.steps[%d]", at, i); {
		case len(step.Send) > maxPayload || len(step.Expect) > maxPayload:
			c.failf(here, "send or expect is longer than %d bytes", maxPayload)
		case h.Type == "udp" && step.Regex != "":
			c.fail(here+".regex", "has no effect for type udp", "use expect")
		case step == CheckStep{}:
			c.fail(here, "is empty", "set send, expect or both")
		case h.Type == "udp" && step.Send == "":
			c.fail(here, "has no send", "each step of a udp check sends a datagram and waits for the response")
		}
	}
}

func (h *HealthCheck) checkTLS(c *checker, at, family string) {
	switch {
	case h.TLS == nil:
	case h.Scheme == "http":
		c.fail(at+".tls", "contradicts scheme: http", "remove one of them")
	case h.Type == "dns" && family == "UDP":
		c.fail(at+".tls", "has no effect for DNS over UDP", "remove it")
	case h.TLS.SkipNameVerify && h.Type != "postgres" && h.Type != "mysql":
		c.fail(at+".tls.skipNameVerify", "applies only to the types postgres and mysql", "set serverName instead")
	case h.TLS.SkipNameVerify && len(h.TLS.RootCAs) == 0:
		c.fail(at+".tls.skipNameVerify", "would accept any certificate of a public CA", "name your CA in rootCAs")
	}
}

// checkValues checks the values of keys of one check type.
func (h *HealthCheck) checkValues(c *checker, at string) {
	if h.MaxStatus != 0 && (h.Status == 0 || h.Status > h.MaxStatus) {
		c.fail(at+".maxStatus", "needs a status that is not higher", "set status to the lowest accepted code")
	}
	const maxService = 1024
	switch {
	case len(h.Send) > maxPayload:
		c.failf(at+".send", "longer than %d bytes", maxPayload)
	case len(h.Expect) > maxPayload:
		c.failf(at+".expect", "longer than %d bytes", maxPayload)
	case len(h.Query) > maxPayload:
		c.failf(at+".query", "longer than %d bytes", maxPayload)
	case h.Agent != nil && len(h.Agent.Send) > maxPayload:
		c.failf(at+".agent.send", "longer than %d bytes", maxPayload)
	case h.Type == "command" && len(h.Command) == 0:
		c.fail(at+".command", "missing", "list the program and its arguments")
	case h.Type == "dns" && h.Name == "" && h.Expect != "":
		c.fail(at+".name", "missing", "the name to ask for")
	case h.Type == "dns" && h.Name != "" && !isDomainName(h.Name):
		c.failf(at+".name", "%q is not a domain name", abbreviated(h.Name))
	case len(h.Service) > maxService:
		c.failf(at+".service", "longer than %d bytes", maxService)
	case h.MaxLag != 0 && h.Type == "patroni":
		c.fail(at+".maxLag", "has no effect for type patroni", "Patroni measures lag in bytes: write path: /replica?lag=16MB")
	case h.PasswordFile != "" && h.Type == "patroni":
		c.fail(at+".passwordFile", "has no effect for type patroni", "remove it: Patroni needs no password for health checks")
	case h.PasswordFile != "" && h.Type == "mongodb":
		c.fail(at+".passwordFile", "has no effect for type mongodb", "remove it: MongoDB reports its role without a login")
	case h.Expect != "" && h.Method == "HEAD":
		c.fail(at+".expect", "never matches, because the response to HEAD has no body", "use method: GET")
	case h.MaxLag != 0 && h.Role == "primary":
		c.fail(at+".maxLag", "has no effect without role: replica", "add readPort in listen, move it to the service for reads, or remove it")
	case h.MaxLag != 0 && h.Role != "replica":
		c.fail(at+".maxLag", "has no effect without role: replica", "write role: replica, or remove it")
	case h.Sentinel != nil && h.Role == "":
		c.fail(at+".sentinel", "has no effect without role", "add role: primary")
	case h.PgpassFile != "" && h.PasswordFile+h.PasswordEnv != "":
		c.fail(at+".pgpassFile", "cannot be combined with passwordFile or passwordEnv", "remove one of them")
	case h.PgpassFile != "" && h.Role == "" && h.Query == "":
		c.fail(at+".pgpassFile", "has no effect without role or query", addRoleHint)
	case h.FallbackDatabase != "" && h.Role == "" && h.Query == "":
		c.fail(at+".fallbackDatabase", "has no effect without role or query", addRoleHint)
	case h.Type == "radius":
		if h.PasswordFile == "" && h.PasswordEnv == "" {
			c.fail(at+".passwordFile", "missing", "name a file that contains the RADIUS shared secret")
		}
	case h.Type == "ping" && h.Port != 0:
		c.fail(at+".port", "has no effect for type ping", "remove it")
	case h.PasswordEnv != "" && h.Role == "" && h.Query == "":
		c.fail(at+".passwordEnv", "has no effect without role or query", addRoleHint)
	case h.PasswordFile != "" && h.Role == "" && h.Query == "":
		c.fail(at+".passwordFile", "has no effect without role", addRoleHint)
	case h.Type == "udp" && h.Send == "" && len(h.Steps) == 0:
		c.fail(at+".send", "missing", "set the data to send: UDP has no connection to check")
	}
	if h.Type == "tftp" && len(h.Path) > 255 {
		c.fail(at+".path", "longer than 255 bytes", "")
	}
	if h.Path != "" && h.Type != "tftp" && (!strings.HasPrefix(h.Path, "/") || strings.ContainsFunc(h.Path, notVisible)) {
		c.failf(at+".path", "%q is not the path of a request: it must start with / and have no spaces", abbreviated(h.Path))
	}
	c.command(at+".command", h.Command)
	c.token(at+".method", h.Method, "a method")
	c.serverName(at+".hostname", h.Hostname)
	c.headers(at+".headers", h.Headers)
	if h.Sentinel != nil {
		if h.Sentinel.User != "" && h.Sentinel.PasswordFile == "" {
			c.fail(at+".sentinel.user", "has no effect without passwordFile", "add passwordFile, or remove it")
		}
		for i, s := range h.Sentinel.Servers {
			if _, wrong := parseServerAddress(s); wrong != nil {
				c.fail(fmt.Sprintf("%s.sentinel.servers[%d]", at, i), wrong.message, wrong.hint)
			}
		}
	}
}

const addRoleHint = "add role: primary, or role: replica for reads; remove it only if every server may get every client"

// normalize sets the defaults that depend on other keys. family is TCP, UDP or HTTP;
// for HTTP, the scheme stays empty because the servers determine it.
func (h *HealthCheck) normalize(family string) {
	if os.Getenv(h.PasswordEnv) != "" {
		h.PasswordFile = ""
	} else if h.PasswordFile != "" {
		h.PasswordEnv = ""
	}
	fast := Duration(500 * time.Millisecond)
	if h.Type == "ntp" {
		fast = ntpFastInterval
	}
	h.FastInterval = cmp.Or(h.FastInterval, min(h.Interval, fast))
	h.Unhealthy = cmp.Or(h.Unhealthy, h.Interval)
	if h.TLS != nil && slices.Contains(healthKeys["scheme"], h.Type) {
		h.Scheme = "https"
	}
	if h.Type == "dns" && h.Name == "" {
		h.RecordType = cmp.Or(h.RecordType, "NS")
	} else if h.Type == "dns" {
		h.RecordType = cmp.Or(h.RecordType, "A")
	}
	if h.Type == "patroni" {
		h.Role = cmp.Or(h.Role, "primary")
		h.Port = cmp.Or(h.Port, 8008)
		h.Scheme = cmp.Or(h.Scheme, "http")
	}
	if h.Type != "http" {
		return
	}
	h.Path = cmp.Or(h.Path, "/")
	h.Method = cmp.Or(h.Method, "GET")
	if family != "HTTP" {
		h.Scheme = cmp.Or(h.Scheme, "http")
		return
	}
	if h.FollowRedirects == nil {
		follow := true
		h.FollowRedirects = &follow
	}
}

// healthTypes lists the check types for each kind of service. The first is the
// default.
var healthTypes = map[string][]string{
	"TCP":  {"tcp", "tls", "http", "postgres", "mysql", "redis", "mongodb", "patroni", "grpc", "dns", "ping", "command"},
	"UDP":  {"udp", "dns", "tftp", "radius", "ntp", "stun", "sip", "ping", "tcp", "http", "command"},
	"HTTP": {"http", "grpc", "tcp", "tls", "command"},
}

// healthKeys lists the keys that apply to some check types only, with those types.
var healthKeys = map[string][]string{
	"connectTimeout":    {"tcp", "tls", "http", "grpc", "postgres", "mysql", "redis"},
	"send":              {"tcp", "tls", "udp"},
	"expect":            {"tcp", "tls", "udp", "http", "dns"},
	"expectWithin":      {"tcp", "tls", "http"},
	"steps":             {"tcp", "tls", "udp"},
	"tls":               {"tcp", "tls", "http", "grpc", "postgres", "mysql", "redis", "mongodb", "patroni", "dns"},
	"scheme":            {"http", "grpc", "patroni"},
	"service":           {"grpc"},
	"path":              {"http", "patroni", "tftp"},
	"method":            {"http"},
	"status":            {"http"},
	"httpVersion":       {"http"},
	"noDefaultHeaders":  {"http"},
	"maxStatus":         {"http"},
	"strict":            {"postgres", "mysql"},
	"headers":           {"http"},
	"followRedirects":   {"http"},
	"hostname":          {"http", "tls", "grpc"},
	"role":              {"postgres", "mysql", "redis", "mongodb", "patroni"},
	"passwordEnv":       {"postgres", "mysql", "redis", "radius"},
	"sentinel":          {"redis"},
	"user":              {"postgres", "mysql"}, // and redis, with role
	"pgpassFile":        {"postgres"},
	"clientCertificate": {"postgres"},
	"database":          {"postgres"},
	"fallbackDatabase":  {"postgres"},
	"query":             {"postgres", "mysql"},
	"command":           {"command"},
	"name":              {"dns"},
	"recordType":        {"dns"},
}
