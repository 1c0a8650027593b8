package announce

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

const (
	// maxConcurrentMoves limits the moves of operators, because both nodes load rules for each move. Further moves wait.
	maxConcurrentMoves = 8
	// upgradeWait is how long a move waits for the upgrade of another node.
	upgradeWait = 10 * time.Second
)

// MoveVirtualIP moves a virtual IP to another node for an operator, and waits for the move. It is safe on any
// goroutine.
func (a *Announcer) MoveVirtualIP(ctx context.Context, o admin.Move) error {
	m := a.manager.Load()
	ip, err := netip.ParseAddr(o.Address)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %q is not an IP address", admin.ErrInvalid, o.Address)
	case a.loop.Phase().HandingOver():
		return control.ErrSuspended
	case m == nil || len(a.topology.View().Plan.VirtualIPs) == 0:
		return fmt.Errorf("%w: no virtual IPs are configured", admin.ErrNoSuch)
	}
	return a.virtual.moves.move(ctx, m, moveCommand{ip.Unmap(), o.Node, o.By, moveLimit(a.topology.View().Plan)})
}

// moveManager is the part of a vip.Manager that a mover needs.
type moveManager interface {
	Move(ip netip.Addr, to string) error
	AwaitsUpgrade(ip netip.Addr, to string) bool
	Assignments() []vip.Assignment
}

type moveCommand struct {
	ip     netip.Addr
	to, by string
	limit  time.Duration // for one attempt
}

// mover carries out the moves of operators. It is safe for concurrent use.
type mover struct {
	loop  *control.Loop
	slots chan struct{}
}

func newMover(loop *control.Loop) *mover {
	return &mover{loop, make(chan struct{}, maxConcurrentMoves)}
}

// move repeats a move that an upgrade interrupts. If this process is being replaced, the client has to repeat it.
func (v *mover) move(ctx context.Context, m moveManager, c moveCommand) error {
	select {
	case v.slots <- struct{}{}:
		defer func() { <-v.slots }()
	case <-ctx.Done():
		return fmt.Errorf("cannot move %s while other moves are in progress: %w", c.ip, ctx.Err())
	}
	waiting, cancel := context.WithTimeout(ctx, upgradeWait)
	defer cancel()
	for {
		err := v.attempt(ctx, m, c)
		switch phase := v.loop.Phase(); {
		case !errors.Is(err, control.ErrSuspended), phase.HandingOver():
			return err
		case phase.Stopping():
			return control.ErrStopping
		}
		if backoff.Sleep(waiting, node.AckPoll) != nil {
			return err
		}
	}
}

func (v *mover) attempt(ctx context.Context, m moveManager, c moveCommand) error {
	if m.AwaitsUpgrade(c.ip, c.to) {
		return control.ErrSuspended
	}
	moved := func(p vip.Assignment) bool { return p.IP == c.ip && p.Node == c.to && !p.Moving }
	arrived := slices.ContainsFunc(m.Assignments(), moved)
	err := m.Move(c.ip, c.to) // also pins an address that is already there
	if arrived {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	v.loop.Log.Info("operator command", "what", "move virtual IP "+c.ip.String()+" to "+c.to, "by", c.by)
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	for !slices.ContainsFunc(m.Assignments(), moved) {
		if backoff.Sleep(ctx, node.AckPoll) != nil {
			return fmt.Errorf("%s has not taken over %s; see that node's log", c.to, c.ip)
		}
		if m.AwaitsUpgrade(c.ip, c.to) {
			return control.ErrSuspended
		}
	}
	return nil
}
