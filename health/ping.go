package health

import (
	"context"
	"net/netip"

	"github.com/weirlb/weir/internal/network/ping"
	"github.com/weirlb/weir/upstream"
)

// pingProber checks only the server's host. It suits protocols whose servers do not respond to strangers.
type pingProber struct{}

func newPing(target, Params) (Prober, error) { return pingProber{}, nil }

func (pingProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	if _, ok := upstream.UnixPath(addr); ok {
		return errUnixNoUDP
	}
	return ping.Host(ctx, addr.Addr().Unmap())
}
