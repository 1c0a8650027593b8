package providers

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

const (
	syncInterval       = time.Second     // how often sync runs if there is no cluster update
	initialSyncTimeout = 5 * time.Second // how long the start waits for the lists of the other nodes

	// The containers of unreachable nodes are probed with TCP connections.
	probeInterval    = 2 * time.Second
	probeTimeout     = 2 * time.Second
	concurrentProbes = 64
)

// notify forwards the relevant parts of a cluster update from the control goroutine to the provider's goroutine.
func (c *sharedContainers) notify(u cluster.Update) {
	isInventory := func(r cluster.Record) bool { return r.Key.Kind() == cluster.KindInventory }
	if u.Members || u.Missed || u.Settled || slices.ContainsFunc(u.Cells, isInventory) {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
	for _, d := range u.Data {
		if inventory.IsMessage(d.Bytes) {
			select {
			case c.messages <- d:
			default: // requests are retried
			}
		}
	}
}

// sync publishes this node's list if it has changed, and requests the missing pieces of the other nodes' lists.
func (c *sharedContainers) sync(ctx context.Context, self *node.Member, now time.Time) {
	if self != c.self {
		c.self, c.published, c.joinedAt = self, nil, control.Earlier(c.joinedAt, now)
	}
	if c.pieces != nil {
		record := inventory.EncodeRecord(c.pieces.Sums())
		if !bytes.Equal(record, c.published) && self.Set(cluster.Key(cluster.KindInventory), record) == nil {
			c.published = record
		}
	}
	views, err := self.Members()
	if err != nil {
		return // the node has stopped
	}
	var members []inventory.Member
	for _, v := range views {
		if !v.Self {
			alive, left := v.State == cluster.MemberAlive, v.State == cluster.MemberLeft
			members = append(members, inventory.Member{Name: v.Name, Alive: alive, Left: left, Record: v.Inventory})
		}
	}
	for name, sums := range c.nodes.Follow(members, now) {
		_ = self.Send(name, inventory.Message{Want: sums}.Encode()) // requests are retried
	}
	if !c.probing && now.Sub(c.probedAt) >= probeInterval {
		if addrs := c.nodes.Checks(now); len(addrs) > 0 {
			c.probing, c.probedAt = true, now
			c.background.Go(panics.Guard(ctx, func() { c.probed <- probe(ctx, addrs) }))
		}
	}
	status := c.nodes.Status()
	c.status.Store(&status)
}

// probe reports which addresses accept a connection. It omits the addresses whose probes ctx has interrupted.
func probe(ctx context.Context, addrs []netip.AddrPort) map[netip.AddrPort]bool {
	accepted := make(map[netip.AddrPort]bool, len(addrs))
	var mu sync.Mutex
	var running sync.WaitGroup
	slots := make(chan struct{}, concurrentProbes)
	for _, addr := range addrs {
		slots <- struct{}{}
		running.Go(panics.Guard(ctx, func() {
			defer func() { <-slots }()
			conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", addr.String())
			if err == nil {
				_ = conn.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() == nil {
				accepted[addr] = err == nil
			}
		}))
	}
	running.Wait()
	return accepted
}

// receive handles another node's request or response.
func (c *sharedContainers) receive(d cluster.Data) {
	msg, err := inventory.Decode(d.Bytes)
	if err == nil {
		err = c.nodes.Receive(d.From, msg.Pieces, time.Now())
	}
	if err != nil {
		c.log.Warn("cluster: cannot read a node's containers; its previous list stays in use", "node", d.From,
			"error", err)
		return
	}
	if response := c.pieces.Response(msg.Want); len(response.Pieces) > 0 && c.self != nil {
		_ = c.self.Send(d.From, response.Encode()) // requests are retried
	}
}
