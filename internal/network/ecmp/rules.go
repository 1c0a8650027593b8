package ecmp

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/nft"
)

// A packet in the ring has a TTL of lastTTL plus its remaining hops, and a node keeps any packet from spentTTL to
// lastTTL. Clients' packets do not arrive with such values, because they start at 64, 128 or 255. No node raises a TTL
// in this range, so a packet cannot loop even if the nodes disagree about the ring.
const (
	spentTTL = 129
	lastTTL  = 150
	firstTTL = lastTTL + MaxNodes
)

// passLease is how long the rules of a dead process pass packets after they have stopped returning probes. The other
// nodes must stop sending packets within this time.
const passLease = 30 * time.Second

// Bits of a conntrack entry's status.
const (
	statusConfirmed = 1 << 3 // the entry existed before this packet
	statusDNAT      = 1 << 5
)

const (
	loopbackIndex = 1
	responseChain = "responses"
)

var (
	accept = []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}}
	drop   = []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
	count  = []expr.Any{&expr.Counter{}}
	known  = hasBit(expr.CtKeySTATUS, statusConfirmed)
)

// rules is everything that the content of a table depends on.
type rules struct {
	Settings
	link      int
	neighbors []neighbor
	next      netip.Addr
	hops      int
	loose     bool // conntrack picks up TCP connections without their handshake
}

// builder fills one table. Its chains and sets are always the same, so that a change keeps the hook and the leases.
type builder struct {
	rules
	nft.Family
	conn   *nftables.Conn
	table  *nftables.Table
	leased bool // the table outlives the process
	sets   uint32
	err    error
}

// fill adds the rules to an empty or flushed table.
func (b *builder) fill(priority nftables.ChainPriority) error {
	arriving := b.conn.AddChain(&nftables.Chain{
		Name: "arriving", Table: b.table, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookPrerouting,
		Priority: &priority,
	})
	probes, others := b.chain("probes"), b.chain("other_addresses")
	running := b.lease(probes, "running", b.Patience)
	passing := b.lease(probes, "passing", b.Patience+passLease)
	b.addProbeRules(probes, running)
	pass := b.passChain(passing)
	b.rule(arriving, arrivesOn(b.link), b.isTo("addresses", b.Addrs), goTo(b.clientChain(pass, running)))
	b.rule(arriving, nft.Equals(b.LoadSource(), probeSource(b.Router).AsSlice()...), isUDPTo(probePort, probePort),
		goTo(probes))
	b.rule(arriving, arrivesOn(b.link), b.inRing(), goTo(others))
	b.rule(others, known, accept)   // a neighbor has taken it from the ring, and translated it for a server on this host
	for _, n := range b.neighbors { // they may have addresses that this node lacks
		b.rule(others, isFrom(n), goTo(pass))
	}
	return b.err
}

// clientChain decides whether a packet to an announced address stays on this node.
func (b *builder) clientChain(pass *nftables.Chain, running []expr.Any) *nftables.Chain {
	tcp, udp := nft.IsProtocol(unix.IPPROTO_TCP), nft.IsProtocol(unix.IPPROTO_UDP)
	invalid := hasBit(expr.CtKeySTATE, expr.CtStateBitINVALID)

	// Nothing tells a UDP client to start again, so a node must not attract flows that it cannot serve.
	flows := b.chain("flows")
	hasSocket := []expr.Any{
		&expr.Socket{Key: expr.SocketKeyTransparent, Register: nft.Reg0},
		&expr.Cmp{Op: expr.CmpOpLte, Register: nft.Reg0, Data: []byte{1}},
	}
	b.rule(flows, b.isTo("unserved", b.Unserved), goTo(pass))
	b.rule(flows, running, hasBit(expr.CtKeySTATUS, statusDNAT), accept)
	b.rule(flows, running, hasSocket, accept)
	b.rule(flows, goTo(pass))

	c := b.chain("clients")
	b.rule(c, udp, b.inRing(), known, goTo(flows))
	b.rule(c, known, accept)
	b.rule(c, hasBit(expr.CtKeySTATE, expr.CtStateBitUNTRACKED), accept)
	b.rule(c, tcp, nft.IsSYN(), accept)
	if b.loose { // the ACK of an unknown connection would be new, so this one is outside the window of a known one
		b.rule(c, tcp, invalid, nft.HasFlags(nft.FIN|nft.SYN|nft.RST, 0), accept)
	}
	b.rule(c, tcp, goTo(pass))
	b.rule(c, nft.IsProtocol(b.ICMP), invalid, goTo(pass))
	for _, p := range b.Stateless {
		var isTo []expr.Any
		if p.Addr.IsValid() && !p.Addr.IsUnspecified() {
			isTo = nft.Equals(b.LoadDest(), p.Addr.AsSlice()...)
		}
		b.rule(c, isTo, isUDPTo(p.First, p.Last), accept)
	}
	b.rule(c, udp, goTo(pass))
	return c
}

// passChain sends a packet to the next node, unless the packet has no hops left.
func (b *builder) passChain(passing []expr.Any) *nftables.Chain {
	c, send := b.chain("unknown"), b.chain("to_next_node")
	b.rule(c, b.hasTTL(expr.CmpOpNeq, spentTTL, lastTTL), passing, goTo(send))
	if !b.next.IsValid() {
		for _, n := range b.neighbors { // a reset could end a connection of a node that has not responded yet
			b.rule(send, b.inRing(), isFrom(n), drop)
		}
		return c
	}
	ttl := byte(lastTTL + b.hops)
	b.rule(send, b.hasTTL(expr.CmpOpNeq, lastTTL, ttl), nft.Write(expr.PayloadBaseNetworkHeader, b.TTL, []byte{ttl}))
	b.rule(send, count, b.sendTo(b.next))
	return c
}

