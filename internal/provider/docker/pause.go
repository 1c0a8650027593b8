package docker

import (
	"context"
	"net"
	"strings"
	"time"
)

// lookEvery is how often a pause looks for the socket of a daemon that has ended.
const lookEvery = 100 * time.Millisecond

// pause waits before the next attempt to connect. It returns true earlier, when a daemon that had ended accepts connections again: that one may give the
// address of a container that has ended to another one, which would get its requests until weir knows.
func (o Options) pause(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return awaitReturn(ctx, func() bool { return o.accepts(ctx) })
}

// accepts reports whether a daemon listens. Those that are not on this machine are not asked.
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

// awaitReturn waits until a daemon that does not accept connections accepts them again, and returns true. If it accepts them from the beginning, or until
// the context ends, it returns false then.
func awaitReturn(ctx context.Context, accepts func() bool) bool {
	if !accepts() {
		for ctx.Err() == nil {
			sleep(ctx, lookEvery)
			if accepts() {
				return true
			}
		}
	}
	<-ctx.Done()
	return false
}
