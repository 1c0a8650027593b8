package portfilter

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// The table has two chains. Before destination NAT, only the declared ports pass, which excludes node ports. After it,
// only the local ports pass, so that a port without a NAT rule does not lead to a server of the host.

// builder fills the table or its backup.
type builder struct{ *nft.Contents }

func (b builder) fill(all []Address) {
	declared, local := b.chain("declared", nftables.ChainHookPrerouting), b.chain("local", nftables.ChainHookInput)
	// The host's own connections to a local address also come from that address.
	if slices.ContainsFunc(all, func(a Address) bool { return len(a.Translated) > 0 }) { // otherwise conntrack stays off
		const reply = 1
		isReply := nft.Equals(&expr.Ct{Key: expr.CtKeyDIRECTION, Register: nft.Reg0}, reply)
		b.rule(declared, expr.VerdictAccept, isReply)
		b.rule(local, expr.VerdictAccept, isReply)
	}
	for _, f := range []nft.Family{nft.FamilyOf(netip.IPv4Unspecified()), nft.FamilyOf(netip.IPv6Unspecified())} {
		var addrs, declaredPorts, localPorts []nftables.SetElement
		for _, a := range all {
			if nft.FamilyOf(a.IP) == f {
				addrs = append(addrs, nftables.SetElement{Key: a.IP.AsSlice()})
				declaredPorts = append(declaredPorts, a.elements(slices.Concat(a.Local, a.Translated))...)
				localPorts = append(localPorts, a.elements(a.Local)...)
			}
		}
		filtered := b.set("filtered_"+f.Addr.Name, f.Addr, addrs)
		b.dropOthers(declared, f, filtered, declaredPorts)
		b.dropOthers(local, f, filtered, localPorts)
	}
}

// elements returns the keys for some ports of the address. Each field is padded to a register.
func (a Address) elements(ports []Port) (all []nftables.SetElement) {
	for _, p := range ports {
		key := append(a.IP.AsSlice(), p.Protocol, 0, 0, 0)
		all = append(all, nftables.SetElement{Key: binary.BigEndian.AppendUint32(key, uint32(p.Number)<<16)})
	}
	return all
}

// chain adds a chain that accepts the host's own packets.
func (b builder) chain(name string, hook *nftables.ChainHook) *nftables.Chain {
	c := b.AddChain(&nftables.Chain{
		Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityMangle,
	})
	loopback := binary.NativeEndian.AppendUint32(nil, loopbackIndex)
	b.rule(c, expr.VerdictAccept, nft.Equals(nft.Meta(expr.MetaKeyIIF), loopback...))
	return c
}

func (b builder) set(name string, key nftables.SetDatatype, elements []nftables.SetElement) string {
	b.AddSet(&nftables.Set{Name: name, KeyType: key}, elements)
	return name
}

// dropOthers drops the packets to filtered addresses, except for ICMP and some ports. The rule does not match later
// fragments, which have no port.
func (b builder) dropOthers(c *nftables.Chain, f nft.Family, filtered string, ports []nftables.SetElement) {
	key := nftables.MustConcatSetType(f.Addr, nftables.TypeInetProto, nftables.TypeInetService)
	open := b.set(c.Name+"_"+f.Addr.Name, key, ports)
	next := nft.Reg0 + f.Addr.Bytes/4
	b.rule(c, expr.VerdictDrop, append(nft.Equals(nft.Meta(expr.MetaKeyNFPROTO), byte(f.Table)),
		f.LoadDest(),
		&expr.Lookup{SourceRegister: nft.Reg0, SetName: filtered},
		nft.Meta(expr.MetaKeyL4PROTO),
		&expr.Cmp{Op: expr.CmpOpNeq, Register: nft.Reg0, Data: []byte{f.ICMP}},
		f.LoadDest(),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: next},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
		&expr.Lookup{SourceRegister: nft.Reg0, SetName: open, Invert: true},
		&expr.Counter{}))
}

func (b builder) rule(c *nftables.Chain, verdict expr.VerdictKind, match []expr.Any) {
	b.Rule(c, match, []expr.Any{&expr.Verdict{Kind: verdict}})
}
