package nat

import (
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

const refusalInterval = time.Second

// refusalsSet names the set that has a counter for each mark.
const refusalsSet = "refusals"

// fragmentationNeeded is the ICMP code for a datagram that exceeds the path MTU.
const fragmentationNeeded = 4

// countRefusals counts the ICMP errors with which UDP servers refuse datagrams. Errors from clients that have closed
// their ports do not count. Every packet passes this rule, so it is in the family's own table, at a hook that NAT uses
// anyway, and begins with a comparison that the kernel inlines.
func (b *batch) countRefusals(f family, icmp icmpLayout, services []Service) {
	if !f.countsRefusals(services) {
		return
	}
	set := &nftables.Set{
		Table: b.Table, Name: refusalsSet, KeyType: nftables.TypeMark, KeyByteOrder: binaryutil.NativeEndian,
		Dynamic: true,
	}
	b.AddSet(set, nil)
	var code []expr.Any
	if icmp.tooBig == icmp.unreachable { // only the code distinguishes them
		code = []expr.Any{
			loadL4(reg0, 1, 1), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: []byte{fragmentationNeeded}},
		}
	}
	b.Rule(b.filterChain("refusals", nftables.ChainHookPostrouting),
		equals(loadL3(reg0, f.nextProto, 1), icmp.icmp),
		equals(loadL4(reg0, 0, 1), icmp.unreachable), code,
		equals(loadL4(reg0, icmp.protocol, 1), unix.IPPROTO_UDP),
		equals(loadCT(expr.CtKeyDIRECTION), 1), // reply direction
		hasStatus(statusDNAT),                  // excludes flows that the server originated
		[]expr.Any{loadCT(expr.CtKeyMARK), &expr.Dynset{
			SrcRegKey: reg0, SetName: set.Name, Operation: unix.NFT_DYNSET_OP_ADD,
			Exprs: []expr.Any{&expr.Counter{}},
		}})
}

func (f family) countsRefusals(services []Service) bool {
	return slices.ContainsFunc(services, func(s Service) bool {
		inFamily := func(t Target) bool { return f.has(t.Addr.Addr()) }
		return s.Network == "udp" && !s.Direct && !s.NoEvents && slices.ContainsFunc(s.Targets, inFamily)
	})
}

// refusalReader polls the counters of refused datagrams.
type refusalReader struct {
	kernel *kernel
	rules  *ruleset
	flows  *flowTable

	seen map[uint32]uint64 // the last reading, by server number
	next time.Time
}

// reset forgets the last reading, because each load restarts the counters.
func (r *refusalReader) reset() { r.seen = nil }

// step passes new refusals to the servers' counters, and returns the time until the next call.
func (r *refusalReader) step(now time.Time) (wait time.Duration) {
	counted := slices.DeleteFunc(slices.Clone(families), func(fam family) bool { return !fam.countsRefusals(r.rules.loaded) })
	if len(counted) == 0 {
		return checkInterval
	}
	if now.Before(r.next) {
		return r.next.Sub(now)
	}
	r.next = now.Add(refusalInterval)
	seen := make(map[uint32]uint64)
	for _, fam := range counted {
		if r.kernel.readCounters(fam.table(r.rules.table), seen) != nil { // the table has been deleted
			return refusalInterval
		}
	}
	for n, refused := range seen {
		if before := r.seen[n]; before < refused {
			r.flows.countRefused(n, int(refused-before))
		}
	}
	r.seen = seen
	return refusalInterval
}

// readCounters adds a table's refusal counts to a map by server number.
func readCounters(table *nftables.Table, to map[uint32]uint64) error {
	conn, err := dialNftables()
	if err != nil {
		return err
	}
	elements, err := conn.GetSetElements(&nftables.Set{Table: table, Name: refusalsSet})
	for _, e := range elements {
		if len(e.Key) != 4 || e.Counter == nil {
			continue
		}
		if mark := binaryutil.NativeEndian.Uint32(e.Key); mark&ownerMask == markOwner {
			to[mark&numberMask] += e.Counter.Packets
		}
	}
	return err
}

func (t *flowTable) countRefused(number uint32, datagrams int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if counters := t.counters[t.servers[number]]; counters != nil && !t.paused {
		counters.RefusedDatagrams(datagrams)
	}
}
