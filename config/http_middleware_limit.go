package config

import (
	"net/netip"
	"strings"
)

// HTTPIPAllowList accepts only requests from the listed networks.
type HTTPIPAllowList struct {
	SourceRange      []netip.Prefix `yaml:"sourceRange" need:"true" provider:"yes" doc:"Client addresses or networks to accept."`
	IPStrategy       *IPStrategy    `yaml:"ipStrategy" toggle:"bool" provider:"yes" doc:"How to determine the client address. A request for which it finds no address is rejected. Default: the connection's peer address."`
	RejectStatusCode int            `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
}

func (l *HTTPIPAllowList) setDefaults() { l.RejectStatusCode = 403 }

func (l *HTTPIPAllowList) check(c *checker, at string) { l.IPStrategy.check(c, at+".ipStrategy") }

// HTTPIPDenyList rejects requests from the listed networks.
type HTTPIPDenyList struct {
	SourceRange      []netip.Prefix `yaml:"sourceRange" need:"true" provider:"yes" doc:"Client addresses or networks to reject."`
	IPStrategy       *IPStrategy    `yaml:"ipStrategy" toggle:"bool" provider:"yes" doc:"How to determine the client address. A request for which it finds no address is rejected. Default: the connection's peer address."`
	RejectStatusCode int            `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
}

func (l *HTTPIPDenyList) setDefaults() { l.RejectStatusCode = 403 }

func (l *HTTPIPDenyList) check(c *checker, at string) { l.IPStrategy.check(c, at+".ipStrategy") }

// InFlightReq limits the concurrent requests of each client.
type InFlightReq struct {
	Amount          int              `yaml:"amount" need:"true" min:"1" max:"16777215" provider:"yes" doc:"Maximum number of concurrent requests per group, see sourceCriterion. Additional requests get 429."`
	Scope           string           `yaml:"scope" enum:"node|cluster" provider:"yes" doc:"Whether the limit applies to each node separately or to the whole cluster."`
	SourceCriterion *SourceCriterion `yaml:"sourceCriterion" provider:"yes" doc:"How requests are grouped for the limit. Default: by the request's host."`
}

func (r *InFlightReq) setDefaults() { r.Scope = ScopeNode }

func (r *InFlightReq) check(c *checker, at string) {
	r.SourceCriterion.check(c, at+".sourceCriterion")
	c.scope(at, r.Scope)
}

// HTTPRateLimit is like RateLimit, with a configurable way to distinguish clients.
type HTTPRateLimit struct {
	Average         int              `yaml:"average" need:"true" min:"1" provider:"yes" doc:"Average number of requests allowed per period."`
	Burst           int              `yaml:"burst" min:"1" provider:"yes" doc:"Maximum number of requests allowed in a burst."`
	Period          Duration         `yaml:"period" min:"1ms" provider:"yes" doc:"Time period to which average refers."`
	Scope           string           `yaml:"scope" enum:"node|cluster" provider:"yes" doc:"Whether the limit applies to each node separately or to the whole cluster."`
	SourceCriterion *SourceCriterion `yaml:"sourceCriterion" provider:"yes" doc:"How requests are grouped for the limit. Default: by client address."`
}

func (r *HTTPRateLimit) setDefaults() {
	var defaults RateLimit
	defaults.setDefaults()
	r.Burst, r.Period, r.Scope = defaults.Burst, defaults.Period, defaults.Scope
}

func (r *HTTPRateLimit) check(c *checker, at string) {
	r.SourceCriterion.check(c, at+".sourceCriterion")
	c.scope(at, r.Scope)
}

// SourceCriterion is how clients are distinguished: one member is set.
type SourceCriterion struct {
	IPStrategy        *IPStrategy `yaml:"ipStrategy" toggle:"bool" provider:"yes" doc:"Groups requests by client address, determined by this strategy."`
	RequestHeaderName string      `yaml:"requestHeaderName" secret:"no" provider:"yes" doc:"Groups requests by the value of this request header."`
	RequestHost       bool        `yaml:"requestHost" provider:"yes" doc:"Groups requests by their host."`
}

func (s *SourceCriterion) check(c *checker, at string) {
	if s == nil {
		return
	}
	var given []string
	if s.IPStrategy != nil {
		given = append(given, "ipStrategy")
		s.IPStrategy.check(c, at+".ipStrategy")
	}
	if s.RequestHeaderName != "" {
		given = append(given, "requestHeaderName")
		c.token(at+".requestHeaderName", s.RequestHeaderName, "a header name")
	}
	if s.RequestHost {
		given = append(given, "requestHost")
	}
	if len(given) > 1 {
		c.fail(at, strings.Join(given, " and ")+" are mutually exclusive", "keep one of them")
	}
}

// IPStrategy determines the client address behind proxies.
type IPStrategy struct {
	Depth       int            `yaml:"depth" min:"0" provider:"yes" doc:"Uses the address at this position in X-Forwarded-For, counting from the right. 1 is the last address."`
	ExcludedIPs []netip.Prefix `yaml:"excludedIPs" provider:"yes" doc:"Uses the last address in X-Forwarded-For that is not in this list. Cannot be combined with depth."`
	IPv6Subnet  int            `yaml:"ipv6Subnet" min:"0" max:"128" provider:"yes" doc:"Prefix length to which IPv6 client addresses are truncated. 0 means 64 for limits, and the whole address for allow lists and deny lists."`

	TrustedProxies bool `yaml:"trustedProxies" provider:"yes" doc:"Uses the last address in X-Forwarded-For that is not in the entrypoint's forwardedHeaders.trustedIPs, or the peer's address if the peer is not trusted. Takes precedence over depth and excludedIPs."`
}

func (s *IPStrategy) check(c *checker, at string) {
	if s != nil && s.Depth > 0 && len(s.ExcludedIPs) > 0 {
		c.fail(at+".excludedIPs", "has no effect with depth", "keep one of them")
	}
}

// Scopes of limits.
const (
	ScopeNode    = "node"
	ScopeCluster = "cluster"
)

// scope warns about a cluster-wide limit if there is no cluster.
func (c *checker) scope(at, scope string) {
	if scope == ScopeCluster && c.cfg.Cluster == nil {
		c.warn(at+".scope", "this node is not in a cluster, so the limit applies to this node alone", "add the section cluster on every node")
	}
}
