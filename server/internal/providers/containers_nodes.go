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
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/node"
)

const (
	// compareInterval is how often the lists are compared with what the cluster knows, also if there is no news.
	compareInterval = time.Second
	// firstLists is how long the start waits for the lists of the other nodes.
	firstLists = 5 * time.Second

	// Containers of silent nodes are checked every checkInterval, checksAtOnce at a time.
	checkInterval = 2 * time.Second
	checkTimeout  = 2 * time.Second
	checksAtOnce  = 64
)

// containerChecks are checks of containers whose nodes are silent.
type containerChecks struct {
	running bool
	began   time.Time                    // of the last ones
	done    chan map[netip.AddrPort]bool // capacity 1: which addresses accept connections
}

// notify passes on what the cluster says about containers. Only Run's goroutine calls it.
func (c *sharedContainers) notify(n cluster.Update) {
	news := n.Members || n.Missed || n.Settled || slices.ContainsFunc(n.Cells, func(r cluster.Record) bool { return r.Key.Kind() == cluster.KindInventory })
	if news {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
	for _, d := range n.Data {
		if !inventory.IsMessage(d.Bytes) {
			continue
		}
		select {
		case c.messages <- d:
		default: // requests are repeated
		}
	}
}

// compare publishes this node's list if it has changed, and requests what is missing of the others.
func (c *sharedContainers) compare(ctx context.Context, t *node.Member, now time.Time) {
	if t != c.node {
		c.node, c.published = t, nil
		if c.began.IsZero() {
			c.began = now
		}
	}
	if c.pieces != nil {
		record := inventory.EncodeRecord(c.pieces.Sums())
		if !bytes.Equal(record, c.published) && t.Set(cluster.Key(cluster.KindInventory), record) == nil {
			c.published = record
		}
	}
	views, err := t.Members()
	if err != nil {
		return // the node has stopped
	}
	var members []inventory.Member
	for _, m := range views {
		if !m.Self {
			members = append(members, inventory.Member{
				Name: m.Name, Alive: m.State == cluster.MemberAlive, Left: m.State == cluster.MemberLeft, Record: m.Inventory,
			})
		}
	}
	for name, sums := range c.nodes.Follow(members, now) {
		_ = t.Send(name, inventory.Message{Want: sums}.Encode()) // requests are repeated
	}
	if !c.checks.running && now.Sub(c.checks.began) >= checkInterval {
		if addrs := c.nodes.Checks(now); len(addrs) > 0 {
			c.checks.running, c.checks.began = true, now
			c.background.Go(func() { c.checks.done <- accepting(ctx, addrs) })
		}
	}
	status := c.nodes.Status()
	c.status.Store(&status)
}

// accepting returns which addresses accept a connection. It is empty if ctx has ended.
func accepting(ctx context.Context, addrs []netip.AddrPort) map[netip.AddrPort]bool {
	accepted := make(map[netip.AddrPort]bool, len(addrs))
	var mu sync.Mutex
	var running sync.WaitGroup
	slots := make(chan struct{}, checksAtOnce)
	for _, addr := range addrs {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			conn, err := (&net.Dialer{Timeout: checkTimeout}).DialContext(ctx, "tcp", addr.String())
			if err == nil {
				_ = conn.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() == nil {
				accepted[addr] = err == nil
			}
		})
	}
	running.Wait()
	return accepted
}

// receive answers a request of another node, or takes its answer.
func (c *sharedContainers) receive(d cluster.Data) {
	m, err := inventory.Decode(d.Bytes)
	if err == nil {
		err = c.nodes.Receive(d.From, m.Pieces, time.Now())
	}
	if err != nil {
		c.log.Warn("cluster: cannot read which containers a node has; what it said before stays in use", "node", d.From, "error", err)
		return
	}
	if answer := c.pieces.Response(m.Want); len(answer.Pieces) > 0 && c.node != nil {
		_ = c.node.Send(d.From, answer.Encode()) // requests are repeated
	}
}

// isComplete reports whether the start need not wait for other nodes any longer.
func (c *sharedContainers) isComplete(t *node.Member, now time.Time) bool {
	return t.IsSettled() && (c.nodes.Complete() || now.Sub(c.began) >= firstLists)
}
