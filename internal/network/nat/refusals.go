package nat

import (
	"maps"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

const refusalInterval = time.Second

// These sets have a counter for each mark: of the ICMP errors for a closed port, and of the other ones.
const refusalsSet, unreachableSet = "refusals", "unreachable"

// ICMP codes.
const (
	fragmentationNeeded = 4 // the datagram exceeds the path MTU
	portUnreachable4    = 3
	portUnreachable6    = 4
)

// countRefusals counts the ICMP errors with which UDP servers refuse datagrams. Errors from clients that have closed
// their ports do not count. Every packet passes these rules, so they are in the family's own table, at a hook that NAT uses
// anyway, and begin with a comparison that the kernel inlines.
func (b *batch) countRefusals(f family, icmp icmpLayout, services []Service) {
	if !f.countsRefusals(services) {
		return
	}
	codeIsNot := func(code byte) []expr.Any {
		return []expr.Any{loadL4(reg0, 1, 1), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: []byte{code}}}
	}
	closed, others := byte(portUnreachable6), codeIsNot(portUnreachable6)
	if icmp.tooBig == icmp.unreachable { // IPv4
		closed, others = portUnreachable4, append(codeIsNot(portUnreachable4), codeIsNot(fragmentationNeeded)...)
	}
	chain := b.filterChain("refusals", nftables.ChainHookPostrouting)
	b.countICMP(chain, f, icmp, refusalsSet, equals(loadL4(reg0, 1, 1), closed))
	b.countICMP(chain, f, icmp, unreachableSet, others)
}

func (b *batch) countICMP(chain *nftables.Chain, f family, icmp icmpLayout, name string, code []expr.Any) {
	set := &nftables.Set{
		Table: b.Table, Name: name, KeyType: nftables.TypeMark, KeyByteOrder: binaryutil.NativeEndian,
		Dynamic: true,
	}
	b.AddSet(set, nil)
	b.Rule(chain,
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

	seen    map[refusalKey]uint64 // the last reading
	outages map[uint32]outage     // by server number
	next    time.Time
}

type refusalKey struct {
	set    string
	server uint32
}

// outage is a series of readings in which a server was unreachable.
type outage struct{ first, last time.Time }

const (
	// briefOutage is how long a server may be unreachable without blame, because its ejection would end its sessions.
	briefOutage = 2500 * time.Millisecond
	// outageGap ends an outage. A missing neighbor causes errors every three seconds.
	outageGap = 5 * time.Second
)

// persists records that a server is unreachable, and reports whether that has lasted beyond briefOutage.
func (r *refusalReader) persists(server uint32, now time.Time) bool {
	if r.outages == nil {
		r.outages = make(map[uint32]outage)
	}
	o, known := r.outages[server]
	if !known {
		o.first = now
	}
	o.last = now
	r.outages[server] = o
	return now.Sub(o.first) > briefOutage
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
	seen := make(map[refusalKey]uint64)
	for _, fam := range counted {
		if r.kernel.readCounters(fam.table(r.rules.table), seen) != nil { // the table has been deleted
			return refusalInterval
		}
	}
	maps.DeleteFunc(r.outages, func(_ uint32, o outage) bool { return now.Sub(o.last) > outageGap })
	for key, count := range seen {
		if before := r.seen[key]; before < count && (key.set == refusalsSet || r.persists(key.server, now)) {
			r.flows.countRefused(key, int(count-before))
		}
	}
	r.seen = seen
	return refusalInterval
}

// readCounters adds a table's refusal counts to a map.
func readCounters(table *nftables.Table, to map[refusalKey]uint64) error {
	conn, err := dialNftables()
	if err != nil {
		return err
	}
	for _, set := range []string{refusalsSet, unreachableSet} {
		elements, err := conn.GetSetElements(&nftables.Set{Table: table, Name: set})
		if err != nil {
			return err
		}
		for _, e := range elements {
			if len(e.Key) != 4 || e.Counter == nil {
				continue
			}
			if mark := binaryutil.NativeEndian.Uint32(e.Key); mark&ownerMask == markOwner {
				to[refusalKey{set, mark & numberMask}] += e.Counter.Packets
			}
		}
	}
	return nil
}

func (t *flowTable) countRefused(key refusalKey, datagrams int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch counters := t.counters[t.servers[key.server]]; {
	case counters == nil || t.paused:
	case key.set == refusalsSet:
		counters.RefusedDatagrams(datagrams)
	default:
		for range min(datagrams, 100) { // enough for any passive check
			counters.Unanswered(false)
		}
	}
}
