package plan

import (
	"cmp"
	"encoding/hex"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
)

// compileUDP plans the section udp.
func (c *compiler) compileUDP() {
	udp := c.udp
	for _, name := range control.SortedKeys(udp.Middlewares) {
		c.plan.Middlewares[UDP.Key(name)] = udpMiddlewareOf(udp.Middlewares[name])
	}
	for _, name := range control.SortedKeys(udp.Services) {
		c.plan.Services[UDP.Key(name)] = c.udpService(name)
	}
	for _, name := range control.SortedKeys(udp.Routers) {
		r := udp.Routers[name]
		p := UDPRouter{Service: UDP.Key(r.Service), Shared: c.sharedSockets(r.Service), QUICLB: quicLBOf(c.udp, r.Service, make(map[string]bool))}
		p.Text, p.Priority, p.Middlewares = r.Rule, r.Priority, slices.Clone(r.Middlewares)
		text := cmp.Or(r.Rule, "HostSNI(`*`)")
		var err error
		if p.Rule, err = rule.Parse(text); err != nil {
			c.fail("udp.routers."+name+".rule", err.Error(), "")
		} else if p.Priority == 0 {
			p.Priority = rule.Priority(text, p.Rule)
		}
		c.plan.UDPRouters[name] = p
	}
}

func (c *compiler) udpService(name string) Service {
	s := c.udp.Services[name]
	var p Service
	switch {
	case s.LoadBalancer != nil:
		p.Pool = c.udpPool("udp.services."+name+".loadBalancer", s.LoadBalancer)
	case s.Weighted != nil:
		p.Weighted = childrenOf(s.Weighted.Services)
	case s.Failover != nil:
		p.Failover = &Failover{s.Failover.Service, s.Failover.Fallback}
	}
	return p
}

// sharedSockets returns how a service forwards datagrams without flows, nil if each client has a flow. It looks at one load
// balancer of the service; config has checked that all agree.
func (c *compiler) sharedSockets(name string) *l4.SharedSockets {
	l := firstBalancer(c.udp, name, make(map[string]bool))
	if l == nil || l.Affinity != "none" {
		return nil
	}
	return &l4.SharedSockets{Protocol: protocols[l.Protocol], QueryTimeout: time.Duration(l.QueryTimeout)}
}

var protocols = map[string]flow.Protocol{"auto": flow.Auto, "dns": flow.DNS, "oneWay": flow.OneWay}

// quicLBOf plans how to read the IDs that the servers below a service write into connection IDs.
func quicLBOf(udp *config.UDP, name string, seen map[string]bool) (all []QUICLB) {
	s := udp.Services[name]
	if s == nil || seen[name] {
		return nil
	}
	seen[name] = true
	if s.LoadBalancer != nil {
		for _, q := range s.LoadBalancer.QUICLB {
			p := QUICLB{Pool: UDP.Key(name), Config: q.ConfigID, Nonce: q.NonceLength, Addrs: make(map[string]netip.AddrPort)}
			if q.Key != "" {
				p.Key, _ = hex.DecodeString(q.Key) // package config has checked it, as the IDs and addresses
			}
			for text, addr := range q.ServerIDs {
				id, _ := hex.DecodeString(text)
				p.Server = len(id)
				p.Addrs[string(id)], _ = netip.ParseAddrPort(addr)
			}
			all = append(all, p)
		}
	}
	for _, child := range udpChildrenOf(s) {
		all = append(all, quicLBOf(udp, child, seen)...)
	}
	return all
}

// firstBalancer returns a load balancer below a service, nil if there is none.
func firstBalancer(udp *config.UDP, name string, seen map[string]bool) *config.UDPLoadBalancer {
	s := udp.Services[name]
	if s == nil || seen[name] {
		return nil
	}
	seen[name] = true
	if l := s.LoadBalancer; l != nil && l.Affinity != "" { // it is empty as long as a provider has not defined the service
		return l
	}
	for _, child := range udpChildrenOf(s) {
		if l := firstBalancer(udp, child, seen); l != nil {
			return l
		}
	}
	return nil
}

// udpChildrenOf returns the names of the services that a service consists of.
func udpChildrenOf(s *config.UDPService) (children []string) {
	if s.Weighted != nil {
		for _, w := range s.Weighted.Services {
			children = append(children, w.Name)
		}
	}
	if s.Failover != nil {
		children = append(children, s.Failover.Service, s.Failover.Fallback)
	}
	return children
}
