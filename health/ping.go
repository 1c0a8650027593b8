package health

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/weirlb/weir/internal/network/ping"
	"github.com/weirlb/weir/upstream"
)

// pingProber checks only the server's host. It suits protocols whose servers do not respond to strangers.
type pingProber struct{ source netip.Addr }

func newPing(_ target, p Params) (Prober, error) { return pingProber{p.Source}, nil }

func (p pingProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	if _, ok := upstream.UnixPath(addr); ok {
		return errUnixNoUDP
	}
	err := ping.Host(ctx, upstream.SourceFor(p.source, addr), addr.Addr().Unmap())
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: %w", errNoProbe, err)
	}
	return err
}
