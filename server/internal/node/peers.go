package node

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/discovery"
)

// lookupTimeout is how long resolveAll may delay the start.
const lookupTimeout = 3 * time.Second

// peers resolves the names in cluster.join.
type peers struct {
	*discovery.Resolver
	self     netip.AddrPort                     // zero while it is being chosen
	knownSRV func(name string) []netip.AddrPort // see Node.SetKnownSRV; may be nil
}

// resolve returns the addresses for HOST, HOST:PORT, or srv+NAME, where NAME has an SRV record.
func (p peers) resolve(ctx context.Context, name string) (found []netip.AddrPort, err error) {
	add := func(addrs []netip.Addr, port uint16) {
		sameFamily := func(addr netip.Addr) bool { return addr.Is4() == p.self.Addr().Is4() }
		onlySame := p.self.Addr().IsGlobalUnicast() && slices.ContainsFunc(addrs, sameFamily)
		for _, addr := range addrs {
			if onlySame && !sameFamily(addr) { // the node's UDP socket cannot reach it
				continue
			}
			if addr.IsLoopback() && p.self.Addr().IsGlobalUnicast() { // Debian maps the host's name to 127.0.1.1
				addr = p.self.Addr()
			}
			found = append(found, netip.AddrPortFrom(addr, port))
		}
	}
	if record, ok := strings.CutPrefix(name, "srv+"); ok {
		if known := p.known(record); len(known) > 0 {
			return known, nil
		}
		services, err := p.LookupSRV(ctx, record)
		if err != nil {
			return nil, err
		}
		for _, s := range services {
			add(s.Addrs, s.Port)
		}
		return found, nil
	}
	host, port := name, uint64(cluster.DefaultPort)
	if h, digits, err := net.SplitHostPort(name); err == nil {
		if port, err = strconv.ParseUint(digits, 10, 16); err != nil {
			return nil, err
		}
		host = h
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), uint16(port))}, nil
	}
	addrs, err := p.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	add(addrs, uint16(port))
	return found, nil
}

// known returns the targets of an SRV record that are known without DNS, and that this node's socket can reach.
func (p peers) known(record string) []netip.AddrPort {
	if p.knownSRV == nil {
		return nil
	}
	return slices.DeleteFunc(p.knownSRV(record), func(a netip.AddrPort) bool {
		return p.self.Addr().IsGlobalUnicast() && a.Addr().Is4() != p.self.Addr().Is4()
	})
}

// resolveAll returns the addresses of the names that resolve, in their order. The running node reports the other names.
func (p peers) resolveAll(ctx context.Context, names []string) []netip.AddrPort {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found := make([][]netip.AddrPort, len(names))
	var lookups sync.WaitGroup
	for i, name := range names {
		lookups.Go(func() { found[i], _ = p.resolve(ctx, name) })
	}
	lookups.Wait()
	return slices.Concat(found...)
}
