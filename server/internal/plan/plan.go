// Package plan compiles a configuration into plain values, and compares two plans.
//
//	config.Config ─ Compile ─► Plan ─ Diff(old, new) ─► steps
//
// A plan is immutable and opens no socket. Package topology runs the steps.
package plan

import (
	"cmp"
	"log/slog"
	"net/netip"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/interference"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/stick"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

// Plan is a configuration in terms of the packages that run it. It holds no running objects. The zero plan is empty.
type Plan struct {
	Log          Log
	AccessLog    accesslog.Options
	Tracing      *Tracing // nil if tracing is off
	Start        Start
	Access       AdminAccess // to the admin endpoint
	Metrics      admin.MetricsSelection
	UpgradeDrain time.Duration // how long connections may drain after an upgrade; zero means no limit
	UpgradeMoves bool          // an upgrade moves relayed connections to the new process
	KeepRemoved  bool          // removed servers keep their connections
	CloseRemoved bool          // even servers that DNS omits lose their connections
	StickTables  map[string]stick.Options
	Entrypoints  map[string]Entrypoint
	Routers      map[string]Router
	Middlewares  map[MiddlewareKey]Middleware
	Services     map[ServiceKey]Service // TCP and UDP
	UDPRouters   map[string]UDPRouter
	HTTP         HTTPSection
	TLS          map[string]TLS // by the TLSKey of routers and hosts
	Resolvers    map[string]discovery.ResolverOptions
	Certificates []*Certificate   // the first is the default, unless SelfSigned is set
	SelfSigned   bool             // the default certificate is self-signed
	ACME         acme.Plan        // certificates that weir obtains itself
	VirtualIPs   []vip.Address    // virtual IPs
	BGP          *config.BGP      // nil if no address is announced
	Witnesses    []netip.Addr     // hosts that decide whether an isolated node may own virtual IPs
	NodeTimeout  time.Duration    // of the election of virtual IPs; zero selects the default
	Warnings     config.Problems  // valid settings that are probably mistakes
	Missing      []config.Missing // objects that the files refer to and that no provider has defined yet

	KeptCertificates config.Problems // the Warnings about certificates that stay at their previous version

	AddressConfigs []config.ClusterAddress // the drivers and conditions of VirtualIPs, in the same order
	HAProxySockets []config.HAProxySocket
	Provided       ProvidedAddresses // they are also at the end of VirtualIPs and BGP.Addresses

	sources   certificateSources
	summaries []*interference.Router // for Patch
	origin    patchOrigin            // zero unless Patch has made the plan
}

// Log configures the program's log.
type Log struct {
	Level  slog.Level
	Format string // text or json
	Path   string // log file; empty means standard error

	Failures bool // log failed requests and connections if there is no access log
}

// Start holds the settings that only a restart can change.
type Start struct {
	Admin          string // ip:port
	Loops          int    // event loops; zero means one per CPU
	MaxConnections int    // zero means that the limit of open files decides
	MaxMemory      int    // bytes; zero means that the environment decides
	Cluster        *Cluster
}

// Entrypoint is a TCP or UDP entrypoint.
type Entrypoint struct {
	Addrs       []netip.AddrPort // an invalid IP with a port means all IPv4 and IPv6 addresses
	PrivatePort uint16           // if not zero, the sockets have this port, and destination NAT leads to it
	NonLocal    bool             // the address is a virtual IP or a BGP address, which this host may not have
	Options     l4.EntrypointOptions
	AcceptGrace time.Duration   // how long the entrypoint keeps accepting during a shutdown
	Grace       time.Duration   // how long open connections may drain after the entrypoint closes
	Routers     []string        // names of the TCP routers
	HTTP        *HTTPEntrypoint // nil if the entrypoint serves no HTTP
	HTTP3       *HTTP3          // nil if the entrypoint serves no HTTP/3
	UDP         *UDPEntrypoint  // nil for a TCP entrypoint
	Kernel      *Kernel         // nil without kernel forwarding
}

// Router is a TCP router.
type Router struct {
	Rule        rule.Expr
	Text        string // the rule as written
	Priority    int
	Rank        int // breaks ties between equal priorities; lower ranks come first
	TLS         l4.TLSMode
	TLSKey      string // key in Plan.TLS; empty unless the router terminates TLS
	Middlewares []string
	Service     ServiceKey
	ruleHash    uint64
}

// Service is a TCP or UDP service. Exactly one field is set.
type Service struct {
	Pool     *Pool
	Weighted []Child
	Failover *Failover
}

// Child is a member of a weighted service.
type Child struct {
	Service string // name of a service of the same protocol
	Weight  int
}

// Failover names a main service, and the fallback for when the main service is down.
type Failover struct{ Service, Fallback string }

// Pool is a load balancer's pool of backends.
type Pool struct {
	Options   *upstream.Options   // not nil; HTTP services may share it; see OptionsFor
	Endpoints []upstream.Endpoint // servers that are listed by address
	Sources   []Source            // discovery of further servers
	Check     *HealthCheck        // nil if there is no active health check
	OnDemand  OnDemand            // zero if servers are not started on demand
	TLS       *ClientTLS          // TLS to the servers of a TCP service; nil means plaintext

	StickTable string   // a key of Plan.StickTables, or empty
	Standby    *Standby // nil if the service may use several servers at a time

	recognition recognition
}

// Standby makes a service use one server at a time.
type Standby struct {
	IfMultiWriter bool          // it applies only if the role check accepts several servers, as with Galera
	FailbackAfter time.Duration // zero means never
}

// HealthCheck is an active health check.
type HealthCheck struct {
	Kind    string
	Params  health.Params
	Options health.Options // without the prober
	spec    string         // all settings that affect a probe's result; nodes of a cluster compare it
	tls     *ClientTLS     // TLS settings that Params.TLS cannot express; may be nil

	trafficTLS *ClientTLS // like tls on the service's port; on other ports, only its client certificates apply
	tlsStart   tlsStart   // of the traffic that trafficTLS applies to
	pgpass     *pgpass    // has the password of each server; may be nil

	certificate []Certificate // of healthCheck.clientCertificate; at most one
	skipName    bool          // healthCheck.tls.skipNameVerify

	variants map[string]*HealthCheck // by the DefaultCheck of a protocol; see Pool.CheckFor

	Conclusive bool // a server that is down gets no detection time
}

// Pool returns the pool of a service, or nil if the service has none.
func (p *Plan) Pool(key ServiceKey) *Pool {
	if key.Protocol == HTTP {
		return p.HTTP.Services[key.Name].Pool
	}
	return p.Services[key].Pool
}

// Children returns the names of the services that s distributes to.
func (s Service) Children() []string {
	if s.Failover != nil {
		return []string{s.Failover.Service, s.Failover.Fallback}
	}
	return childNames(s.Weighted)
}

func childNames(children []Child) (names []string) {
	for _, c := range children {
		names = append(names, c.Service)
	}
	return names
}

// TerminatesTLS reports whether any router terminates TLS.
func (p *Plan) TerminatesTLS() bool { return len(p.TLS) > 0 }

// Grace returns how long the connections of removed backends may drain. It is the longest grace period of all
// entrypoints, because any entrypoint may have accepted these connections.
func (p *Plan) Grace() (longest time.Duration) {
	for _, e := range p.Entrypoints {
		longest = max(longest, e.Grace)
	}
	return longest
}

// Network returns "tcp" or "udp".
func (p *Entrypoint) Network() string {
	if p.UDP != nil {
		return "udp"
	}
	return "tcp"
}

func (p *Entrypoint) httpRoutes() []HTTPRoute { return cmp.Or(p.HTTP, &HTTPEntrypoint{}).Routes }

func (p *Entrypoint) udpRouters() []string { return cmp.Or(p.UDP, &UDPEntrypoint{}).Routers }
