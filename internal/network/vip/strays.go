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
	// maxNewConns is how many connections may begin at the new node while it sends packets on. With more, it no longer does.
	maxNewConns = 1 << 18
	// maxSenders is how many neighbours the former node notes that send it packets for the address.
	maxSenders = 1 << 10
	// muteTimeout ends the silence of a node whose process was killed.
	muteTimeout = drainTimeout + time.Minute
	// reg0 is the first one of 4 bytes.
	reg0 = 8
)

// macAddr is the address of a network interface; zero = none.
type macAddr [6]byte

func (h macAddr) String() string { return net.HardwareAddr(h[:]).String() }

func macOf(a net.HardwareAddr) (h macAddr) {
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

// unmuteARP ends muteARP.
func unmuteARP(ip netip.Addr) error { return replaceTable(nftables.TableFamilyARP, ip, nil) }

// removeForwarding ends forwardToPrevious.
func removeForwarding(ip netip.Addr) error { return replaceTable(nftables.TableFamilyNetdev, ip, nil) }

// muteARP keeps this host from answering ARP requests for an address, and from naming it in its own. The kernel does the same for IPv6,
// see interfaces.retire.
func muteARP(ip netip.Addr) error {
	return replaceTable(nftables.TableFamilyARP, ip, func(c *nftables.Conn, t *nftables.Table) error {
		silent := &nftables.Set{Table: t, ID: 1, Name: "silent", KeyType: nftables.TypeIPAddr, HasTimeout: true, Timeout: muteTimeout}
		if err := c.AddSet(silent, []nftables.SetElement{{Key: ip.AsSlice()}}); err != nil {
			return err
		}
		const sender, target = 14, 24 // where the addresses are
		on := func(name string, hook nftables.ChainHook, offset uint32, then ...expr.Any) {
			chain := c.AddChain(&nftables.Chain{
				Name: name, Table: t, Type: nftables.ChainTypeFilter, Hooknum: &hook, Priority: nftables.ChainPriorityFilter,
			})
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat([]expr.Any{
				&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: 4},
				&expr.Lookup{SourceRegister: reg0, SetName: silent.Name, SetID: silent.ID},
			}, then)})
		}
		on("in", 0, target, &expr.Verdict{Kind: expr.VerdictDrop})
		on("out", 1, sender, write(expr.PayloadBaseNetworkHeader, sender, make([]byte, 4))...)
		return nil
	})
}

// A table for strays notes hardware addresses: where it has sent some, or where packets for the address have come from.
const macSetName = "noted"

func macSet(t *nftables.Table) *nftables.Set {
	return &nftables.Set{Table: t, ID: 3, Name: macSetName, Dynamic: true, Size: maxSenders, KeyType: nftables.TypeEtherAddr}
}

// hasRecorded reports whether the table of an address has noted a hardware address.
func hasRecorded(ip netip.Addr, h macAddr) (bool, error) {
	c, err := nftables.New()
	if err != nil {
		return false, err
	}
	all, err := c.GetSetElements(macSet(&nftables.Table{Name: tableOf(ip), Family: nftables.TableFamilyNetdev}))
	return slices.ContainsFunc(all, func(e nftables.SetElement) bool { return bytes.HasPrefix(e.Key, h[:]) }), err
}

// recordSenders notes where packets for an address come from, at the former node.
func recordSenders(ip netip.Addr, at net.Interface) error {
	return replaceTable(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		senders := macSet(t)
		if err := c.AddSet(senders, nil); err != nil {
			return err
		}
		c.AddRule(&nftables.Rule{Table: t, Chain: ingressChain(c, t, at), Exprs: append(headerOf(ip).isTCPTo(ip),
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseLLHeader, Offset: 6, Len: 6},
			&expr.Dynset{SrcRegKey: reg0, SetName: senders.Name, SetID: senders.ID})})
		return nil
	})
}

// ingressChain adds a chain that all packets pass that arrive at an interface.
func ingressChain(c *nftables.Conn, t *nftables.Table, at net.Interface) *nftables.Chain {
	return c.AddChain(&nftables.Chain{
		Name: "arriving", Table: t, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookIngress, Device: at.Name, Priority: nftables.ChainPriorityFilter,
	})
}

// write replaces bytes of a packet.
func write(base expr.PayloadBase, offset uint32, data []byte) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: reg0, Data: data},
		&expr.Payload{OperationType: expr.PayloadWrite, SourceRegister: reg0, Base: base, Offset: offset, Len: uint32(len(data))},
	}
}

// client is the other end of a connection to an address of this host.
type client struct {
	netip.AddrPort
	port uint16 // of this host
}

