package eventloop

import (
	"time"

	"golang.org/x/sys/unix"
)

// ProbeDelayer is a handler whose client may be unreachable for longer than other peers.
type ProbeDelayer interface {
	// ProbeDelay returns that additional time. It is at most nine hours, because Linux limits TCP_KEEPIDLE.
	ProbeDelay() time.Duration
}

// ProbeDelayFor returns the delay with which a client may be unreachable for timeout.
func ProbeDelayFor(timeout time.Duration) time.Duration { return max(0, timeout-peerTimeout) }

func (r *Relay) probeDelay(side Side) time.Duration {
	if h, ok := r.handler.(ProbeDelayer); ok && side == SideA {
		return h.ProbeDelay()
	}
	return 0
}

// delayProbes postpones the first probe of KeepAlive.
func delayProbes(s *Conn, delay time.Duration) {
	if delay > 0 {
		setKeepIdle(s, keepIdle+int(delay/time.Second))
	}
}

// ProbeOften probes an idle peer every second, until the next call of KeepAlive.
func ProbeOften(s *Conn) {
	s.KeepAlive()
	setKeepIdle(s, 1)
}

func setKeepIdle(s *Conn, seconds int) {
	if s.open && s.transport == nil {
		_ = unix.SetsockoptInt(int(s.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds) // or the usual time applies
	}
}
