package linux

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// The packets of a former owner's sessions reach the new owner, which forwards them with these rules, while the former
// owner mutes ARP. Both nodes have a table for each such address.

const (
	// maxNewConns is how many new connections the new owner tracks until the previous owner's list arrives. Beyond that,
	// it stops forwarding unlisted connections.
	maxNewConns = 1 << 18
	// maxSenders is how many MAC addresses a node records.
	maxSenders = 1 << 10
	// muteExpiry unmutes ARP on a node whose process was killed.
	muteExpiry = 4 * core.DrainRefresh

	// The sets of the MAC addresses that a former owner has received packets from, and that the owner has forwarded to.
	sendersSet = "noted"
	targetsSet = "forwarded_to"

	reg0 = nft.Reg0
)

var (
	accept = []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}}
	drop   = []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
)

func tableOf(ip netip.Addr) string {
	return "weir_address_" + strings.ReplaceAll(ip.String(), ":", "-")
}

// rules builds the table of one address in one family.
type rules struct {
	*nft.Contents
	nft.Family
	ip netip.Addr
	at net.Interface
}

// drain adds the rules of a former owner. f and own are as for forward, but apply only to the clients on this host.
// source is as for divert.
func (r rules) drain(f core.Forwarding, own []wire.Flow, source netip.Addr) {
	switch {
	case r.Contents.Table.Family == nftables.TableFamilyNetdev:
		base := r.ingressChain("arriving", r.at.Name)
		r.Rule(base, r.isTo(), goTo(r.sendersChain()))
		if !f.Empty() {
			r.serveLocalClients(base, r.divert(source, f.Previous, r.forwardChain(f, own)))
		}
	case r.ip.Is4(): // IPv6 needs no rules; see interfaces.drain
		r.muteARP()
	}
}

// muteARP stops this host from answering ARP requests for the address, and from using it as the sender of its own.
func (r rules) muteARP() {
	silent := addExpiringSet(r.Contents, "silent", r.Family, muteExpiry, []netip.Addr{r.ip})
	const sender, target = 14, 24 // offsets of the IP addresses
	on := func(name string, hook nftables.ChainHook, offset uint32, then []expr.Any) {
		chain := r.AddChain(&nftables.Chain{
			Name: name, Type: nftables.ChainTypeFilter, Hooknum: &hook, Priority: nftables.ChainPriorityFilter,
		})
		r.Rule(chain, []expr.Any{nft.Load(expr.PayloadBaseNetworkHeader, offset, 4)}, isIn(silent), then)
	}
	on("in", 0, target, drop)
	clearSender := nft.Write(expr.PayloadBaseNetworkHeader, sender, make([]byte, 4))
	on("out", 1, sender, clearSender)
	on("from_owner", 0, sender, clearSender) // Linux ignores a request from one of its own addresses
}

func macSet(name string) *nftables.Set {
	return &nftables.Set{Name: name, Dynamic: true, Size: maxSenders, KeyType: nftables.TypeEtherAddr}
}

// sendersChain returns a chain that records the source MAC addresses of packets.
func (r rules) sendersChain() *nftables.Chain {
	senders := macSet(sendersSet)
	r.KeepSet(senders, nil)
	chain := r.Chain("senders")
	for _, protocol := range []byte{syscall.IPPROTO_TCP, syscall.IPPROTO_UDP} {
		r.Rule(chain, nft.IsProtocol(protocol), nft.IsEthernet(), []expr.Any{nft.LoadSender()}, addTo(senders))
	}
	fromPortZero := nft.Equals(nft.Load(expr.PayloadBaseTransportHeader, 0, 2), 0, 0) // see sendChain
	r.Rule(chain, nft.IsProtocol(syscall.IPPROTO_TCP), fromPortZero, drop)
	return chain
}

// ingressChain adds a base chain. Every packet passes the base chains of all addresses that have moved, so their rules
// begin with the address.
func (r rules) ingressChain(name, device string) *nftables.Chain {
	return r.AddChain(&nftables.Chain{
		Name: name, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookIngress, Device: device,
		Priority: nftables.ChainPriorityFilter,
	})
}

func (r rules) isTo() []expr.Any {
	return append(nft.Equals(r.LoadDest(), r.ip.AsSlice()...), r.isFamily()...)
}

