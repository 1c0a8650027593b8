package kernel

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

const hashInputsKey = cluster.Key(clustertag.HashInputsRecord)

// hashInputs compares the configured servers of the services whose flows another node places by a hash. They differ
// during a rolling change, and the next owner of an address would then select other servers.
type hashInputs struct {
	node    *node.Node
	changed func()   // leads to a call of apply
	own     uint64   // a checksum; zero without such services
	others  []uint64 // of the other live nodes
}

func newHashInputs(n *node.Node, changed func()) *hashInputs {
	h := &hashInputs{node: n, changed: changed}
	n.Subscribe(node.Subscriber{Joined: h.publish, Update: h.receive})
	return h
}

func isPlacedByHash(s nat.Service) bool {
	return s.Floating && (s.Direct || (s.KeepClient && s.Hash != nat.Random))
}

// apply publishes this node's checksum, and sets Service.PeersDiffer.
func (h *hashInputs) apply(services []nat.Service, poolOf func(entrypoint string) *topology.Pool) {
	var sum uint64
	for _, s := range services {
		if !isPlacedByHash(s) {
			continue
		}
		for _, b := range poolOf(s.Name).Backends() {
			e := b.Live().Endpoint()
			sum += xxhash.Sum64(fmt.Appendf(nil, "%s %d %s %d %d", s.Name, s.Hash, e.Addr, e.Weight, e.Priority))
		}
	}
	if sum != h.own {
		h.own = sum
		h.publish()
	}
	differ := h.differ()
	for i, s := range services {
		services[i].PeersDiffer = differ && isPlacedByHash(s)
	}
}

func (h *hashInputs) differ() bool {
	return h.own != 0 && slices.ContainsFunc(h.others, func(sum uint64) bool { return sum != 0 && sum != h.own })
}

func (h *hashInputs) publish() {
	if self := h.node.Current(); self != nil {
		_ = self.Set(hashInputsKey, cluster.AppendSum(nil, h.own)) // fails only if the node has stopped
	}
}

func (h *hashInputs) receive(u cluster.Update) {
	self := h.node.Current()
	isSum := func(r cluster.Record) bool { return r.Key == hashInputsKey }
	if self == nil || (!u.Members && !slices.ContainsFunc(u.Cells, isSum)) {
		return
	}
	before := h.differ()
	h.others = nil
	// Read fails only if the node has stopped.
	_ = self.Read(func(store *cluster.Store, live cluster.Members, _ *cluster.OperatorOrders) {
		for _, g := range store.Groups(hashInputsKey, live) {
			if !slices.Equal(g.Members, []string{self.Name}) {
				h.others = append(h.others, g.Sum)
			}
		}
	})
	if h.differ() != before {
		h.changed()
	}
}
