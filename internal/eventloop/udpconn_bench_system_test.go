//go:build system

package eventloop

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// BenchmarkDatagramBatches forwards GRO batches that arrive over a veth from another host and return there.
func BenchmarkDatagramBatches(b *testing.B) {
	base := 0.0
	for _, w := range []benchWork{
		{"trains of 32", 4, 32, 1200, false},
		{"32 single at once", 4, 32, 1200, true},
	} {
		for _, plain := range []bool{true, false} {
			b.Run(fmt.Sprintf("%s/trains %v", w.name, !plain), func(b *testing.B) {
				cost := playAcross(b, w, plain)
				if plain {
					base = cost
				}
				b.ReportMetric(cost/base, "ratio")
			})
		}
	}
}

func playAcross(b *testing.B, w benchWork, plain bool) float64 {
	b.Helper()
	network := weirtest.NewNetwork(b)
	here, there := network.Host(), network.Host()
	near, far := startBatcher(b), startBatcher(b)
	server := openOn(b, there, far, there.Addr, answerAll, nil)
	f := newForwarder(server.Addr(), plain)
	f.dial = func(f *forwarder, way *forwarded) error { return way.dialOn(here, near, f.server, way, nil) }
	front := openOn(b, here, near, here.Addr, f, nil)
	on(b, near.loop, func() { f.begin(front) })
	p := &players{done: make(chan struct{}, 1)}
	for range w.clients {
		p.sockets = append(p.sockets, dialOn(b, there, far, front.Addr(), p, nil))
	}
	if w.plain {
		on(b, far.loop, func() {
			for _, d := range append(p.sockets, server) {
				d.withoutTrains()
			}
		})
	}
	return measure(b, near, far, p, w)
}
