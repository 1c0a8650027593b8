package announce

import (
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
)

var testMove = moveCommand{ip: listedAddress.Addr(), to: "lb-2", limit: time.Second}

type fakeManager struct {
	requests           atomic.Int32
	upgrading, arrived atomic.Bool
}

func (m *fakeManager) Move(netip.Addr, string) error {
	m.requests.Add(1)
	return nil
}

func (m *fakeManager) AwaitsUpgrade(netip.Addr, string) bool { return m.upgrading.Load() }

func (m *fakeManager) Assignments() []vip.Assignment {
	return []vip.Assignment{{IP: testMove.ip, Node: testMove.to, Moving: !m.arrived.Load()}}
}

// startMoves returns when all moves are waiting.
func startMoves(t *testing.T, count int) (*control.Loop, *fakeManager, <-chan error) {
	loop := control.NewLoop(slog.New(slog.DiscardHandler), false)
	t.Cleanup(loop.Close)
	moves := newMover(loop)
	m := new(fakeManager)
	results := make(chan error, count)
	for range count {
		go func() { results <- moves.move(t.Context(), m, testMove) }()
	}
	synctest.Wait()
	return loop, m, results
}

// The last move finds the address on its target, and must still pin it.
func TestNinthMoveWaits(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		_, m, results := startMoves(t, 9)
		concurrent := m.requests.Load()
		m.arrived.Store(true)
		for range 9 {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		if total := m.requests.Load(); concurrent != 8 || total != 9 {
			t.Errorf("%d of %d requests were concurrent, want 8 of 9", concurrent, total)
		}
	})
}

func TestMoveIsRepeatedAfterUpgradeOfPeer(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		_, m, results := startMoves(t, 1)
		m.upgrading.Store(true)
		time.Sleep(2 * testMove.limit)
		m.arrived.Store(true)
		m.upgrading.Store(false)
		if err := <-results; err != nil || m.requests.Load() != 2 {
			t.Errorf("got %v after %d requests, want success after 2", err, m.requests.Load())
		}
	})
}

func TestOwnUpgradeSuspendsMove(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		loop, m, results := startMoves(t, 1)
		began := time.Now()
		loop.SetRole(control.Upgrading)
		m.upgrading.Store(true)
		if err := <-results; !errors.Is(err, control.ErrSuspended) || time.Since(began) >= testMove.limit {
			t.Errorf("got %v after %s, want ErrSuspended at once", err, time.Since(began))
		}
	})
}
