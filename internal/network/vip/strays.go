package vip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
)

// After a planned move, the former node goes on serving the connections that it has. Packets of theirs reach the new one, which sends them on
// by these rules, and the former node stays silent when somebody asks who has the address. Both have a table for each such address.

const (
	// maxBegun is how many connections may begin at the new node while it sends packets on. With more, it no longer does.
	maxBegun = 1 << 18
	// maxSenders is how many neighbours the former node notes that send it packets for the address.
	maxSenders = 1 << 10
	// silenceLimit ends the silence of a node whose process was killed.
	silenceLimit = servesFormer + time.Minute
	// register is the first one of 4 bytes.
	register = 8
)

// hardware is the address of a network interface; zero = none.
type hardware [6]byte

func (h hardware) String() string { return net.HardwareAddr(h[:]).String() }

func hardwareOf(a net.HardwareAddr) (h hardware) {
	if len(a) == len(h) { // others are not Ethernet
		copy(h[:], a)
	}
	return h
}

func tableOf(ip netip.Addr) string {
	return "weir_address_" + strings.ReplaceAll(ip.String(), ":", "-")
}

// replaceTable removes the table of an address, and adds another one if fill is not nil.
func replaceTable(family nftables.TableFamily, ip netip.Addr, fill func(*nftables.Conn, *nftables.Table) error) error {
	c, err := nftables.New()
	if err != nil {
		return err
	}
	t := &nftables.Table{Name: tableOf(ip), Family: family}
	c.AddTable(t) // so that there is one to delete
	c.DelTable(t)
	if fill != nil {
		c.AddTable(t)
		if err := fill(c, t); err != nil {
			return err
		}
	}
	return c.Flush()
}

// answerAgain ends stopAnswering.
func answerAgain(ip netip.Addr) error { return replaceTable(nftables.TableFamilyARP, ip, nil) }

// keepStrays ends sendStraysOn.
func keepStrays(ip netip.Addr) error { return replaceTable(nftables.TableFamilyNetdev, ip, nil) }

// stopAnswering keeps this host from answering ARP requests for an address, and from naming it in its own. The kernel does the same for IPv6,
// see interfaces.retire.
func stopAnswering(ip netip.Addr) error {
	return replaceTable(nftables.TableFamilyARP, ip, func(c *nftables.Conn, t *nftables.Table) error {
		silent := &nftables.Set{Table: t, ID: 1, Name: "silent", KeyType: nftables.TypeIPAddr, HasTimeout: true, Timeout: silenceLimit}
		if err := c.AddSet(silent, []nftables.SetElement{{Key: ip.AsSlice()}}); err != nil {
			return err
		}
		const sender, target = 14, 24 // where the addresses are
		on := func(name string, hook nftables.ChainHook, offset uint32, then ...expr.Any) {
			chain := c.AddChain(&nftables.Chain{
				Name: name, Table: t, Type: nftables.ChainTypeFilter, Hooknum: &hook, Priority: nftables.ChainPriorityFilter,
			})
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat([]expr.Any{
				&expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: 4},
				&expr.Lookup{SourceRegister: register, SetName: silent.Name, SetID: silent.ID},
			}, then)})
		}
		on("in", 0, target, &expr.Verdict{Kind: expr.VerdictDrop})
		on("out", 1, sender, write(expr.PayloadBaseNetworkHeader, sender, make([]byte, 4))...)
		return nil
	})
}

// A table for strays notes hardware addresses: where it has sent some, or where packets for the address have come from.
const notedSet = "noted"

func noted(t *nftables.Table) *nftables.Set {
	return &nftables.Set{Table: t, ID: 3, Name: notedSet, Dynamic: true, Size: maxSenders, KeyType: nftables.TypeEtherAddr}
}

// hasNoted reports whether the table of an address has noted a hardware address.
func hasNoted(ip netip.Addr, h hardware) (bool, error) {
	c, err := nftables.New()
	if err != nil {
		return false, err
	}
	all, err := c.GetSetElements(noted(&nftables.Table{Name: tableOf(ip), Family: nftables.TableFamilyNetdev}))
	return slices.ContainsFunc(all, func(e nftables.SetElement) bool { return bytes.HasPrefix(e.Key, h[:]) }), err
}

// noteSenders notes where packets for an address come from, at the former node.
func noteSenders(ip netip.Addr, at net.Interface) error {
	return replaceTable(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		senders := noted(t)
		if err := c.AddSet(senders, nil); err != nil {
			return err
		}
		c.AddRule(&nftables.Rule{Table: t, Chain: arriving(c, t, at), Exprs: append(headerOf(ip).isTCPTo(ip),
			&expr.Payload{DestRegister: register, Base: expr.PayloadBaseLLHeader, Offset: 6, Len: 6},
			&expr.Dynset{SrcRegKey: register, SetName: senders.Name, SetID: senders.ID})})
		return nil
	})
}

// arriving adds a chain that all packets pass that arrive at an interface.
func arriving(c *nftables.Conn, t *nftables.Table, at net.Interface) *nftables.Chain {
	return c.AddChain(&nftables.Chain{
		Name: "arriving", Table: t, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookIngress, Device: at.Name, Priority: nftables.ChainPriorityFilter,
	})
}

