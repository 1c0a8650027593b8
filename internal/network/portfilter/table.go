package portfilter

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// The filter has two chains. Before destination NAT, only the declared ports pass, which excludes node ports. After it,
// only the local ports pass, so that a port without a NAT rule does not lead to a server of the host.

// builder fills the table or its backup.
type builder struct{ *nft.Contents }

var families = []nft.Family{nft.FamilyOf(netip.IPv4Unspecified()), nft.FamilyOf(netip.IPv6Unspecified())}

func (b builder) fill(all []Address) {
	if assigned := slices.DeleteFunc(slices.Clone(all), func(a Address) bool { return a.Unassigned }); len(assigned) > 0 {
		b.filter(assigned)
	}
	for _, f := range families {
		inFamily := slices.DeleteFunc(slices.Clone(all), func(a Address) bool { return nft.FamilyOf(a.IP) != f })
		b.redirect(f, inFamily)
		b.dropClosed(f, inFamily)
		b.refuse(f, inFamily)
		b.preventLoops(f, inFamily)
	}
}

func (b builder) filter(all []Address) {
	declared, local := b.chain("declared", nftables.ChainHookPrerouting), b.chain("local", nftables.ChainHookInput)
	// The host's own connections to a local address also come from that address.
	if slices.ContainsFunc(all, func(a Address) bool { return len(a.Translated) > 0 || len(a.redirected()) > 0 }) { // otherwise conntrack stays off
		const reply = 1
		isReply := nft.Equals(&expr.Ct{Key: expr.CtKeyDIRECTION, Register: nft.Reg0}, reply)
		b.rule(declared, expr.VerdictAccept, isReply)
		b.rule(local, expr.VerdictAccept, isReply)
		// A connection may be older than the redirect of its port.
		established := binary.NativeEndian.AppendUint32(nil, expr.CtStateBitESTABLISHED)
		b.rule(local, expr.VerdictAccept, append(nft.IsProtocol(syscall.IPPROTO_TCP),
			nft.Equals(&expr.Ct{Key: expr.CtKeySTATE, Register: nft.Reg0}, established...)...))
	}
	for _, f := range families {
		var addrs, declaredPorts, localPorts []nftables.SetElement
		for _, a := range all {
			if nft.FamilyOf(a.IP) == f {
				addrs = append(addrs, nftables.SetElement{Key: a.IP.AsSlice()})
				declaredPorts = append(declaredPorts, a.elements(a.Translated...)...)
				for _, l := range a.Local { // a former owner keeps redirecting the flows of its own clients
					declaredPorts = append(declaredPorts, a.elements(l.Port, l.Bound())...)
					localPorts = append(localPorts, a.elements(l.Bound())...)
				}
			}
		}
		filtered := b.set("filtered_"+f.Addr.Name, f.Addr, addrs)
		b.dropOthers(declared, f, filtered, declaredPorts)
		b.dropOthers(local, f, filtered, localPorts)
	}
}

// elements returns the keys for some ports of the address. Each field is padded to a register.
func (a Address) elements(ports ...Port) (all []nftables.SetElement) {
	for _, p := range ports {
		key := append(a.IP.AsSlice(), p.Protocol, 0, 0, 0)
		all = append(all, nftables.SetElement{Key: binary.BigEndian.AppendUint32(key, uint32(p.Number)<<16)})
	}
	return all
}

// chain adds a chain that accepts the host's own packets.
func (b builder) chain(name string, hook *nftables.ChainHook) *nftables.Chain {
	c := b.hook(name, hook, *nftables.ChainPriorityMangle)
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
	open := b.set(c.Name+"_"+f.Addr.Name, portType(f), ports)
	isNotICMP := []expr.Any{nft.Meta(expr.MetaKeyL4PROTO), &expr.Cmp{Op: expr.CmpOpNeq, Register: nft.Reg0, Data: []byte{f.ICMP}}}
	b.rule(c, expr.VerdictDrop, slices.Concat(isTo(f, filtered), isNotICMP, loadPort(f),
		[]expr.Any{&expr.Lookup{SourceRegister: nft.Reg0, SetName: open, Invert: true}, &expr.Counter{}}))
}

func isFamily(f nft.Family) []expr.Any {
	return nft.Equals(nft.Meta(expr.MetaKeyNFPROTO), byte(f.Table))
}

// isTo matches the packets to a set of addresses.
func isTo(f nft.Family, set string) []expr.Any {
	return append(isFamily(f), f.LoadDest(), &expr.Lookup{SourceRegister: nft.Reg0, SetName: set})
}

func portType(f nft.Family) nftables.SetDatatype {
	return nftables.MustConcatSetType(f.Addr, nftables.TypeInetProto, nftables.TypeInetService)
}

// loadPort loads the destination of a packet as a portType.
func loadPort(f nft.Family) []expr.Any { return loadEnd(f, f.LoadDest(), 2) }

func loadEnd(f nft.Family, loadAddr expr.Any, portOffset uint32) []expr.Any {
	next := nft.Reg0 + f.Addr.Bytes/4
	return []expr.Any{
		loadAddr,
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: next},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: portOffset, Len: 2},
	}
}

func (b builder) rule(c *nftables.Chain, verdict expr.VerdictKind, match []expr.Any) {
	b.Rule(c, match, []expr.Any{&expr.Verdict{Kind: verdict}})
}
