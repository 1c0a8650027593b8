package config

import (
	"reflect"
	"slices"

	"github.com/weirlb/weir/internal/objectid"
)

// Offloads reports whether weir routes the connections of an entrypoint itself, and then offloads them to the kernel.
// It does so with forwarding: offload, and with forwarding: kernel if a router has TLS passthrough. Providers' routers
// count only if the files give the entrypoint no router, so that they cannot change how the files' routers work.
func (c *Config) Offloads(entryPoint string) bool { return c.offloads(entryPoint, c.TCP.Routers) }

// offloads implements Offloads. routers must include all TCP routers of the entrypoint.
func (c *Config) offloads(entryPoint string, routers map[string]*TCPRouter) bool {
	e := c.EntryPoints[entryPoint]
	if e == nil || !e.ForwardsInKernel() || e.DirectServerReturn || e.Listen().Network != "tcp" {
		return false
	}
	if e.Forwarding == "offload" {
		return true
	}
	inFiles, provided := false, false
	for name, r := range routers {
		switch passthrough := r.TLS != nil && r.TLS.Passthrough; {
		case !slices.Contains(r.EntryPoints, entryPoint):
		case objectid.HasProvider(name):
			provided = provided || passthrough
		case passthrough:
			return true
		default:
			inFiles = true
		}
	}
	keys := c.limitedKeys("entryPoints."+entryPoint, reflect.ValueOf(e))
	needsOffload := func(k limitedKey) bool { return k.support == kernelOffload }
	return !inFiles && (provided || slices.ContainsFunc(keys, needsOffload))
}

// UsesNftables reports whether nftables rules forward an entrypoint's traffic from the first packet.
func (c *Config) UsesNftables(entryPoint string) bool {
	e := c.EntryPoints[entryPoint]
	return e != nil && e.ForwardsInKernel() && !c.Offloads(entryPoint)
}

// checkOffload reports settings with which weir must see all bytes of a connection.
func (c *forwardingCheck) checkOffload(e *EntryPoint) {
	if e.Listen().Network != "tcp" {
		c.fail("entryPoints."+c.entrypoint+".forwarding", "offload works only for TCP", "write kernel or relay")
	}
	c.checkOffloadKeys("entryPoints."+c.entrypoint, e)
	c.checkNoHTTP()
	for name, r := range sorted(c.tcpRouters) {
		if r.TLS != nil && !r.TLS.Passthrough {
			c.needsRelay("tcp.routers."+name+".tls", "TLS termination", "write passthrough: true")
		}
		c.checkOffloadKeys("tcp.routers."+name, r)
		if s := c.cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			at := "tcp.services." + r.Service + ".loadBalancer"
			c.blameRouter("tcp.routers."+name, func() { c.checkOffloadKeys(at, s.LoadBalancer) })
		}
	}
}
