package plan

import (
	"cmp"
	"encoding/hex"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// compileUDP compiles the udp section.
func (c *compiler) compileUDP() {
	for name, m := range c.udp.Middlewares {
		c.plan.Middlewares[UDP.Key(name)] = c.connPlugin("udp.middlewares."+name, udpMiddlewareOf(m), m.CrowdSec, m.GeoBlock)
	}
	for _, name := range control.SortedKeys(c.udp.Services) {
		s := c.udp.Services[name]
		p := compositeService(s.Weighted, s.Failover)
		if s.LoadBalancer != nil {
			p = Service{Pool: c.udpPool("udp.services."+name+".loadBalancer", s.LoadBalancer)}
			p.Pool.Options.Datagrams = true
			p.Pool.Options.ProbedByRequest = probesByRequest(s.LoadBalancer.HealthCheck)
		}
		c.plan.Services[UDP.Key(name)] = p
	}
	c.plan.UDPRouters = compileEach(c.udp.Routers, c.udpRouter)
}

// probesByRequest reports whether a check needs a response from the UDP server itself. h may be nil.
func probesByRequest(h *config.HealthCheck) bool {
	return h != nil && slices.Contains([]string{"udp", "dns", "radius", "ntp", "stun", "sip", "tftp"}, h.Type)
}

func (c *compiler) udpRouter(name string, r *config.UDPRouter) UDPRouter {
	p := UDPRouter{Text: r.Rule, Service: UDP.Key(r.Service), Middlewares: slices.Clone(r.Middlewares)}
	p.Rule, p.Priority = c.rule("udp.routers."+name, cmp.Or(r.Rule, "HostSNI(`*`)"), r.Priority)
	affinity := ""
	for _, key := range c.plan.descendants(p.Service) {
		s := c.udp.Services[key.Name]
		if s == nil || s.LoadBalancer == nil {
			continue
		}
		l := s.LoadBalancer
		// Package config has checked that all load balancers agree, except those that a provider has not defined yet.
		if affinity == "" && l.Affinity == "none" {
			p.Shared = &l4.SharedSockets{Protocol: protocols[l.Protocol], QueryTimeout: time.Duration(l.QueryTimeout)}
		}
		if l.HashPayload != nil {
			p.Payload = upstream.PayloadRange(*l.HashPayload)
		}
		affinity = cmp.Or(affinity, l.Affinity)
		p.QUICLB = append(p.QUICLB, quicLBOf(key, l)...)
	}
	return p
}

var protocols = map[string]flow.Protocol{"auto": flow.Auto, "dns": flow.DNS, "oneWay": flow.OneWay}

// quicLBOf compiles the QUIC-LB settings of a load balancer. Package config has validated the keys, IDs and addresses.
func quicLBOf(pool ServiceKey, l *config.UDPLoadBalancer) (all []QUICLB) {
	for _, q := range l.QUICLB {
		p := QUICLB{Pool: pool, Config: q.ConfigID, Nonce: q.NonceLength, Addrs: make(map[string]netip.AddrPort)}
		if q.Key != "" {
			p.Key, _ = hex.DecodeString(q.Key)
		}
		for text, addr := range q.ServerIDs {
			id, _ := hex.DecodeString(text)
			p.Server = len(id)
			p.Addrs[string(id)], _ = netip.ParseAddrPort(addr)
		}
		all = append(all, p)
	}
	return all
}
