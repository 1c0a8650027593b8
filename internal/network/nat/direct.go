package nat

import (
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// beforeTracking comes after fragments have been put together, and before the kernel looks for a connection.
const beforeTracking = -290

// quote is where an ICMP error has the datagram that it is about: offsets from the error's own header.
type quote struct {
	icmp                         byte   // the protocol of errors
	unreachable, tooBig          byte   // their types
	protocol, source, dest, port uint32 // port is the source's; the destination's comes after it
}

// quotes has those of IPv4, without options, and of IPv6, without further headers.
var quotes = []quote{
	{unix.IPPROTO_ICMP, 3, 3, 8 + 9, 8 + 12, 8 + 16, 8 + 20},
	{unix.IPPROTO_ICMPV6, 1, 2, 8 + 6, 8 + 8, 8 + 24, 8 + 40},
}

// directLead leads datagrams from the addresses of services to their chains.
type directLead struct {
	elements []nftables.SetElement
	ranges   []rangeLead
}

type rangeLead struct {
	portRange
	to *expr.Verdict
}

// sendDirectly sends datagrams for the services with Direct to their servers without a change. It copies each, because that needs no route for the
// address, which is this machine's own, and drops the original. Errors about answers go to the server that has sent them. The table must be that
// of the family: inet cannot send copies.
func (b *batch) sendDirectly(f family, q quote, services []Service) error {
	var arriving, failing directLead
	some := false
	for _, s := range services {
		targets := sorted(slices.DeleteFunc(slices.Clone(s.Targets), func(t Target) bool { return !f.has(t.Addr.Addr()) }))
		if !s.Direct || len(targets) == 0 || len(s.Addrs) == 0 {
			continue
		}
		if !some {
			some = true
			b.conn.AddTable(b.table)
		}
		slots, n, err := b.directSlots(s, f, targets)
		if err != nil {
			return err
		}
		arriving.add(f, s, b.copyTo("to_"+encode(s.Name), slots, chooseBy(s.directHash(), f, n, expr.PayloadBaseNetworkHeader, f.source, 0)))
		failing.add(f, s, b.copyTo("about_"+encode(s.Name), slots, chooseBy(s.directHash(), f, n, expr.PayloadBaseTransportHeader, q.dest, q.port+2)))
	}
	if !some {
		return nil
	}
	policy := nftables.ChainPolicyAccept
	hook := b.conn.AddChain(&nftables.Chain{
		Name: "arriving", Table: b.table, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookPrerouting,
		Priority: nftables.ChainPriorityRef(beforeTracking), Policy: &policy,
	})
	load := []expr.Any{&expr.Payload{DestRegister: registers, Base: expr.PayloadBaseNetworkHeader, Offset: f.target, Len: f.addrBytes}}
	if err := b.lead(hook, load, f.words(), "services", f.addr, arriving.elements); err != nil {
		return err
	}
	for _, r := range arriving.ranges {
		b.leadRanges(hook, f.at(r.addr), [][]expr.Any{append(r.matches("udp", 2), r.to)})
	}
	return b.leadErrors(hook, f, q, failing)
}

// copyTo adds a chain that sends a packet to the server of the slot that load chooses, and returns the way there.
func (b *batch) copyTo(name string, slots *nftables.Set, load []expr.Any) *expr.Verdict {
	chain := b.conn.AddChain(&nftables.Chain{Name: name, Table: b.table})
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: chain, Exprs: slices.Concat([]expr.Any{&expr.Counter{}}, load, []expr.Any{
		&expr.Lookup{SourceRegister: registers, DestRegister: registers, IsDestRegSet: true, SetName: slots.Name, SetID: slots.ID},
		&expr.Dup{RegAddr: registers},
		&expr.Verdict{Kind: expr.VerdictDrop},
	})})
	return &expr.Verdict{Kind: expr.VerdictGoto, Chain: chain.Name}
}

