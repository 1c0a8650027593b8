package node

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/limit"
)

// shareLimits exchanges the counts of cluster-wide limits with the other nodes until ctx ends. It also passes the other broadcasts to the subscribers.
func (n *Node) shareLimits(ctx context.Context) {
	tick := time.NewTicker(limit.TickInterval)
	defer tick.Stop()
	var node *Member
	var datagrams <-chan []byte
	for {
		select {
		case now := <-tick.C:
			if current := n.Current(); current != node {
				if node, datagrams = current, nil; node != nil {
					datagrams = node.Datagrams()
				}
			}
			for _, b := range n.topology.Limits().Tick(now) {
				if node != nil {
					_ = node.Broadcast(b) // Tick respects the size limit
				}
			}
		case b := <-datagrams:
			takes := func(s Subscriber) bool { return s.Datagram != nil && s.Datagram(b) }
			if slices.ContainsFunc(n.subscribers, takes) {
				continue
			}
			if err := n.topology.Limits().Receive(b, time.Now()); err != nil {
				n.log.Debug("cluster: invalid message about limits", "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// Start implements control.Starter.
func (n *Node) Start() {
	if n.session != nil {
		n.loop.Go(func() { n.shareLimits(n.loop.Context()) })
	}
}
