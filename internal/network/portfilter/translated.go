package portfilter

import (
	"slices"
	"syscall"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// These rules complement the program that translates an address. They exist only while an address needs them.

// afterOthers is a priority that follows other programs' destination NAT and filters.
const afterOthers = 10

// dropClosed drops the packets to closed ports before they are translated.
func (b builder) dropClosed(f nft.Family, all []Address) {
	if isClosed := b.isToPorts("closed", f, all, func(a Address) []Port { return a.Closed }); isClosed != nil {
		b.rule(b.hook("closed", nftables.ChainHookPrerouting, *nftables.ChainPriorityMangle), expr.VerdictDrop, isClosed)
	}
}

// refuse refuses clients before their packets are routed. Afterward, the kernel would first send an ICMP redirect to a
// client on the same network, and its rate limit would suppress the refusal.
func (b builder) refuse(f nft.Family, all []Address) {
	const tcpReset, unreachable, port = 1, 2, 1 // NFT_REJECT_TCP_RST, NFT_REJECT_ICMPX_UNREACH and its code
	isRefused := b.isToPorts("refused", f, all, func(a Address) []Port { return a.Refused })
	if isRefused == nil {
		return
	}
	c := b.hook("refused", nftables.ChainHookPrerouting, afterOthers)
	b.Rule(c, nft.IsProtocol(syscall.IPPROTO_TCP), nft.IsSYN(), isRefused, []expr.Any{&expr.Reject{Type: tcpReset}})
	b.Rule(c, nft.IsProtocol(syscall.IPPROTO_UDP), isRefused, []expr.Any{&expr.Reject{Type: unreachable, Code: port}})
}

// preventLoops drops the untranslated packets to routed addresses, which the router would send back.
func (b builder) preventLoops(f nft.Family, all []Address) {
	var routed []nftables.SetElement
	for _, a := range all {
		if a.Routed && a.Unassigned {
			routed = append(routed, nftables.SetElement{Key: a.IP.AsSlice()})
		}
	}
	if len(routed) > 0 {
		c := b.hook("untranslated", nftables.ChainHookForward, afterOthers)
		b.rule(c, expr.VerdictDrop, isTo(f, b.set("routed_"+f.Addr.Name, f.Addr, routed)))
	}
}

// isToPorts matches the packets to some ports of each address. It returns nil if there are no such ports.
func (b builder) isToPorts(name string, f nft.Family, all []Address, ports func(Address) []Port) []expr.Any {
	var elements []nftables.SetElement
	for _, a := range all {
		elements = append(elements, a.elements(ports(a)...)...)
	}
	if len(elements) == 0 {
		return nil
	}
	set := b.set(name+"_"+f.Addr.Name, portType(f), elements)
	return slices.Concat(isFamily(f), loadPort(f), []expr.Any{&expr.Lookup{SourceRegister: nft.Reg0, SetName: set}})
}

func (b builder) hook(name string, hook *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
	return b.AddChain(&nftables.Chain{Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority})
}