// header says where the addresses are in a packet.
type header struct {
	protocol              uint16
	source, dest, addrLen uint32
	addr                  nftables.SetDatatype
}

func headerOf(ip netip.Addr) header {
	if ip.Is4() {
		return header{syscall.ETH_P_IP, 12, 16, 4, nftables.TypeIPAddr}
	}
	return header{syscall.ETH_P_IPV6, 8, 24, 16, nftables.TypeIP6Addr}
}

// forwardToPrevious lets the kernel send packets for an address on to its former node, unless they belong to connections that have begun here.
func forwardToPrevious(ip netip.Addr, at net.Interface, previous macAddr, open []client) error {
	return replaceTable(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		h := headerOf(ip)
		known := &nftables.Set{
			Table: t, ID: 1, Name: "begun_here", Dynamic: true, Size: maxNewConns,
			KeyType: nftables.MustConcatSetType(h.addr, nftables.TypeInetService, nftables.TypeInetService),
		}
		full := &nftables.Set{Table: t, ID: 2, Name: "full", Dynamic: true, Size: 1, KeyType: nftables.TypeInetProto}
		sent := macSet(t)
		if err := errors.Join(c.AddSet(known, nil), c.AddSet(full, nil), c.AddSet(sent, nil)); err != nil {
			return err
		}
		for chunk := range slices.Chunk(open, 256) { // as many as fit into a message
			elements := make([]nftables.SetElement, len(chunk))
			for i, b := range chunk {
				elements[i].Key = binary.BigEndian.AppendUint16(b.Addr().AsSlice(), b.Port())
				elements[i].Key = binary.BigEndian.AppendUint16(append(elements[i].Key, 0, 0), b.port)
				elements[i].Key = append(elements[i].Key, 0, 0)
			}
			if err := c.SetAddElements(known, elements); err != nil {
				return err
			}
		}
		chain := ingressChain(c, t, at)
		rule := func(parts ...[]expr.Any) {
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat(append([][]expr.Any{h.isTCPTo(ip)}, parts...)...)})
		}
		accept, drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}}, []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
		protocol := &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: reg0}
		rule(isSYN(), h.loadClient(), []expr.Any{&expr.Dynset{SrcRegKey: reg0, SetName: known.Name, SetID: known.ID}}, accept)
		// The second rule gets such a packet only if there was no room.
		rule(isSYN(), []expr.Any{protocol, &expr.Dynset{SrcRegKey: reg0, SetName: full.Name, SetID: full.ID}}, accept)
		rule([]expr.Any{
			protocol, &expr.Lookup{SourceRegister: reg0, SetName: full.Name, SetID: full.ID, Invert: true},
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseLLHeader, Offset: 6, Len: 6},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: previous[:]}, // what it has sent on itself does not go back
		}, h.loadClient(), []expr.Any{&expr.Lookup{SourceRegister: reg0, SetName: known.Name, SetID: known.ID, Invert: true}},
			write(expr.PayloadBaseLLHeader, 0, slices.Concat(previous[:], at.HardwareAddr)),
			[]expr.Any{
				&expr.Dynset{SrcRegKey: reg0, SetName: sent.Name, SetID: sent.ID}, // the address of the former node is there
				&expr.Immediate{Register: reg0, Data: binaryutil.NativeEndian.PutUint32(uint32(at.Index))},
				&expr.Dup{RegDev: reg0, IsRegDevSet: true},
			}, drop)
		return nil
	})
}

// isTCPTo matches TCP segments to an address.
func (h header) isTCPTo(ip netip.Addr) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: reg0},
		&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: binary.BigEndian.AppendUint16(nil, h.protocol)},
		&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: h.dest, Len: h.addrLen},
		&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: ip.AsSlice()},
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: reg0},
		&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: []byte{syscall.IPPROTO_TCP}},
	}
}

// isSYN matches the first segment of a connection.
func isSYN() []expr.Any {
	const fin, syn, rst, ack = 1, 2, 4, 16
	return []expr.Any{
		&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseTransportHeader, Offset: 13, Len: 1},
		&expr.Bitwise{SourceRegister: reg0, DestRegister: reg0, Len: 1, Mask: []byte{fin | syn | rst | ack}, Xor: []byte{0}},
		&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: []byte{syn}},
	}
}

// loadClient loads the address and port of a client, and the port that it connects to.
func (h header) loadClient() []expr.Any {
	next := reg0 + h.addrLen/4
	return []expr.Any{
		&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: h.source, Len: h.addrLen},
		&expr.Payload{DestRegister: next, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
}
