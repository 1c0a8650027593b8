package docker

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// probeInterval is how often the socket of a stopped daemon is probed.
const probeInterval = 100 * time.Millisecond

// waitToReconnect waits before a reconnect. It returns true early when a stopped daemon is back, because that daemon may give a stopped container's address to another container, which would get the wrong requests until the next list.
func (o Options) waitToReconnect(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return awaitRestart(ctx, func() bool { return o.accepts(ctx) })
}

// accepts reports whether the daemon accepts connections. It assumes that a remote daemon does.
func (o Options) accepts(ctx context.Context) bool {
	path, local := strings.CutPrefix(o.Endpoint, "unix://")
	if !local {
		return true
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// awaitRestart returns true as soon as a daemon that was down at first is up. Otherwise, it waits for ctx to end.
func awaitRestart(ctx context.Context, accepts func() bool) bool {
	if !accepts() {
		for ctx.Err() == nil {
			_ = backoff.Sleep(ctx, probeInterval)
			if accepts() {
				return true
			}
		}
	}
	<-ctx.Done()
	return false
}
