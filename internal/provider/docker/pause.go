package docker

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// lookEvery is how often the socket of a stopped daemon is probed.
const lookEvery = 100 * time.Millisecond

// pause waits before a reconnect. It returns true early when a stopped daemon is back, because that daemon may give a stopped container's address to another container, which would get the wrong requests until the next list.
func (o Options) pause(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return awaitReturn(ctx, func() bool { return o.accepts(ctx) })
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

// awaitReturn returns true as soon as a daemon that was down at first is up. Otherwise, it waits for ctx to end.
func awaitReturn(ctx context.Context, accepts func() bool) bool {
	if !accepts() {
		for ctx.Err() == nil {
			_ = backoff.Sleep(ctx, lookEvery)
			if accepts() {
				return true
			}
		}
	}
	<-ctx.Done()
	return false
}