// add leads from the addresses of a service to a chain.
func (l *directLead) add(f family, s Service, to *expr.Verdict) {
	single, long := rangesOf(s.Addrs)
	for _, addr := range single {
		if _, key := f.keyOf(s.Network, addr); f.has(addr.Addr()) && key != nil {
			l.elements = append(l.elements, nftables.SetElement{Key: key, VerdictData: to})
		}
	}
	for _, r := range long {
		if f.has(r.addr) {
			l.ranges = append(l.ranges, rangeLead{r, to})
		}
	}
}

// directSlots adds a map from slots to servers.
func (b *batch) directSlots(s Service, f family, targets []Target) (set *nftables.Set, n uint32, err error) {
	set = &nftables.Set{
		Table: b.table, Name: "slots_" + encode(s.Name), IsMap: true, KeyType: nftables.TypeInteger, KeyByteOrder: binaryutil.NativeEndian, DataType: f.addr,
	}
	chosen := slotsOf(targets, s.directHash())
	elements := make([]nftables.SetElement, len(chosen))
	for slot, i := range chosen {
		elements[slot] = nftables.SetElement{Key: binaryutil.NativeEndian.PutUint32(uint32(slot)), Val: targets[i].Addr.Addr().AsSlice()}
	}
	return set, uint32(len(chosen)), b.add(set, elements)
}

// leadErrors adds rules that find the service for what an ICMP error is about.
func (b *batch) leadErrors(from *nftables.Chain, f family, q quote, lead directLead) error {
	set := &nftables.Set{
		Table: b.table, Name: "senders", IsMap: true, Concatenation: true,
		KeyType:  nftables.MustConcatSetType(f.addr, nftables.TypeInetProto, nftables.TypeInetService),
		DataType: nftables.TypeVerdict,
	}
	if err := b.add(set, lead.elements); err != nil {
		return err
	}
	quoted := func(register, offset, size uint32) expr.Any {
		return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: size}
	}
	for _, kind := range slices.Compact([]byte{q.unreachable, q.tooBig}) {
		about := []expr.Any{
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: registers},
			&expr.Cmp{Op: expr.CmpOpEq, Register: registers, Data: []byte{q.icmp}},
			quoted(registers, 0, 1),
			&expr.Cmp{Op: expr.CmpOpEq, Register: registers, Data: []byte{kind}},
			quoted(registers, q.source, f.addrBytes),
		}
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: from, Exprs: append(slices.Clone(about),
			quoted(registers+f.words(), q.protocol, 1),
			quoted(registers+f.words()+1, q.port, 2),
			&expr.Lookup{SourceRegister: registers, IsDestRegSet: true, SetName: set.Name, SetID: set.ID},
		)})
		for _, r := range lead.ranges {
			b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: from, Exprs: append(slices.Clone(about),
				&expr.Cmp{Op: expr.CmpOpEq, Register: registers, Data: r.addr.AsSlice()},
				quoted(registers, q.protocol, 1),
				&expr.Cmp{Op: expr.CmpOpEq, Register: registers, Data: []byte{unix.IPPROTO_UDP}},
				quoted(registers, q.port, 2),
				r.among(),
				r.to,
			)})
		}
	}
	return nil
}

// directHash is by the client in any case: without flows, nothing else would lead its datagrams to the same server.
func (s Service) directHash() Hash {
	if s.Hash == Random {
		return SourcePort
	}
	return s.Hash
}

// lacksDirect returns what Direct lacks.
func (s Service) lacksDirect() Lack {
	if !s.Direct {
		return Lack{}
	}
	var servers []netip.AddrPort
	for _, t := range s.Targets {
		if !s.KeepPort && slices.ContainsFunc(s.Addrs, func(a netip.AddrPort) bool { return a.Port() != t.Addr.Port() }) {
			return lacksPort
		}
		servers = append(servers, t.Addr)
	}
	return MissingDirect(servers)
}

// MissingDirect returns what this machine lacks for direct server return, an empty Lack if that is nothing.
func MissingDirect(servers []netip.AddrPort) Lack {
	addrs, err := net.InterfaceAddrs()
	if err == nil && slices.ContainsFunc(servers, func(s netip.AddrPort) bool {
		return !s.Addr().IsUnspecified() && !slices.ContainsFunc(addrs, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.Contains(s.Addr().AsSlice())
		})
	}) {
		return lacksLink
	}
	return Lack{}
}
