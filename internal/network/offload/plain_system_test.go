//go:build system

package offload_test

import (
	"errors"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/random"
)

// converse exchanges requests and responses of one byte.
func (p pair) converse(rounds int) error {
	for range rounds {
		if err := errors.Join(send(p.client, p.server), send(p.server, p.client)); err != nil {
			return err
		}
	}
	return nil
}

// trickle sends random bytes in pieces, at random times, and compares what arrives.
func trickle(from, to net.Conn, size int, seed uint64) error {
	r, data := rand.New(rand.NewPCG(seed, 0)), make([]byte, size)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	go func() {
		for rest := data; len(rest) > 0; {
			n := min(len(rest), 1+r.IntN(1<<r.IntN(15)))
			_, _ = from.Write(rest[:n]) // the reader notices errors
			rest = rest[n:]
			time.Sleep(time.Duration(r.IntN(1<<r.IntN(14))) * time.Microsecond)
		}
	}()
	return expect(to, data)
}

func TestServerSpeaksFirst(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		s.plain = true
		to := s.site(false, back, 0)
		check(t, to.open(front).finish(0, 100_000))
		s.awaitOutcomes(map[string]uint64{"protocol": 1})

		p := s.site(true, back, 0).open(front)
		for _, loop := range s.server.EventLoops() {
			check(t, loop.AdvanceTimers(2*time.Minute))
		}
		keepsAlive := func() bool { return strings.Contains(s.sh(0, "ss -Htno"), "keepalive") }
		s.await("the relay enables keep-alive", keepsAlive)
		check(t, p.converse(10))
		s.await("the idle sockets send no probes", func() bool { return !keepsAlive() })
		check(t, p.finish(1_000_000, 1_000_000))
		s.awaitOutcomes(map[string]uint64{"protocol": 1, "offloaded": 1})
	})
}

// TestOffloadInMidstream lets both sides send at once, so that attempts fail at any point, also on a bad line.
func TestOffloadInMidstream(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		const conns, size, rounds = 100, 40_000, 60
		r := random.New(t)
		s.plain = true
		s.addFarHost(front, farFront, r)
		s.announceMSS(farFront, 1280)
		to := s.site(false, back, 0)
		var all sync.WaitGroup
		for i := range conns {
			p, seed := to.open([]byte{front, farFront}[i%2]), r.Uint64()
			all.Go(func() {
				down := make(chan error)
				go func() { down <- trickle(p.server, p.client, size, seed+1) }()
				up := trickle(p.client, p.server, size, seed)
				if err := errors.Join(up, <-down, p.converse(rounds), p.finish(size, size)); err != nil {
					t.Errorf("connection %d: %v", i, err)
				}
			})
		}
		all.Wait()
		to.awaitEnded(accesslog.Done, conns)
		s.awaitOutcomes(map[string]uint64{"offloaded": conns})
		const want = conns * (2*size + rounds)
		if got := to.entrypoint.Stats(); got.BytesIn != want || got.BytesOut != want+conns {
			t.Errorf("got %d bytes in and %d out, want %d and %d", got.BytesIn, got.BytesOut, want, want+conns)
		}
	})
}

// TestShortConnections checks that they stay on the relay, and that idle and busy connections among them do not.
func TestShortConnections(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		const conns, size = 20, 10_000
		r, to := random.New(t), s.site(false, back, 0)
		var before offload.Stats
		s.await("short connections are relayed", func() bool {
			for range 200 {
				check(t, to.open(front).finish(0, 100))
			}
			s.await("they have ended", func() bool { return s.server.Active() == 0 })
			before = s.engine.Stats()
			return before.Relayed["short"] > 100
		})
		var all sync.WaitGroup
		open := make([]pair, conns)
		for i := range open {
			p, seed := to.open(front), r.Uint64()
			open[i] = p
			if i%2 == 0 {
				all.Go(func() {
					if err := trickle(p.server, p.client, 30*size, seed); err != nil {
						t.Errorf("connection %d: %v", i, err)
					}
				})
			}
		}
		all.Wait()
		s.await("no further request is needed", func() bool { return s.engine.Stats().Offloaded == before.Offloaded+conns })
		for i, p := range open {
			check(t, p.finish(size+i, size))
		}
		to.awaitEnded(accesslog.Done, to.entrypoint.Stats().Opened)
	})
}
