package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/topology"
)

// After the probation, the old process moves its relayed connections to the active process, in rounds:
//
//  1. The old process sends one end of a new link (connections).
//  2. On the new link, the active process reports whether it can take connections (accepting).
//  3. The old process pauses some connections, and sends their sockets and state (batch).
//  4. The active process replies which connections it takes (taken), and only then begins to relay them.
//
// So a connection never runs in two processes, and the old process continues every connection without a reply. If the
// reply is late, the old process first shuts down the link, which makes the reply fail.
const (
	messageConnections = "connections"
	messageAccepting   = "accepting"
	messageBatch       = "batch"
	messageTaken       = "taken"
)

const (
	replyTimeout    = 2 * time.Second  // bounds the pause of a connection if the active process hangs
	minTransferRate = 128 << 10        // bytes per second; buffered data extends replyTimeout at this rate
	roundInterval   = time.Second      // for connections that were still being set up in the previous round
	declineInterval = 10 * time.Second // until a declined connection is offered again
)

// connMover moves the connections of a replaced process.
type connMover struct {
	log    *slog.Logger
	link   *handover.Link
	sender *l4.ConnSender
	moving *sync.Mutex // held during a round
}

// moveConnections starts to move connections to the successor. Call it before the gradual shutdown begins.
func moveConnections(loop *control.Loop, engine *l4.Server, s *successor, moving *sync.Mutex) {
	m := connMover{loop.Log, s.link, l4.NewConnSender(engine), moving}
	m.sender.Protect(true)
	loop.Go(func() { m.run(loop.Context()) })
}

// run spends at most about 1% of the time on looking for connections.
func (m connMover) run(ctx context.Context) {
	var cost backoff.Cost
	for offeredAll, warned := time.Now(), false; ; {
		began := time.Now()
		all := began.Sub(offeredAll) > declineInterval
		if all {
			offeredAll = began
		}
		found := m.sender.Find(all)
		wait := max(roundInterval, 100*cost.Observe(time.Since(began)))
		if found {
			err := m.round()
			m.sender.Protect(err == nil)
			if err != nil && !warned {
				warned = true
				m.log.Warn("cannot move connections to the new process; they stay in this process", "error", err)
			}
		}
		if backoff.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// round offers the connections that the sender has found.
func (m connMover) round() error {
	m.moving.Lock()
	defer m.moving.Unlock()
	link, err := m.link.Branch(messageConnections, nil)
	if err != nil {
		return err
	}
	defer link.Close()
	accepting := false
	if err := awaitReply(link, messageAccepting, &accepting, replyTimeout); err != nil {
		return fmt.Errorf("the new process is stopping or hung: %w", err)
	}
	if !accepting {
		return nil
	}
	counts := make(map[bool]int)
	var longest time.Duration
	for b := range m.sender.Batches() {
		began := time.Now()
		if err := sendBatch(link, b); err != nil {
			return fmt.Errorf("the new process is stopping, or did not reply in time: %w", err)
		}
		longest = max(longest, time.Since(began))
		for _, taken := range b.Taken {
			counts[taken]++
		}
	}
	if counts[true] > 0 {
		m.log.Info("connections moved to the new process", "connections", counts[true], "declined", counts[false],
			"slowestBatch", longest.Round(time.Microsecond).String())
	}
	return nil
}

func sendBatch(link *handover.Link, b *l4.ConnBatch) error {
	var files []int
	timeout := replyTimeout
	for i := range b.Conns {
		files = append(files, b.Conns[i].Relay.A.FD, b.Conns[i].Relay.B.FD)
		timeout += time.Duration(b.Conns[i].Relay.Pending()) * time.Second / minTransferRate
	}
	defer time.AfterFunc(timeout, link.Shutdown).Stop() // a large batch does not fit the link's buffer
	if err := link.Send(messageBatch, b.Conns, files...); err != nil {
		return err
	}
	return awaitReply(link, messageTaken, &b.Taken, timeout)
}

// awaitReply receives a short message. After a timeout, the other process cannot send the message.
func awaitReply(link *handover.Link, kind string, into any, timeout time.Duration) error {
	defer time.AfterFunc(timeout, link.Shutdown).Stop()
	m, err := link.Receive(time.Time{})
	if err != nil {
		return err
	}
	m.CloseFiles()
	if m.Kind != kind {
		return fmt.Errorf("got message %q, want %q", m.Kind, kind)
	}
	return m.Decode(into)
}

// acceptConnections serves the round that a replaced process has begun with m. A process on probation takes no
// connections, because they would end if the upgrade is rolled back.
func acceptConnections(loop *control.Loop, t *topology.Topology, from *l4.Ledger, m *handover.Message, onProbation bool) {
	defer m.CloseFiles()
	if loop.Phase().Stopping() {
		return
	}
	link, err := m.Branch()
	if err != nil {
		return // the sender reads EOF, and logs that
	}
	receiver := l4.NewConnReceiver(t.Engine(), topology.ConnTargets(t))
	receiver.From = from
	loop.Go(func() {
		defer link.Close()
		defer context.AfterFunc(loop.Context(), link.Interrupt)()
		if link.Send(messageAccepting, !onProbation) != nil || onProbation {
			return
		}
		for receiveBatch(loop, link, receiver) == nil {
		}
		loop.Call(func() { t.Drains().Reschedule(time.Now()) })
	})
}

func receiveBatch(loop *control.Loop, link *handover.Link, r *l4.ConnReceiver) error {
	m, err := link.Receive(time.Now().Add(offerTimeout))
	if err != nil {
		return err
	}
	defer m.CloseFiles()
	var conns []l4.PassedConn
	if err := m.Decode(&conns); err != nil {
		return err
	}
	if m.Kind != messageBatch || len(m.Files) != 2*len(conns) {
		return fmt.Errorf("message %q has %d connections and %d descriptors", m.Kind, len(conns), len(m.Files))
	}
	for i := range conns {
		conns[i].Relay.A.FD, conns[i].Relay.B.FD = m.Files[2*i], m.Files[2*i+1]
	}
	err = control.ErrStopping
	loop.Call(func() {
		if !loop.Phase().Stopping() {
			m.Files = nil
			err = r.Receive(conns, func(taken []bool) error { return link.Send(messageTaken, taken) })
		}
	})
	return err
}
