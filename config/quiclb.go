package config

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
)

// maxQUICLB is how many bytes a server's ID and a nonce may have together.
const maxQUICLB = 19

// checkQUICLB checks the keys of this name.
func (u *UDP) checkQUICLB(c *checker) {
	if u == nil {
		return
	}
	for _, name := range sortedKeys(u.Services) {
		l, at := u.Services[name].LoadBalancer, "udp.services."+name+".loadBalancer.quicLB"
		if l == nil || len(l.QUICLB) == 0 {
			continue
		}
		if l.Affinity == "none" {
			c.fail(at, "has no effect with affinity none", "there are no connections; remove one of the keys")
		}
		for i, q := range l.QUICLB {
			here := c.cfg.item(at, i)
			if key, err := hex.DecodeString(q.Key); err != nil || len(key) != 16 && q.Key != "" {
				c.fail(here+".key", "is not a key of 32 hexadecimal digits", "make one with: openssl rand -hex 16")
			}
			if j := slices.IndexFunc(l.QUICLB[:i], func(other *QUICLB) bool { return other.ConfigID == q.ConfigID }); j >= 0 {
				c.failf(here+".configID", "is that of quicLB[%d] too", j)
			}
			q.checkServerIDs(c, here+".serverIDs", l)
		}
	}
}

func (q *QUICLB) checkServerIDs(c *checker, at string, l *UDPLoadBalancer) {
	size := 0
	for _, id := range sortedKeys(q.ServerIDs) {
		here := at + "." + id
		b, err := hex.DecodeString(id)
		switch {
		case err != nil || len(b) == 0:
			c.fail(here, fmt.Sprintf("%q is not a server's ID", id), "write an even number of hexadecimal digits, in quotes")
			continue
		case size != 0 && len(b) != size:
			c.fail(here, "has another length than the first ID", "begin short ones with 00")
		case len(b)+q.NonceLength > maxQUICLB:
			c.fail(here, fmt.Sprintf("has %d bytes, and the nonce %d: together they may have %d", len(b), q.NonceLength, maxQUICLB), "")
		}
		if size == 0 {
			size = len(b)
		}
		addr, err := netip.ParseAddrPort(q.ServerIDs[id])
		listed := func(s Server) bool { return s.AddrPort() == addr }
		if err != nil {
			c.fail(here, fmt.Sprintf("%q is not an IP address with a port", q.ServerIDs[id]), "write it as in 10.0.0.1:443")
		} else if len(l.Discovery) == 0 && !slices.ContainsFunc(l.Servers, listed) {
			c.warn(here, fmt.Sprintf("%s is not in servers", addr), "clients of this server do not keep it when they move")
		}
	}
}
