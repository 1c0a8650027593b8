// Package plan compiles a configuration into plain values, and compares two results.
//
//	config.Config ─ Compile ─► Plan ─ Diff(old, new) ─► steps
//
// A plan is immutable and opens no socket. Package topology runs the steps.
package plan

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

// Plan is a configuration in the terms of the packages that run it. It holds values only, no running objects, and is immutable. The
// zero plan is empty.
type Plan struct {
	Log          Log
	AccessLog    accesslog.Options
	Tracing      *Tracing // nil = off
	Start        Start
	Access       Access // to the admin endpoint
	Metrics      admin.MetricsSelection
	UpgradeDrain time.Duration // how long open connections may go on after an upgrade; 0 = until they end
	Entrypoints  map[string]Entrypoint
	Routers      map[string]Router
	Middlewares  map[MiddlewareKey]Middleware
	Services     map[ServiceKey]Service // TCP and UDP
	UDPRouters   map[string]UDPRouter
	HTTP         HTTPSection
	TLS          map[string]TLS // by Router.tlsKey
	Resolvers    map[string]discovery.ResolverOptions
	Certificates []Certificate    // the first is the default, unless selfSigned is set
	SelfSigned   bool             // the default certificate is a self-signed one
	ACME         acme.Plan        // further ones, which weir gets itself
	Addresses    []vip.Address    // that move between the nodes of the cluster
	BGP          *config.BGP      // nil if no address is announced
	Witnesses    []netip.Addr     // that decide whether a node on its own may have them
	Warnings     []string         // valid settings that are probably mistakes
	Missing      []config.Missing // what files refer to and providers have not defined
}

// Log configures the program's log.
type Log struct {
	Level  slog.Level
	Format string // text or json
	Path   string // of a file; empty = standard error

	Failures bool // log failures while there is no access log
}

// Start holds the settings whose change needs a restart.
type Start struct {
	Admin          string // ip:port
	Loops          int    // event loops; 0 = one per CPU
	MaxConnections int    // 0 = derived from the limit of open files
	Cluster        *Cluster
}

// Entrypoint is an entrypoint for TCP or UDP.
type Entrypoint struct {
	Addrs       []netip.AddrPort // an invalid address with a port = all IPv4 and IPv6 addresses
	Absent      bool             // another node may have the address at present
	Options     l4.EntrypointOptions
	AcceptGrace time.Duration   // how long a stopping server still accepts connections
	Grace       time.Duration   // how long open connections may then go on
	Routers     []string        // TCP routers by name
	HTTP        *HTTPEntrypoint // nil = no HTTP
	HTTP3       *HTTP3          // nil = no HTTP/3
	UDP         *UDPEntrypoint  // nil = TCP
	Kernel      *Kernel         // nil = the process relays
}

// Router is a TCP router.
type Router struct {
	Rule        rule.Expr
	Text        string // of the rule
	Priority    int
	Rank        int // of those with equal priorities, lower values first
	TLS         l4.TLSMode
	TLSKey      string // key in plan.tls; empty unless tls is Terminate
	Middlewares []string
	Service     ServiceKey
	Postgres    bool // the service has PostgreSQL servers
}

// Service is a TCP or UDP service. One field is set.
type Service struct {
	Pool     *Pool
	Weighted []Child
	Failover *Failover
}

type Child struct {
	Service string // name of a service of the same protocol
	Weight  int
}

type Failover struct{ Service, Fallback string }

// Pool is a load balancer's pool of backends.
type Pool struct {
	Options   upstream.Options
	Endpoints []upstream.Endpoint // listed in the configuration
	Sources   []Source            // discovery of further ones
	Check     *HealthCheck        // nil = no active health check
	OnDemand  OnDemand            // zero = nothing starts servers
	TLS       *ClientTLS          // TCP: towards the backends; nil = plaintext
}

// HealthCheck is an active health check.
type HealthCheck struct {
	Kind    string
	Params  health.Params
	Options health.Options // without the prober
	spec    string         // all settings that affect a probe's result; nodes of a cluster compare it
	tls     *ClientTLS     // settings that params.TLS has no field for; nil = none
}

// Pool returns a pool by its key, nil if there is none.
func (p *Plan) Pool(key ServiceKey) *Pool {
	if key.Protocol == HTTP {
		return p.HTTP.Services[key.Name].Pool
	}
	return p.Services[key].Pool
}

// Children returns the names of the services that this one distributes to, none for a pool.
func (s Service) Children() []string {
	if s.Failover != nil {
		return []string{s.Failover.Service, s.Failover.Fallback}
	}
	var names []string
	for _, c := range s.Weighted {
		names = append(names, c.Service)
	}
	return names
}

// Terminates reports whether any router terminates TLS.
func (p *Plan) Terminates() bool { return len(p.TLS) > 0 }

// Grace returns how long removed backends may keep their connections: the longest time of all entrypoints, because any may have
// accepted them.
func (p *Plan) Grace() time.Duration {
	var longest time.Duration
	for _, e := range p.Entrypoints {
		longest = max(longest, e.Grace)
	}
	return longest
}

// Network returns the network of an entrypoint.
func (p *Entrypoint) Network() string {
	if p.UDP != nil {
		return "udp"
	}
	return "tcp"
}