// addProbeRules returns the neighbors' probes unchanged, and counts this node's own by their destination.
func (b *builder) addProbeRules(probes *nftables.Chain, running []expr.Any) {
	responses := b.chain(responseChain)
	for _, n := range b.neighbors {
		b.rule(probes, isFrom(n), b.hasTTL(expr.CmpOpEq, probeTTL, probeTTL), running, b.sendTo(n.addr))
		b.rule(responses, nft.Equals(b.LoadDest(), n.addr.AsSlice()...), isFrom(n), count)
	}
	b.rule(probes, b.hasTTL(expr.CmpOpEq, probeTTL-1, probeTTL-1), goTo(responses))
	b.rule(probes, drop)
	b.rule(responses, drop)
}

// lease returns expressions that match for a time after each probe from this host to itself.
func (b *builder) lease(probes *nftables.Chain, name string, d time.Duration) []expr.Any {
	if !b.leased {
		return nil
	}
	set := b.addSet(&nftables.Set{Name: name, KeyType: nftables.TypeEtherType, Dynamic: true, HasTimeout: true})
	first := nftables.SetElement{Key: binaryutil.BigEndian.PutUint16(b.EtherType), Timeout: d}
	b.err = errors.Join(b.err, b.conn.SetAddElements(set, []nftables.SetElement{first}))
	key := nft.Meta(expr.MetaKeyPROTOCOL) // any constant would do
	b.rule(probes, arrivesOn(loopbackIndex), []expr.Any{key, &expr.Dynset{
		SrcRegKey: nft.Reg0, SetName: name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_UPDATE, Timeout: d,
	}})
	return []expr.Any{key, &expr.Lookup{SourceRegister: nft.Reg0, SetName: name, SetID: set.ID}}
}

// isTo fills a set with addresses, and returns expressions that match packets to them.
func (b *builder) isTo(name string, addrs []netip.Addr) []expr.Any {
	set := b.addSet(&nftables.Set{Name: name, KeyType: b.Addr})
	b.conn.FlushSet(set)
	for chunk := range slices.Chunk(addrs, 256) { // as many as fit into one message
		elements := make([]nftables.SetElement, len(chunk))
		for i, addr := range chunk {
			elements[i].Key = addr.AsSlice()
		}
		b.err = errors.Join(b.err, b.conn.SetAddElements(set, elements))
	}
	return []expr.Any{b.LoadDest(), &expr.Lookup{SourceRegister: nft.Reg0, SetName: name, SetID: set.ID}}
}

func (b *builder) addSet(set *nftables.Set) *nftables.Set {
	b.sets++ // the library's own counter is not safe for concurrent use
	set.Table, set.ID = b.table, b.sets
	b.err = errors.Join(b.err, b.conn.AddSet(set, nil))
	return set
}

func (b *builder) chain(name string) *nftables.Chain {
	return b.conn.AddChain(&nftables.Chain{Name: name, Table: b.table})
}

func (b *builder) rule(c *nftables.Chain, parts ...[]expr.Any) {
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: slices.Concat(parts...)})
}

// sendTo sends a packet to a neighbor. The kernel decrements the TTL and updates the checksum.
func (b *builder) sendTo(addr netip.Addr) []expr.Any {
	const device = nft.Reg0 + 4
	return append([]expr.Any{
		&expr.Immediate{Register: nft.Reg0, Data: addr.AsSlice()},
		&expr.Immediate{Register: device, Data: binaryutil.NativeEndian.PutUint32(uint32(b.link))},
		&expr.Dup{RegAddr: nft.Reg0, RegDev: device, IsRegDevSet: true},
	}, drop...)
}

func (b *builder) inRing() []expr.Any { return b.hasTTL(expr.CmpOpEq, lastTTL+1, firstTTL) }

func (b *builder) hasTTL(op expr.CmpOp, from, to byte) []expr.Any {
	return []expr.Any{
		nft.Load(expr.PayloadBaseNetworkHeader, b.TTL, 1),
		&expr.Range{Op: op, Register: nft.Reg0, FromData: []byte{from}, ToData: []byte{to}},
	}
}

func isUDPTo(first, last uint16) []expr.Any {
	from, to := binaryutil.BigEndian.PutUint16(first), binaryutil.BigEndian.PutUint16(last)
	return append(nft.IsProtocol(unix.IPPROTO_UDP), nft.Load(expr.PayloadBaseTransportHeader, 2, 2),
		&expr.Range{Op: expr.CmpOpEq, Register: nft.Reg0, FromData: from, ToData: to})
}

func isFrom(n neighbor) []expr.Any {
	isEthernet := nft.Equals(nft.Meta(expr.MetaKeyIIFTYPE), binaryutil.NativeEndian.PutUint16(unix.ARPHRD_ETHER)...)
	return append(isEthernet, nft.Equals(nft.LoadSender(), n.mac...)...)
}

func arrivesOn(index int) []expr.Any {
	return nft.Equals(nft.Meta(expr.MetaKeyIIF), binaryutil.NativeEndian.PutUint32(uint32(index))...)
}

func hasBit(key expr.CtKey, bit uint32) []expr.Any {
	load := &expr.Ct{Key: key, Register: nft.Reg0}
	return nft.Masked(load, binaryutil.NativeEndian.PutUint32(bit), expr.CmpOpNeq, make([]byte, 4))
}

func goTo(c *nftables.Chain) []expr.Any {
	return []expr.Any{&expr.Verdict{Kind: expr.VerdictGoto, Chain: c.Name}}
}
