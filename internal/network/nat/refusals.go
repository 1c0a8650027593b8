package nat

import (
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// refusalInterval is how often the forwarder looks for datagrams that servers have refused.
const refusalInterval = time.Second

// refusals has how many datagrams each server had refused when the forwarder looked, by its number.
type refusals struct {
	seen map[uint32]uint64
	next time.Time
}

// refusalsSet is the name of the set from marks to counters.
const refusalsSet = "refusals"

// fragmentationNeeded is the code of an ICMP error about a datagram that is too big for its way.
const fragmentationNeeded = 4

// countRefusals counts the ICMP errors with which servers of UDP refuse datagrams. Errors from clients, who have closed their ports, do not count.
// Every packet passes the rule. So it is in the table of the family, at a hook that translation uses anyway, and begins with what the kernel compares
// without a call.
func (b *batch) countRefusals(f family, icmp icmpLayout, services []Service) error {
	if !f.countsRefusals(services) {
		return nil
	}
	b.conn.AddTable(b.table)
	set := &nftables.Set{Table: b.table, Name: refusalsSet, KeyType: nftables.TypeMark, KeyByteOrder: binaryutil.NativeEndian, Dynamic: true}
	if err := b.addSet(set, nil); err != nil {
		return err
	}
	is := func(load expr.Any, want ...byte) []expr.Any {
		return []expr.Any{load, &expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: want}}
	}
	quoted := func(offset uint32) expr.Any {
		return &expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 1}
	}
	var code []expr.Any
	if icmp.tooBig == icmp.unreachable { // a code tells them apart
		code = []expr.Any{quoted(1), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: []byte{fragmentationNeeded}}}
	}
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: b.filterChain("refusals", nftables.ChainHookPostrouting), Exprs: slices.Concat(
		is(&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.nextProto, Len: 1}, icmp.icmp),
		is(quoted(0), icmp.unreachable),
		code,
		is(quoted(icmp.protocol), unix.IPPROTO_UDP),
		is(&expr.Ct{Key: expr.CtKeyDIRECTION, Register: reg0}, 1), // from the server,
		hasStatus(statusDNAT),                                     // unless the server has begun the flow
		[]expr.Any{
			&expr.Ct{Key: expr.CtKeyMARK, Register: reg0},
			&expr.Dynset{SrcRegKey: reg0, SetName: set.Name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_ADD, Exprs: []expr.Any{&expr.Counter{}}},
		})})
	return nil
}

// countsRefusals reports whether some server of the family gets datagrams whose refusals count.
func (f family) countsRefusals(services []Service) bool {
	return slices.ContainsFunc(services, func(s Service) bool {
		return s.Network == "udp" && !s.Direct && !s.NoEvents && slices.ContainsFunc(s.Targets, func(t Target) bool { return f.has(t.Addr.Addr()) })
	})
}

// readRefusals tells the accounts of servers what these have refused since the last time, and returns when to call it again.
func (f *Forwarder) readRefusals(now time.Time) (wait time.Duration) {
	counted := slices.DeleteFunc(slices.Clone(families), func(fam family) bool { return !fam.countsRefusals(f.loaded) })
	if len(counted) == 0 {
		return checkInterval
	}
	if now.Before(f.refusals.next) {
		return f.refusals.next.Sub(now)
	}
	f.refusals.next = now.Add(refusalInterval)
	seen := make(map[uint32]uint64)
	for _, fam := range counted {
		if readCounters(fam.table(f.table), seen) != nil { // somebody has removed the table
			return refusalInterval
		}
	}
	for n, refused := range seen {
		if before := f.refusals.seen[n]; before < refused {
			f.flows.countRefused(n, int(refused-before))
		}
	}
	f.refusals.seen = seen
	return refusalInterval
}

// readCounters adds the refusals that a table has counted to those of others, by the number of the server.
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

// countRefused tells a server's account of datagrams that it has refused.
func (t *flowTable) countRefused(number uint32, datagrams int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if counters := t.counters[t.servers[number]]; counters != nil && !t.paused {
		counters.RefusedDatagrams(datagrams)
	}
}
