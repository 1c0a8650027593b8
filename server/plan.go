package server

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

// plan is a configuration in the terms of the packages that run it. It holds values only, no running objects, and is immutable. The
// zero plan is empty.
type plan struct {
	log          logPlan
	accessLog    accesslog.Options
	tracing      *tracingPlan // nil = off
	start        startPlan
	access       accessPlan // to the admin endpoint
	metrics      admin.MetricsSelection
	upgradeDrain time.Duration // how long open connections may go on after an upgrade; 0 = until they end
	entrypoints  map[string]entrypointPlan
	routers      map[string]routerPlan
	middlewares  map[string]middlewarePlan
	services     map[string]servicePlan // TCP services by name, UDP services by udpKey; middlewares likewise
	udpRouters   map[string]udpRouterPlan
	http         httpPlan
	tls          map[string]tlsPlan // by routerPlan.tlsKey
	resolvers    map[string]discovery.ResolverOptions
	certificates []certificatePlan // the first is the default, unless selfSigned is set
	selfSigned   bool              // the default certificate is a self-signed one
	acme         acme.Plan         // further ones, which weir gets itself
	addresses    []vip.Address     // that move between the nodes of the cluster
	witnesses    []netip.Addr      // that decide whether a node on its own may have them
	warnings     []string          // valid settings that are probably mistakes
	missing      []config.Missing  // what files refer to and providers have not defined
}

// logPlan configures the program's log.
type logPlan struct {
	level  slog.Level
	format string // text or json
	path   string // of a file; empty = standard error

	failures bool // log failures while there is no access log
}

// startPlan holds the settings whose change needs a restart.
type startPlan struct {
	admin          string // ip:port
	loops          int    // event loops; 0 = one per CPU
	maxConnections int    // 0 = derived from the limit of open files
	cluster        *clusterPlan
}

// entrypointPlan is an entrypoint for TCP or UDP.
type entrypointPlan struct {
	addrs       []netip.AddrPort // an invalid address with a port = all IPv4 and IPv6 addresses
	absent      bool             // another node may have the address at present
	options     l4.EntrypointOptions
	acceptGrace time.Duration       // how long a stopping server still accepts connections
	grace       time.Duration       // how long open connections may then go on
	routers     []string            // TCP routers by name
	http        *httpEntrypointPlan // nil = no HTTP
	http3       *http3Plan          // nil = no HTTP/3
	udp         *udpPlan            // nil = TCP
	kernel      *kernelPlan         // nil = the process relays
}

// routerPlan is a TCP router.
type routerPlan struct {
	rule        rule.Expr
	text        string // of the rule
	priority    int
	rank        int // of those with equal priorities, lower values first
	tls         l4.TLSMode
	tlsKey      string // key in plan.tls; empty unless tls is Terminate
	middlewares []string
	service     string
	postgres    bool // the service has PostgreSQL servers
}

// servicePlan is a TCP or UDP service. One field is set.
type servicePlan struct {
	pool     *poolPlan
	weighted []childPlan
	failover *failoverPlan
}

type childPlan struct {
	service string
	weight  int
}

type failoverPlan struct{ service, fallback string }

// poolPlan is a load balancer's pool of backends.
type poolPlan struct {
	options   upstream.Options
	endpoints []upstream.Endpoint // listed in the configuration
	sources   []sourcePlan        // discovery of further ones
	check     *checkPlan          // nil = no active health check
	onDemand  onDemandPlan        // zero = nothing starts servers
	tls       *clientTLSPlan      // TCP: towards the backends; nil = plaintext
}

// checkPlan is an active health check.
type checkPlan struct {
	kind    string
	params  health.Params
	options health.Options // without the prober
	spec    string         // all settings that affect a probe's result; nodes of a cluster compare it
	tls     *clientTLSPlan // settings that params.TLS has no field for; nil = none
}

// pool returns a pool by its key, nil if there is none.
func (p *plan) pool(key string) *poolPlan {
	if name, protocol := cutKey(key); protocol == "http" {
		return p.http.services[name].pool
	}
	return p.services[key].pool
}

// children returns the services that this one distributes to, none for a pool.
func (s servicePlan) children() []string {
	if s.failover != nil {
		return []string{s.failover.service, s.failover.fallback}
	}
	var names []string
	for _, c := range s.weighted {
		names = append(names, c.service)
	}
	return names
}

// terminates reports whether any router terminates TLS.
func (p *plan) terminates() bool { return len(p.tls) > 0 }

// grace returns how long removed backends may keep their connections: the longest time of all entrypoints, because any may have
// accepted them.
func (p *plan) grace() time.Duration {
	var longest time.Duration
	for _, e := range p.entrypoints {
		longest = max(longest, e.grace)
	}
	return longest
}
