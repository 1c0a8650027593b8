package loadbalancer

import (
	"math/big"
	"net/netip"
)

// Usage counts the addresses of one family in a pool.
type Usage struct {
	Name, Family string
	Used         int     // by Services or Nodes
	Free         float64 // an IPv6 pool can exceed any integer type
}

// Usage returns the usage of each pool.
func (v *View) Usage() (all []Usage) {
	taken := v.cluster.takenAddresses()
	for _, p := range v.options.Pools {
		for _, family := range []string{"IPv4", "IPv6"} {
			u, exists := Usage{Name: p.Name, Family: family}, false
			for _, r := range p.Ranges {
				if familyOf(r.First) == family {
					u.add(r, taken)
					exists = true
				}
			}
			if exists {
				all = append(all, u)
			}
		}
	}
	return all
}

func (c *cluster) takenAddresses() map[netip.Addr]bool {
	taken := make(map[netip.Addr]bool)
	for _, s := range c.services {
		for _, ip := range s.addresses() {
			taken[ip] = true
		}
	}
	for _, n := range c.nodes {
		for _, ip := range n.addrs {
			taken[ip] = true
		}
	}
	return taken
}

func (u *Usage) add(r Range, taken map[netip.Addr]bool) {
	u.Free += r.capacity()
	for ip := range taken {
		if !r.contains(ip) {
			continue
		}
		u.Used++
		if !r.avoids(ip) {
			u.Free--
		}
	}
}

// capacity returns the number of addresses that the range does not avoid.
func (r Range) capacity() float64 {
	if r.First == r.Last {
		return 1
	}
	const perBlock = 254 // the last byte is neither 0 nor 255
	first, last := r.First.As16(), r.Last.As16()
	blocks, _ := new(big.Int).Sub(new(big.Int).SetBytes(last[:15]), new(big.Int).SetBytes(first[:15])).Float64()
	return blocks*perBlock + float64(min(last[15], perBlock)) - float64(max(first[15], 1)) + 1
}