func (r rules) isFamily() []expr.Any {
	return nft.Equals(nft.Meta(expr.MetaKeyPROTOCOL), binary.BigEndian.AppendUint16(nil, r.EtherType)...)
}

// isNotFlooded excludes frames for other hosts, which a promiscuous interface receives once a switch has forgotten their
// recipient. Two nodes that forward to that recipient would otherwise pass each frame back and forth without end.
func isNotFlooded() []expr.Any {
	otherHost := []byte{syscall.PACKET_OTHERHOST}
	return []expr.Any{nft.Meta(expr.MetaKeyPKTTYPE), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: otherHost}}
}

// forward adds the rules of the owner. own lists TCP connections of this host that could be taken for another node's.
func (r rules) forward(f core.Forwarding, own []wire.Flow) {
	if r.Contents.Table.Family == nftables.TableFamilyNetdev {
		base, chain := r.ingressChain("arriving", r.at.Name), r.forwardChain(f, own)
		r.Rule(base, r.isTo(), isNotFlooded(), goTo(chain))
		if !f.RemoteOnly {
			r.serveLocalClients(base, chain)
		}
	}
}

// forwardChain returns a chain that forwards the packets of other nodes' sessions.
func (r rules) forwardChain(f core.Forwarding, own []wire.Flow) *nftables.Chain {
	r.AddSet(macSet(targetsSet), nil)
	r.DeclareRawKey(targetsSet, loadRecipient()) // nft.IsEthernet would exclude the clients on this host
	chain := r.Chain("to_address")
	// nft lists the client's address with its type only after a test of the family.
	tcp := slices.Concat(r.isFamily(), nft.IsProtocol(syscall.IPPROTO_TCP))
	udp := slices.Concat(r.isFamily(), nft.IsProtocol(syscall.IPPROTO_UDP))
	here := &nftables.Set{Name: "reused_ports", Dynamic: true, Size: maxNewConns, KeyType: r.clientType()}
	if f.Previous != (wire.MAC{}) {
		here.Name = "begun_here"
	}
	r.KeepSet(here, flowElements(own).Elements())
	r.Rule(chain, tcp, r.loadClient(), isIn(here), accept)
	for i, l := range f.Lists {
		send := r.sendChain(l.MAC)
		if len(l.TCP) > 0 {
			listed := slices.Concat(tcp, r.loadClient(), isIn(r.flowSet("tcp", i, l.TCP)))
			r.Rule(chain, listed, nft.IsSYN(), r.loadClient(), addTo(here), accept)
			r.Rule(chain, listed, goTo(send))
		}
		if len(l.UDP) > 0 {
			r.Rule(chain, udp, r.loadClient(), isIn(r.flowSet("udp", i, l.UDP)), goTo(send))
			r.copyFragments(chain, l.MAC)
		}
	}
	for _, to := range f.Targets(r.ip) {
		r.copyPathMTU(chain, to)
	}
	if f.Previous == (wire.MAC{}) {
		return chain
	}
	full := &nftables.Set{Name: "full", Dynamic: true, Size: 1, KeyType: nftables.TypeInetProto}
	r.KeepSet(full, nil)
	protocol := []expr.Any{nft.Meta(expr.MetaKeyL4PROTO)}
	// A SYN-ACK belongs to a connection from the address to a server; see Keeper.
	r.Rule(chain, tcp, nft.HasFlags(nft.SYN, nft.SYN), r.loadClient(), addTo(here), accept)
	r.Rule(chain, tcp, nft.IsSYN(), protocol, addTo(full)) // only if the other set is full
	r.Rule(chain, protocol, isIn(full), accept)
	r.Rule(chain, tcp, goTo(r.sendChain(f.Previous)))
	return chain
}

// sendChain returns the chain that forwards a packet to a node.
func (r rules) sendChain(to wire.MAC) *nftables.Chain {
	chain := r.Chain(fmt.Sprintf("to_%x", to[:]))
	if len(r.Rules()[chain.Name]) > 0 {
		return chain
	}
	r.Rule(chain, nft.Equals(nft.LoadSender(), to[:]...), accept) // it must not bounce back
	r.Rule(chain, readdress(r.at, to), []expr.Any{loadRecipient()}, addTo(macSet(targetsSet)))
	r.Rule(chain, sendCopy(r.at.Index))
	// The rules of sendersChain do not see offloaded connections, so they get a few copies from port 0.
	r.Rule(chain, nft.IsProtocol(syscall.IPPROTO_TCP),
		[]expr.Any{&expr.Limit{Type: expr.LimitTypePkts, Rate: 10, Unit: expr.LimitTimeSecond}},
		nft.Write(expr.PayloadBaseTransportHeader, 0, []byte{0, 0}), sendCopy(r.at.Index))
	r.Rule(chain, drop)
	return chain
}

