package eventloop

import (
	"errors"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// Kernels before 5.0 and gVisor lack UDP_GRO, which is optional. Other missing options are errors.
func TestOptionsThatAKernelLacks(t *testing.T) {
	for _, ip := range []string{"0.0.0.0", "::", "127.0.0.1"} {
		options := datagramOptions(netip.MustParseAddr(ip))
		for _, lacks := range options {
			tried := 0
			err := setOptions(0, options, func(_, level, option, _ int) error {
				tried++
				if level == lacks.level && option == lacks.option {
					return unix.ENOPROTOOPT
				}
				return nil
			})
			needed := (lacks.option == unix.SO_REUSEPORT && lacks.level == unix.SOL_SOCKET) || lacks.level == unix.SOL_IP || lacks.level == unix.SOL_IPV6
			switch {
			case needed && !errors.Is(err, unix.ENOPROTOOPT):
				t.Errorf("%s without %d/%d: %v", ip, lacks.level, lacks.option, err)
			case !needed && (err != nil || tried != len(options)):
				t.Errorf("%s without %d/%d: %v after %d of %d options", ip, lacks.level, lacks.option, err, tried, len(options))
			}
		}
	}
}

// A kernel without GSO would send a batch as a single datagram, so none is made.
func TestWithoutGSO(t *testing.T) {
	b := startBatcher(t)
	on(t, b.loop, func() { b.gso = false })
	got := make(chan kept, 100)
	sink := openDatagrams(t, b, anyPort, keeper(got), nil)
	d := dialDatagrams(t, b, sink.Addr(), answerAll, nil)
	on(t, b.loop, func() {
		for i := range 20 {
			d.Send(pattern(200, byte(i)))
		}
		if messages, rest := b.compose(d, d.head); messages != 20 || rest != noMessage {
			t.Errorf("%d messages for 20 datagrams, then %d", messages, rest)
		}
	})
	for i := range 20 {
		expectBytes(t, "datagram", await(t, got, "a datagram").Bytes, pattern(200, byte(i)))
	}
}
