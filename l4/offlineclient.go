package l4

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
)

const (
	sshPort = 22
	// sshOfflineTimeout lets a session outlast a suspended client, which would not reconnect. sshd waits as long.
	sshOfflineTimeout = 2 * time.Hour
)

// ProbeDelay implements eventloop.ProbeDelayer.
func (c *downstreamConn) ProbeDelay() time.Duration {
	timeout := c.settings.OfflineTimeout
	if timeout == 0 && c.Backend != nil && c.Backend.Addr().Port() == sshPort {
		timeout = sshOfflineTimeout
	}
	return eventloop.ProbeDelayFor(timeout)
}

func (h offloadHandler) ProbeDelay() time.Duration { return h.conn.ProbeDelay() }
