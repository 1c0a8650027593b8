package ecmp

import (
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"

	"github.com/weirlb/weir/internal/network/sweep"
)

// Connections that another program translates do not need this process. A stopping node that has such connections
// parks its rules: they keep its place in the ring until the next process replaces them.

const (
	// parkTime is how long parked rules return probes. They cannot skip a neighbor that fails meanwhile.
	parkTime  = 5 * time.Minute
	parkedSet = "parked"
)

// park reports whether it has left the rules for the next process.
func (r *Ring) park() bool {
	last := r.tables.loaded
	if last == nil || len(last.Unassigned) == 0 || !last.next.IsValid() || !r.members.Active {
		return false
	}
	unassigned := make(map[netip.Addr]bool)
	for _, ip := range last.Unassigned {
		unassigned[ip] = true
	}
	isUnassigned := func(ip netip.Addr) bool { return unassigned[ip] }
	if open, err := sweep.Translated(isUnassigned); err == nil && len(open) == 0 {
		return false
	}
	want := *last
	want.parked = true
	want.Patience = parkTime
	want.Unserved = slices.DeleteFunc(slices.Clone(want.Addrs), isUnassigned)
	want.holdsConnections, want.holdsFlows = false, false
	return r.tables.load(want) == nil
}

// markParked adds what isParked looks for.
func (b *builder) markParked() {
	set := &nftables.Set{Name: parkedSet, KeyType: nftables.TypeEtherType, HasTimeout: true}
	b.contents.AddSet(set, []nftables.SetElement{{Key: binaryutil.BigEndian.PutUint16(b.EtherType), Timeout: parkTime}})
}

// isParked reports whether the rules of an earlier process keep this node in the ring.
func (t *tables) isParked() bool {
	table := &nftables.Table{Name: t.main.Name(), Family: t.family.Table}
	found, _ := t.host.HasElement(table, parkedSet, binaryutil.BigEndian.PutUint16(t.family.EtherType)) // load reports errors
	return found
}