// copyFragments sends a node a copy of each fragment but the first, because only the first has the ports.
func (r rules) copyFragments(chain *nftables.Chain, to wire.MAC) {
	var offset expr.Any = nft.Load(expr.PayloadBaseNetworkHeader, 6, 2)
	mask := []byte{0x1f, 0xff}
	if r.ip.Is6() {
		offset = &expr.Exthdr{DestRegister: reg0, Op: expr.ExthdrOpIpv6, Type: syscall.IPPROTO_FRAGMENT, Offset: 2, Len: 2}
		mask = []byte{0xff, 0xf8}
	}
	r.Rule(chain, nft.Masked(offset, mask, expr.CmpOpNeq, []byte{0, 0}), r.copyTo(to))
}

// copyPathMTU sends a node a copy of each ICMP message that reports a smaller path MTU.
func (r rules) copyPathMTU(chain *nftables.Chain, to wire.MAC) {
	tooBig := []byte{3, 4} // type and code
	if r.ip.Is6() {
		tooBig = []byte{2, 0}
	}
	r.Rule(chain, nft.IsProtocol(r.ICMP), nft.Equals(nft.Load(expr.PayloadBaseTransportHeader, 0, 2), tooBig...), r.copyTo(to))
}

// copyTo sends a node a copy of a packet, unless the packet comes from that node.
func (r rules) copyTo(node wire.MAC) []expr.Any {
	isNotFromNode := []expr.Any{nft.LoadSender(), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: node[:]}}
	return slices.Concat(isNotFromNode, readdress(r.at, node), sendCopy(r.at.Index))
}

func (r rules) flowSet(protocol string, index int, flows []wire.Flow) *nftables.Set {
	set := &nftables.Set{Name: fmt.Sprintf("listed_%s_%d", protocol, index), KeyType: r.clientType()}
	r.AddComputedSet(set, flowElements(flows))
	return set
}

// flowElements has the values that loadClient loads. Each port is padded to a register.
type flowElements []wire.Flow

func (flows flowElements) Elements() []nftables.SetElement {
	all := make([]nftables.SetElement, len(flows))
	for i, f := range flows {
		key := binary.BigEndian.AppendUint32(f.Client.Addr().AsSlice(), uint32(f.Client.Port())<<16)
		all[i].Key = binary.BigEndian.AppendUint32(key, uint32(f.Local.Port())<<16)
	}
	return all
}

// loadClient loads the source address, the source port and the destination port.
func (r rules) loadClient() []expr.Any {
	next := reg0 + r.Addr.Bytes/4
	return []expr.Any{
		r.LoadSource(),
		&expr.Payload{DestRegister: next, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
}

// clientType is the type of the value that loadClient loads.
func (r rules) clientType() nftables.SetDatatype {
	return nftables.MustConcatSetType(r.Addr, nftables.TypeInetService, nftables.TypeInetService)
}

// loadRecipient loads the destination MAC address.
func loadRecipient() expr.Any { return nft.Load(expr.PayloadBaseLLHeader, 0, 6) }

// readdress sets the MAC addresses of a packet.
func readdress(from net.Interface, to wire.MAC) []expr.Any {
	return nft.Write(expr.PayloadBaseLLHeader, 0, slices.Concat(to[:], from.HardwareAddr))
}

func sendCopy(index int) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: reg0, Data: binaryutil.NativeEndian.PutUint32(uint32(index))},
		&expr.Dup{RegDev: reg0, IsRegDevSet: true},
	}
}

func isIn(set *nftables.Set) []expr.Any {
	return []expr.Any{&expr.Lookup{SourceRegister: reg0, SetName: set.Name}}
}

func addTo(set *nftables.Set) []expr.Any {
	return []expr.Any{&expr.Dynset{SrcRegKey: reg0, SetName: set.Name}}
}

func goTo(chain *nftables.Chain) []expr.Any {
	return []expr.Any{&expr.Verdict{Kind: expr.VerdictGoto, Chain: chain.Name}}
}
