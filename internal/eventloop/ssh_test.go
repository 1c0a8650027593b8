package eventloop

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSSHClientIsProbedLate(t *testing.T) {
	l := startLoop(t, nil)
	_, client, backend, c := joined(t, l, func(*proxy) {})
	transfer(t, "to the backend", client, backend, []byte("x"))
	on(t, l, func() {
		c.b.remotePort = sshPort
		c.relay.Expired(&c.b.Timer)
		if got, err := unix.GetsockoptInt(int(c.a.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE); got != sshKeepIdle {
			t.Errorf("got %d s and %v, want %d s", got, err, sshKeepIdle)
		}
	})
}
