package eventloop

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

type delayingHandler struct{ RelayHandler }

func (delayingHandler) ProbeDelay() time.Duration { return ProbeDelayFor(9 * time.Hour) }

func TestOnlyTheClientIsProbedLate(t *testing.T) {
	l := startLoop(t, nil)
	_, client, backend, c := joined(t, l, func(*proxy) {})
	transfer(t, "to the backend", client, backend, []byte("x"))
	on(t, l, func() {
		c.relay.handler = delayingHandler{c.relay.handler}
		c.relay.Expired(&c.b.Timer)
		for conn, want := range map[*Conn]int{&c.a: 9*60*60 - 60, &c.b: 60} {
			if got, err := unix.GetsockoptInt(int(conn.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE); got != want {
				t.Errorf("got %d s and %v, want %d s", got, err, want)
			}
		}
	})
}
