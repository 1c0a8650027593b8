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
func (p peers) resolve(ctx context.Context, name string) ([]netip.AddrPort, error) {
	if record, ok := strings.CutPrefix(name, "srv+"); ok {
		return p.lookupSRV(ctx, record)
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
	var found []netip.AddrPort
	for _, addr := range addrs {
		found = append(found, netip.AddrPortFrom(addr, uint16(port)))
	}
	return found, nil
}

func (p peers) lookupSRV(ctx context.Context, record string) ([]netip.AddrPort, error) {
	services, err := p.LookupSRV(ctx, record)
	if err != nil {
		return nil, err
	}
	var found []netip.AddrPort
	for _, s := range services {
		for _, addr := range s.Addrs {
			found = append(found, netip.AddrPortFrom(addr, s.Port))
		}
	}
	return found, nil
}