// write replaces bytes of a packet.
func write(base expr.PayloadBase, offset uint32, data []byte) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: register, Data: data},
		&expr.Payload{OperationType: expr.PayloadWrite, SourceRegister: register, Base: base, Offset: offset, Len: uint32(len(data))},
	}
}

// client is the other end of a connection to an address of this host.
type client struct {
	netip.AddrPort
	port uint16 // of this host
}

// header says where the addresses are in a packet.
type header struct {
	protocol                uint16
	source, target, addrLen uint32
	addr                    nftables.SetDatatype
}

func headerOf(ip netip.Addr) header {
	if ip.Is4() {
		return header{syscall.ETH_P_IP, 12, 16, 4, nftables.TypeIPAddr}
	}
	return header{syscall.ETH_P_IPV6, 8, 24, 16, nftables.TypeIP6Addr}
}

// sendStraysOn lets the kernel send packets for an address on to its former node, unless they belong to connections that have begun here.
func sendStraysOn(ip netip.Addr, at net.Interface, former hardware, begun []client) error {
	return replaceTable(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		h := headerOf(ip)
		known := &nftables.Set{
			Table: t, ID: 1, Name: "begun_here", Dynamic: true, Size: maxBegun,
			KeyType: nftables.MustConcatSetType(h.addr, nftables.TypeInetService, nftables.TypeInetService),
		}
		full := &nftables.Set{Table: t, ID: 2, Name: "full", Dynamic: true, Size: 1, KeyType: nftables.TypeInetProto}
		sent := noted(t)
		if err := errors.Join(c.AddSet(known, nil), c.AddSet(full, nil), c.AddSet(sent, nil)); err != nil {
			return err
		}
		for some := range slices.Chunk(begun, 256) { // as many as fit into a message
			elements := make([]nftables.SetElement, len(some))
			for i, b := range some {
				elements[i].Key = binary.BigEndian.AppendUint16(b.Addr().AsSlice(), b.Port())
				elements[i].Key = binary.BigEndian.AppendUint16(append(elements[i].Key, 0, 0), b.port)
				elements[i].Key = append(elements[i].Key, 0, 0)
			}
			if err := c.SetAddElements(known, elements); err != nil {
				return err
			}
		}
		chain := arriving(c, t, at)
		rule := func(parts ...[]expr.Any) {
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat(append([][]expr.Any{h.isTCPTo(ip)}, parts...)...)})
		}
		accept, drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}}, []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
		protocol := &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: register}
		rule(begins(), h.client(), []expr.Any{&expr.Dynset{SrcRegKey: register, SetName: known.Name, SetID: known.ID}}, accept)
		// The second rule gets such a packet only if there was no room.
		rule(begins(), []expr.Any{protocol, &expr.Dynset{SrcRegKey: register, SetName: full.Name, SetID: full.ID}}, accept)
		rule([]expr.Any{
			protocol, &expr.Lookup{SourceRegister: register, SetName: full.Name, SetID: full.ID, Invert: true},
			&expr.Payload{DestRegister: register, Base: expr.PayloadBaseLLHeader, Offset: 6, Len: 6},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: register, Data: former[:]}, // what it has sent on itself does not go back
		}, h.client(), []expr.Any{&expr.Lookup{SourceRegister: register, SetName: known.Name, SetID: known.ID, Invert: true}},
			write(expr.PayloadBaseLLHeader, 0, slices.Concat(former[:], at.HardwareAddr)),
			[]expr.Any{
				&expr.Dynset{SrcRegKey: register, SetName: sent.Name, SetID: sent.ID}, // the address of the former node is there
				&expr.Immediate{Register: register, Data: binaryutil.NativeEndian.PutUint32(uint32(at.Index))},
				&expr.Dup{RegDev: register, IsRegDevSet: true},
			}, drop)
		return nil
	})
}

// isTCPTo matches TCP segments to an address.
func (h header) isTCPTo(ip netip.Addr) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: register},
		&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: binary.BigEndian.AppendUint16(nil, h.protocol)},
		&expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: h.target, Len: h.addrLen},
		&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: ip.AsSlice()},
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: register},
		&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: []byte{syscall.IPPROTO_TCP}},
	}
}

// begins matches the first segment of a connection.
func begins() []expr.Any {
	const fin, syn, rst, ack = 1, 2, 4, 16
	return []expr.Any{
		&expr.Payload{DestRegister: register, Base: expr.PayloadBaseTransportHeader, Offset: 13, Len: 1},
		&expr.Bitwise{SourceRegister: register, DestRegister: register, Len: 1, Mask: []byte{fin | syn | rst | ack}, Xor: []byte{0}},
		&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: []byte{syn}},
	}
}

// client loads the address and port of a client, and the port that it connects to.
func (h header) client() []expr.Any {
	next := register + h.addrLen/4
	return []expr.Any{
		&expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: h.source, Len: h.addrLen},
		&expr.Payload{DestRegister: next, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
}
