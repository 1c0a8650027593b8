package vip

import (
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// Flow is a UDP flow to a virtual IP.
type Flow struct{ Client, Local netip.AddrPort }

// forwardFlows adds UDP flows to the table of forwardToPrevious. A datagram does not show whether it begins a flow, so
// the previous owner lists its flows.
func (r *ruleset) forwardFlows(ip netip.Addr, at net.Interface, previous macAddr, flows []Flow) error {
	if len(flows) == 0 {
		return nil
	}
	return r.use(func(c *nftables.Conn) error {
		h, sent := headerOf(ip), macSetOf(ip)
		t := sent.Table
		known := &nftables.Set{Table: t, ID: 4, Name: "previous_flows", KeyType: h.clientType()}
		if err := c.AddSet(known, nil); err != nil {
			return err
		}
		chain := &nftables.Chain{Name: ingressChainName, Table: t}
		c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat(
			h.isTo(ip), nft.IsProtocol(syscall.IPPROTO_UDP), isNotFrom(previous), h.loadClient(),
			[]expr.Any{&expr.Lookup{SourceRegister: reg0, SetName: known.Name, SetID: known.ID}},
			readdress(at, previous), []expr.Any{&expr.Dynset{SrcRegKey: reg0, SetName: sent.Name}}, sendCopy(at),
			[]expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}})})
		// Only the first fragment of a datagram has the ports, so both nodes get the other fragments.
		c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat(
			h.isTo(ip), isLaterFragment(ip), isNotFrom(previous), readdress(at, previous), sendCopy(at))})
		for chunk := range slices.Chunk(flows, 1024) { // as many as fit into one netlink attribute
			elements := make([]nftables.SetElement, len(chunk))
			for i, f := range chunk {
				elements[i].Key = clientKey(f.Client, f.Local)
			}
			if err := c.SetAddElements(known, elements); err != nil {
				return err
			}
			if err := c.Flush(); err != nil {
				return err
			}
		}
		return nil
	})
}

// isLaterFragment matches packets whose fragment offset is not zero.
func isLaterFragment(ip netip.Addr) []expr.Any {
	var load expr.Any = &expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: 6, Len: 2}
	mask := []byte{0x1f, 0xff}
	if ip.Is6() {
		load = &expr.Exthdr{DestRegister: reg0, Op: expr.ExthdrOpIpv6, Type: syscall.IPPROTO_FRAGMENT, Offset: 2, Len: 2}
		mask = []byte{0xff, 0xf8}
	}
	return nft.Masked(load, mask, expr.CmpOpNeq, []byte{0, 0})
}
