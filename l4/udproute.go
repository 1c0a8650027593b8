package l4

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// UDPRoute sends the datagrams of an entrypoint to a service. It is built from the configuration and never changes.
type UDPRoute struct {
	Name        string
	Middlewares []Middleware // a RateLimit applies to each datagram, the others to new flows
	Service     *UDPService
	Shared      *SharedSockets        // nil = a flow for each client
	Payload     upstream.PayloadRange // for pools with the key upstream.Payload; ignored in routes with rules

	rule   rule.Expr // by which a udpTable chooses this route; nil = none
	byRule *udpTable // chooses among other routes; all else is empty then
}

// SharedSockets are the options for forwarding each datagram independently, over sockets that all clients share.
type SharedSockets struct {
	Protocol     flow.Protocol
	QueryTimeout time.Duration // how long to wait for the answer to a query
}

// sameMode reports whether both routes forward datagrams in the same way, so that the forwarder can stay.
// SharedForwarder.SetOptions applies the other differences.
func (r *UDPRoute) sameMode(other *UDPRoute) bool {
	if r.Shared == nil || other.Shared == nil {
		return r.Shared == other.Shared
	}
	return r.Shared.Protocol == other.Shared.Protocol
}

// respondsWithDNS reports whether the responses from a port are DNS messages. Their senders do not repeat them in a
// smaller size, so routers must be able to fragment them. QUIC forbids that (RFC 9000, section 14).
func (r *UDPRoute) respondsWithDNS(port uint16) bool {
	const dnsPort = 53
	return r.Shared != nil || (port == dnsPort && r.byRule == nil)
}

// rateLimits returns the middlewares that apply to each datagram.
func (r *UDPRoute) rateLimits() (rates []*RateLimit) {
	for _, m := range r.Middlewares {
		if rate, ok := m.(*RateLimit); ok {
			rates = append(rates, rate)
		}
	}
	return rates
}

// limitsFlows reports whether a middleware limits the flows of each source.
func (r *UDPRoute) limitsFlows() bool {
	return slices.ContainsFunc(r.Middlewares, func(m Middleware) bool {
		_, limits := m.(*InFlightConn)
		return limits
	})
}

// flowAdmission admits a flow if all middlewares of the entrypoint do.
type flowAdmission struct{ middlewares []Middleware }

// newFlowAdmission returns the admission of a route, preceded by the entrypoint's own limit if there is one. It returns
// one of old if that has the same middlewares, so that flows need not be admitted again, and nil if there is nothing to check.
func newFlowAdmission(old map[string]*flowAdmission, perSource *InFlightConn, r *UDPRoute) *flowAdmission {
	var middlewares []Middleware
	if perSource != nil {
		middlewares = append(middlewares, perSource)
	}
	for _, m := range r.Middlewares {
		if _, rate := m.(*RateLimit); !rate {
			middlewares = append(middlewares, m)
		}
	}
	if len(middlewares) == 0 {
		return nil
	}
	for _, a := range old {
		if slices.Equal(a.middlewares, middlewares) {
			return a
		}
	}
	return &flowAdmission{middlewares}
}

// Enter implements flow.Admission.
func (g *flowAdmission) Enter(source netip.Addr, now time.Time) flow.DropReason {
	for i, m := range g.middlewares {
		if why := m.Admit(source, now); why != accesslog.Unknown {
			leaveAll(g.middlewares[:i], source)
			return dropReasonOf(why)
		}
	}
	return flow.NotDropped
}

// Leave implements flow.Admission.
func (g *flowAdmission) Leave(source netip.Addr) { leaveAll(g.middlewares, source) }

func leaveAll(middlewares []Middleware, source netip.Addr) {
	for _, m := range middlewares {
		if l, ok := m.(CloseObserver); ok {
			l.Leave(source)
		}
	}
}

// dropReasonOf returns the drop reason for a middleware's refusal.
func dropReasonOf(why accesslog.Reason) flow.DropReason {
	switch why {
	case accesslog.Limit:
		return flow.TooManySource
	case accesslog.RateLimited:
		return flow.RateLimited
	}
	return flow.Denied
}
