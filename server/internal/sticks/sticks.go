// Package sticks expires the entries of stick tables, replicates them in the cluster, and hands them over in an upgrade.
package sticks

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/stick"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	broadcastInterval = 50 * time.Millisecond
	sweepInterval     = time.Second
	copyTimeout       = 3 * time.Second // how long readiness waits for the tables of the other nodes
	parcelKey         = "stickTables"
)

// Keeper runs the background work for the topology's stick tables, from the first configuration that has a table.
type Keeper struct {
	loop     *control.Loop
	topology *topology.Topology
	node     *node.Node
	tables   *stick.Tables

	running   bool
	inherited [][]byte  // entries from the predecessor, until the tables exist
	offeredAt time.Time // when the successor received the whole tables

	received     chan cluster.Data
	peersChanged atomic.Bool
	copied       atomic.Bool // readiness need not wait for the other nodes
	stats        atomic.Pointer[[]stick.Stats]
}

// New returns a keeper, and subscribes it to the node's messages.
func New(loop *control.Loop, t *topology.Topology, n *node.Node) *Keeper {
	k := &Keeper{loop: loop, topology: t, node: n, tables: t.StickTables(), received: make(chan cluster.Data, 64)}
	n.Subscribe(node.Subscriber{
		Joined: func() { k.peersChanged.Store(true) }, Update: k.handleUpdate, Datagram: k.handleDatagram,
	})
	return k
}

func (k *Keeper) handleDatagram(b []byte) bool {
	if stick.IsMessage(b) {
		k.merge("datagram", func() error { return k.tables.Import(b) })
	}
	return stick.IsMessage(b)
}

// merge calls read for a message from another process. A panic would otherwise end every node that gets the message.
func (k *Keeper) merge(from string, read func() error) {
	if err := panics.Call("stick table update", from, read); err != nil {
		k.loop.Log.Debug("stick table entries ignored", "error", err)
	}
}

func (k *Keeper) handleUpdate(u cluster.Update) {
	if u.Members || u.Settled {
		k.peersChanged.Store(true)
	}
	for _, d := range u.Data {
		if stick.IsMessage(d.Bytes) {
			select {
			case k.received <- d:
			default: // the request is repeated
			}
		}
	}
}

// Export implements control.Part. Clients wait during the transfer, so it has only the changes since the offer.
func (k *Keeper) Export(p *control.Parcel) {
	since := k.offeredAt
	if p.Stage == control.Offer {
		since, k.offeredAt = time.Time{}, time.Now()
	}
	if entries := k.tables.Export(time.Since(since)); entries != nil {
		p.Put(parcelKey, entries)
	}
}

// Import implements control.Part.
func (k *Keeper) Import(p *control.Parcel) {
	p.Get(parcelKey, &k.inherited)
	if p.Stage == control.Transfer {
		k.Start()
	}
}

// Start implements control.Starter. It merges the predecessor's entries.
func (k *Keeper) Start() {
	for _, b := range k.inherited {
		k.merge("previous process", func() error { return k.tables.Import(b) })
		k.copied.Store(true)
	}
	k.inherited = nil
}

// Pending implements control.Waiter. A node with empty tables would send known clients to other servers.
func (k *Keeper) Pending() []string {
	if m := k.node.Current(); m != nil && len(k.topology.Plan().StickTables) > 0 && !k.copied.Load() {
		return m.WaitingFor("the stick tables")
	}
	return nil
}

// Reconcile implements control.Reconciler.
func (k *Keeper) Reconcile(time.Time) (next time.Time) {
	if k.running || len(k.topology.Plan().StickTables) == 0 {
		return next
	}
	k.running = true
	k.loop.Go(k.replicate)
	engine, refreshed := k.topology.Engine(), time.Now()
	k.loop.Every(sweepInterval, func(now time.Time) {
		if expiry := k.tables.ShortestExpiry(); expiry > 0 && now.Sub(refreshed) >= expiry/2 {
			refreshed = now
			l4.RefreshStickTables(engine)
		}
		k.stats.Store(new(k.tables.Sweep()))
	})
	return next
}

// replicate advances the clock of the tables and exchanges entries with the other nodes, until the loop is closed.
func (k *Keeper) replicate() {
	r := stick.NewReplicator(k.tables, func(to string, b []byte) {
		if m := k.node.Current(); m != nil {
			_ = m.Send(to, b) // the request is repeated
		}
	})
	tick := time.NewTicker(broadcastInterval)
	defer tick.Stop()
	var giveUpAt time.Time
	for {
		select {
		case <-k.loop.Context().Done():
			return
		case d := <-k.received:
			k.merge(d.From, func() error { return r.Receive(d.From, d.Bytes, time.Now()) })
		case <-tick.C:
		}
		now, m := time.Now(), k.node.Current()
		k.tables.SetTime(now)
		if m == nil || !m.IsSettled() {
			continue
		}
		if giveUpAt.IsZero() {
			giveUpAt = now.Add(copyTimeout)
		}
		k.exchange(r, m, now)
		if (r.Complete() || now.After(giveUpAt)) && !k.copied.Swap(true) {
			k.loop.Wake()
		}
	}
}

func (k *Keeper) exchange(r *stick.Replicator, m *node.Member, now time.Time) {
	if k.peersChanged.Swap(false) {
		partners, _ := m.Partners() // a stopped node has none
		r.SetPeers(slices.Collect(maps.Keys(partners)))
	}
	for _, b := range r.Changes() {
		_ = m.Broadcast(b) // Changes respects the size limit
	}
	r.Pull(now)
}

// Report implements status.Reporter.
func (k *Keeper) Report(out *admin.State, _ *topology.View, _ admin.Part) {
	if stats := k.stats.Load(); stats != nil {
		for _, s := range *stats {
			out.StickTables = append(out.StickTables, admin.StickTable(s))
		}
	}
}
