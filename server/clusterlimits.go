package server

import (
	"context"
	"log/slog"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/network/nat"
)

// shareLimits tells the other nodes, until ctx ends, what the limits for the whole cluster have admitted here, and takes in what they
// tell, also about flows in the kernel. It returns at once if this process is in no cluster.
func (s *Server) shareLimits(ctx context.Context) {
	if s.startOptions.cluster == nil {
		return
	}
	tick := time.NewTicker(limit.TickInterval)
	defer tick.Stop()
	var node *cluster.Node
	var datagrams <-chan []byte
	for {
		select {
		case now := <-tick.C:
			if current := s.sharing.node.Load(); current != node {
				if node, datagrams = current, nil; node != nil {
					datagrams = node.Datagrams()
				}
			}
			for _, b := range s.limits.Tick(now) {
				if node != nil {
					_ = node.Broadcast(b) // Tick keeps to the size
				}
			}
		case b := <-datagrams:
			if nat.IsPinMessage(b) {
				s.receivePins(b)
			} else if err := s.limits.Receive(b, time.Now()); err != nil {
				s.log.Debug("cluster: invalid message about limits", slog.Any("error", err))
			}
		case <-ctx.Done():
			return
		}
	}
}
