package kernel

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// adoptionTimeout is how long a command waits for the first count of the kernel's flows.
const adoptionTimeout = 5 * time.Second

// backendFlows counts the kernel's flows to a backend.
type backendFlows struct {
	pool *upstream.Pool
	open atomic.Int64
	// inherited, if positive, is the number of slots that are occupied for flows that are yet to be adopted.
	inherited atomic.Int64
}

func (k *Forwarder) flowsOf(pool *upstream.Pool, b *upstream.Backend) *backendFlows {
	if k.flows[b] == nil {
		k.flows[b] = &backendFlows{pool: pool}
	}
	return k.flows[b]
}

// flowCount is the number of flows to a backend at an upgrade. It is a protocol between releases.
type flowCount struct {
	Backend upstream.Key `json:"backend"`
	Open    int64        `json:"open"`
}

func (k *Forwarder) exportCounts() (all []flowCount) {
	for b, f := range k.flows {
		if n := f.open.Load() + max(f.inherited.Load(), 0); n > 0 {
			all = append(all, flowCount{b.Key(), n})
		}
	}
	return all
}

// importCounts occupies the slots of the predecessor's flows, because clients arrive before these flows are listed.
func (k *Forwarder) importCounts(all []flowCount) {
	for _, c := range all {
		pool, b := k.topology.LiveBackend(c.Backend)
		if b == nil || k.nat.Load() == nil {
			continue
		}
		k.flowsOf(pool, b).inherited.Add(c.Open)
		for range c.Open {
			pool.Occupy(b)
		}
	}
}

// inheritOrigins adds the origins of another process's flows that the configuration does not explain. It reads them
// from the kernel, because that process may have crashed.
func (k *Forwarder) inheritOrigins() {
	if !nat.TableExists(k.table) {
		return
	}
	found, err := nat.Leftovers(k.table, func(name string) bool { return k.poolOf(name) != nil })
	if err != nil {
		k.log.Error("cannot list the connections of former entrypoints; they will be closed", "error", err)
	}
	for server, flows := range found {
		k.origins[server] = &origin{path: k.findPath(server, flows.Local, flows.UDP), keepClient: flows.KeepClient}
	}
}

// findPath returns the path that the configuration has for a flow from a local address to a server.
func (k *Forwarder) findPath(server nat.Server, local netip.AddrPort, udp bool) topology.Path {
	path := topology.Path{Entrypoint: server.Service, Local: local, Server: server.Addr, Pool: plan.TCP.Key("")}
	if udp {
		path.Pool = plan.UDP.Key("")
	}
	path = topology.Locate(k.topology, path)
	if e := k.topology.Entrypoint(path.Entrypoint); e != nil && e.TCP() != nil && path.Router == "" {
		path.Router, _ = e.Lookup(l4.Client{}) // the kernel forwards only for a router that takes all clients
	}
	return path
}

// finishAdoption frees the slots of inherited flows that the first listing does not find.
func (k *Forwarder) finishAdoption() {
	flows := maps.Clone(k.flows)
	k.nat.Load().AfterReconcile(func() {
		for b, f := range flows {
			for range f.inherited.Swap(0) {
				f.pool.Release(b)
			}
		}
		close(k.adopted)
	})
}

// AwaitAdoption waits until the flows of earlier processes are known. It is safe on any goroutine.
func (k *Forwarder) AwaitAdoption() error {
	select {
	case <-k.adopted:
		return nil
	case <-time.After(adoptionTimeout):
		return errors.New("the connections in the kernel are not known yet, because weir is starting: try again")
	}
}

// Recount waits until the counters include all flows, or ctx ends. It is safe on any goroutine.
func (k *Forwarder) Recount(ctx context.Context) {
	if f := k.nat.Load(); f != nil {
		ctx, done := context.WithCancel(ctx)
		f.AfterReconcile(done)
		<-ctx.Done()
	}
}

// ExpectOffloaded names the ledger that counts the predecessor's offloaded connections until they are adopted.
func (k *Forwarder) ExpectOffloaded(from *l4.Ledger) { k.offload.from = from }

// AdoptOffloaded adopts the connections that the predecessor has released, without waiting for the next search.
func (k *Forwarder) AdoptOffloaded(now time.Time) {
	k.offload.searchAt = now
	k.offload.reconcile(now)
	k.offload.from = nil
}
