package plan

import (
	"net/netip"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
)

// HTTPSection is the section http.
type HTTPSection struct {
	Routers     map[string]HTTPRouter
	Middlewares map[string]HTTPMiddleware
	Services    map[string]HTTPService
}

// HTTPRouter is an HTTP router, whichever entrypoints it has.
type HTTPRouter struct {
	Rule     rule.Expr
	Text     string // of the rule
	Priority int
	Rank     int    // of those with equal priorities, lower values first
	Service  string // empty if a middleware answers all requests, or routers below choose
}

// HTTPEntrypoint is the HTTP side of an entrypoint.
type HTTPEntrypoint struct {
	Options    exchange.EntrypointOptions
	Routes     []HTTPRoute // sorted by router
	Hosts      []HostTLS   // sorted
	HostsFirst bool        // TLS connections to the hosts of its routers go before TCP routers
}

// HTTPRoute is an HTTP router at one entrypoint.
type HTTPRoute struct {
	Router      string
	TLSKey      string // key in plan.tls; empty = plaintext
	Middlewares []string
	Below       []HTTPRoute // sorted by router; their middlewares include these
}

// HostTLS says how to terminate TLS for a server name.
type HostTLS struct {
	Host   rule.HostPattern
	TLSKey string // key in plan.tls
}

// HTTPService is an HTTP service: pool with balancer, or one of the other fields.
type HTTPService struct {
	Pool      *Pool
	Balancer  *Balancer // set if pool is
	Weighted  *HTTPWeighted
	Highest   []Child // highestRandomWeight
	Failover  *HTTPFailover
	Mirroring *Mirroring
	Reply     *exchange.Reply
	Admin     *admin.Routed
}

// Balancer holds the options of an HTTP load balancer that its pool does not have.
type Balancer struct {
	Transport   Transport
	RewriteHost bool
	CountErrors bool
	Sticky      *Sticky
}

// Sticky is a cookie that binds a client to a backend or a service.
type Sticky struct {
	Cookie exchange.Cookie
	Key    []byte // signs the cookie; nil = a random key of this process
}

type HTTPWeighted struct {
	Children   []Child
	Sticky     *Sticky
	KeepShares bool
}

type HTTPFailover struct {
	Service, Fallback string
	Statuses          []config.StatusRange // responses that are replaced by one of fallback
	MaxBody           int64
}

type Mirroring struct {
	Service string
	Mirrors []Mirror
	Body    bool
	MaxBody int64
}

type Mirror struct {
	Service string
	Percent int
}

// target returns the service without its pool, whose changes are applied separately.
func (s HTTPService) target() HTTPService {
	s.Pool = nil
	return s
}

// Children returns the services that this one distributes to, none for a pool.
func (s HTTPService) Children() (names []string) {
	switch {
	case s.Weighted != nil:
		for _, c := range s.Weighted.Children {
			names = append(names, c.Service)
		}
	case s.Failover != nil:
		names = []string{s.Failover.Service, s.Failover.Fallback}
	case s.Mirroring != nil:
		names = []string{s.Mirroring.Service}
		for _, m := range s.Mirroring.Mirrors {
			names = append(names, m.Service)
		}
	}
	for _, c := range s.Highest {
		names = append(names, c.Service)
	}
	return names
}

// Kind returns the service's type as in the configuration.
func (s HTTPService) Kind() string {
	switch {
	case s.Weighted != nil:
		return "weighted"
	case s.Highest != nil:
		return "highestRandomWeight"
	case s.Failover != nil:
		return "failover"
	case s.Mirroring != nil:
		return "mirroring"
	case s.Reply != nil:
		return "reply"
	case s.Admin != nil:
		return "admin"
	}
	return "loadBalancer"
}

// UDPRouter is a UDP router.
type UDPRouter struct {
	Service     ServiceKey
	Middlewares []string
	Shared      *l4.SharedSockets // nil = each client has a flow

	Text     string    // the rule; empty = none
	Rule     rule.Expr // HostSNI(`*`) if there is none
	Priority int

	QUICLB []QUICLB // of the load balancers below the service
}

// QUICLB says how the servers of a load balancer write their IDs into the IDs of QUIC connections.
type QUICLB struct {
	Pool                  ServiceKey
	Config, Server, Nonce int
	Key                   []byte                    // nil = not encrypted
	Addrs                 map[string]netip.AddrPort // of servers, by their IDs
}

// UDPEntrypoint is the UDP side of an entrypoint.
type UDPEntrypoint struct {
	Options l4.UDPOptions
	Routers []string // sorted; none = datagrams are dropped
}
