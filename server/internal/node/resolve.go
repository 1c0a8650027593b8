package node

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/discovery"
)

// peers resolves the names in cluster.join.
type peers struct{ *discovery.Resolver }

// resolve returns the addresses for HOST, HOST:PORT, or srv+NAME, where NAME has an SRV record.
func (p peers) resolve(ctx context.Context, name string) (found []netip.AddrPort, err error) {
	add := func(addrs []netip.Addr, port uint16) {
		for _, addr := range addrs {
			found = append(found, netip.AddrPortFrom(addr, port))
		}
	}
	if record, ok := strings.CutPrefix(name, "srv+"); ok {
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
	addrs, err := p.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	add(addrs, uint16(port))
	return found, nil
}
