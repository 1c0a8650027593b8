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

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/network/sweep"
)

// After a planned move, the previous owner drains its open connections. Their packets reach the new owner, which
// forwards them with these rules, while the previous owner mutes ARP. Both nodes have a table for each such address.

const (
	// maxNewConns is how many new connections the new owner tracks while forwarding. Beyond that, it stops forwarding.
	maxNewConns = 1 << 18
	// maxSenders is how many source MAC addresses the previous owner records.
	maxSenders = 1 << 10
	// muteTimeout unmutes ARP on a node whose process was killed.
	muteTimeout = drainTimeout + time.Minute

	reg0 = nft.Reg0
)

// macAddr is an Ethernet address. Zero means none.
type macAddr [6]byte

func (h macAddr) String() string { return net.HardwareAddr(h[:]).String() }

func macOf(a net.HardwareAddr) (h macAddr) {
	if len(a) == len(h) { // otherwise the link is not Ethernet
		copy(h[:], a)
	}
	return h
}

func tableOf(ip netip.Addr) string {
	return "weir_address_" + strings.ReplaceAll(ip.String(), ":", "-")
}

// ruleset changes the tables. It is safe for concurrent use.
type ruleset struct{ conn nft.Conn }

func (r *ruleset) use(f func(*nftables.Conn) error) error { return r.conn.Use(f) }
func (r *ruleset) close()                                 { r.conn.Close() }

// replace deletes the table of an address, and creates a new one unless fill is nil.
func (r *ruleset) replace(family nftables.TableFamily, ip netip.Addr,
	fill func(*nftables.Conn, *nftables.Table) error) error {
	return r.use(func(c *nftables.Conn) error {
		t := &nftables.Table{Name: tableOf(ip), Family: family}
		c.AddTable(t) // so that the delete cannot fail
		c.DelTable(t)
		if fill != nil {
			c.AddTable(t)
			if err := fill(c, t); err != nil {
				return err
			}
		}
		return c.Flush()
	})
}

func (r *ruleset) unmuteARP(ip netip.Addr) error {
	if ip.Is6() {
		return nil
	}
	return r.replace(nftables.TableFamilyARP, ip, nil)
}

// removeForwarding undoes forwardToPrevious and recordSenders.
func (r *ruleset) removeForwarding(ip netip.Addr) error {
	return r.replace(nftables.TableFamilyNetdev, ip, nil)
}

// muteARP stops this host from answering ARP requests for an address, and from using it as the sender of its own. IPv6
// needs no rules; see interfaces.drain.
func (r *ruleset) muteARP(ip netip.Addr) error {
	if ip.Is6() {
		return nil
	}
	return r.replace(nftables.TableFamilyARP, ip, func(c *nftables.Conn, t *nftables.Table) error {
		silent := &nftables.Set{
			Table: t, ID: 1, Name: "silent", KeyType: nftables.TypeIPAddr, HasTimeout: true, Timeout: muteTimeout,
		}
		if err := c.AddSet(silent, []nftables.SetElement{{Key: ip.AsSlice()}}); err != nil {
			return err
		}
		const sender, target = 14, 24 // offsets of the IP addresses
		on := func(name string, hook nftables.ChainHook, offset uint32, then ...expr.Any) {
			chain := c.AddChain(&nftables.Chain{
				Name: name, Table: t, Type: nftables.ChainTypeFilter, Hooknum: &hook,
				Priority: nftables.ChainPriorityFilter,
			})
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat([]expr.Any{
				&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: 4},
				&expr.Lookup{SourceRegister: reg0, SetName: silent.Name, SetID: silent.ID},
			}, then)})
		}
		on("in", 0, target, &expr.Verdict{Kind: expr.VerdictDrop})
		on("out", 1, sender, nft.Write(expr.PayloadBaseNetworkHeader, sender, make([]byte, 4))...)
		return nil
	})
}

// macSetName names the set of MAC addresses that packets were forwarded to, or on the previous owner received from.
const macSetName = "noted"

func macSet(t *nftables.Table) *nftables.Set {
	return &nftables.Set{
		Table: t, ID: 3, Name: macSetName, Dynamic: true, Size: maxSenders, KeyType: nftables.TypeEtherAddr,
	}
}

func macSetOf(ip netip.Addr) *nftables.Set {
	return macSet(&nftables.Table{Name: tableOf(ip), Family: nftables.TableFamilyNetdev})
}

func (r *ruleset) hasRecorded(ip netip.Addr, h macAddr) (found bool, err error) {
	err = r.use(func(c *nftables.Conn) error {
		all, err := c.GetSetElements(macSetOf(ip))
		found = slices.ContainsFunc(all, func(e nftables.SetElement) bool { return bytes.HasPrefix(e.Key, h[:]) })
		return err
	})
	return found, err
}

func (r *ruleset) clearRecorded(ip netip.Addr) error {
	return r.use(func(c *nftables.Conn) error {
		c.FlushSet(macSetOf(ip))
		return c.Flush()
	})
}

// recordSenders makes the previous owner record the source MAC addresses of packets for an address.
func (r *ruleset) recordSenders(ip netip.Addr, at net.Interface) error {
	return r.replace(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		senders := macSet(t)
		if err := c.AddSet(senders, nil); err != nil {
			return err
		}
		chain := ingressChain(c, t, at, ip)
		for _, protocol := range []byte{syscall.IPPROTO_TCP, syscall.IPPROTO_UDP} {
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: slices.Concat(
				headerOf(ip).isTo(ip), nft.IsProtocol(protocol), []expr.Any{
					nft.LoadSender(),
					&expr.Dynset{SrcRegKey: reg0, SetName: senders.Name, SetID: senders.ID},
				})})
		}
		c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: append(headerOf(ip).isTCPTo(ip),
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
			&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: []byte{0, 0}}, // a copy from forwardToPrevious
			&expr.Verdict{Kind: expr.VerdictDrop})})
		return nil
	})
}

const ingressChainName = "arriving"

// ingressChain adds the chain of an address. Every packet passes the chains of all addresses that have just moved, so
// the first rule ends the chain for other destinations.
func ingressChain(c *nftables.Conn, t *nftables.Table, at net.Interface, ip netip.Addr) *nftables.Chain {
	chain := c.AddChain(&nftables.Chain{
		Name: ingressChainName, Table: t, Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookIngress,
		Device: at.Name, Priority: nftables.ChainPriorityFilter,
	})
	c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: []expr.Any{
		headerOf(ip).LoadDest(), &expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: ip.AsSlice()},
		&expr.Verdict{Kind: expr.VerdictAccept},
	}})
	return chain
}

// header builds the expressions that depend on the IP version.
type header struct{ nft.Family }

func headerOf(ip netip.Addr) header { return header{nft.FamilyOf(ip)} }

// forwardToPrevious forwards TCP packets for an address to its previous owner, unless their connection started here.
func (r *ruleset) forwardToPrevious(ip netip.Addr, at net.Interface, previous macAddr, open []sweep.Socket) error {
	return r.replace(nftables.TableFamilyNetdev, ip, func(c *nftables.Conn, t *nftables.Table) error {
		h := headerOf(ip)
		known := &nftables.Set{
			Table: t, ID: 1, Name: "begun_here", Dynamic: true, Size: maxNewConns,
			KeyType: h.clientType(),
		}
		full := &nftables.Set{Table: t, ID: 2, Name: "full", Dynamic: true, Size: 1, KeyType: nftables.TypeInetProto}
		sent := macSet(t)
		if err := errors.Join(c.AddSet(known, nil), c.AddSet(full, nil), c.AddSet(sent, nil)); err != nil {
			return err
		}
		for chunk := range slices.Chunk(open, 256) { // as many as fit into one message
			elements := make([]nftables.SetElement, len(chunk))
			for i, b := range chunk {
				elements[i].Key = clientKey(b.Peer, b.Local)
			}
			if err := c.SetAddElements(known, elements); err != nil {
				return err
			}
		}
		chain := ingressChain(c, t, at, ip)
		rule := func(parts ...[]expr.Any) {
			c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: append(h.isTCPTo(ip), slices.Concat(parts...)...)})
		}
		accept := []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}}
		drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
		send := sendCopy(at)
		protocol := &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: reg0}
		rule(nft.IsSYN(), h.loadClient(), []expr.Any{&expr.Dynset{SrcRegKey: reg0, SetName: known.Name, SetID: known.ID}},
			accept)
		// A SYN reaches this rule only if the set is full.
		rule(nft.IsSYN(), []expr.Any{protocol, &expr.Dynset{SrcRegKey: reg0, SetName: full.Name, SetID: full.ID}}, accept)
		rule([]expr.Any{
			protocol, &expr.Lookup{SourceRegister: reg0, SetName: full.Name, SetID: full.ID, Invert: true},
		}, isNotFrom(previous), h.loadClient(),
			[]expr.Any{&expr.Lookup{SourceRegister: reg0, SetName: known.Name, SetID: known.ID, Invert: true}},
			readdress(at, previous),
			[]expr.Any{
				&expr.Dynset{SrcRegKey: reg0, SetName: sent.Name, SetID: sent.ID}, // reg0 still holds previous
			}, send,
			// The rule of recordSenders does not see offloaded connections, so it gets a few copies from port 0.
			[]expr.Any{&expr.Limit{Type: expr.LimitTypePkts, Rate: 10, Unit: expr.LimitTimeSecond}},
			nft.Write(expr.PayloadBaseTransportHeader, 0, []byte{0, 0}), send)
		rule([]expr.Any{
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseLLHeader, Len: 6},
			&expr.Cmp{Op: expr.CmpOpEq, Register: reg0, Data: previous[:]}, // the packet was forwarded
		}, drop)
		return nil
	})
}

// isNotFrom keeps a packet from bouncing back to the node that has forwarded it.
func isNotFrom(node macAddr) []expr.Any {
	return []expr.Any{
		nft.LoadSender(),
		&expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: node[:]},
	}
}

// readdress sets the MAC addresses of a packet, and leaves the destination in reg0.
func readdress(from net.Interface, to macAddr) []expr.Any {
	return nft.Write(expr.PayloadBaseLLHeader, 0, slices.Concat(to[:], from.HardwareAddr))
}

func sendCopy(at net.Interface) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: reg0, Data: binaryutil.NativeEndian.PutUint32(uint32(at.Index))},
		&expr.Dup{RegDev: reg0, IsRegDevSet: true},
	}
}

func (h header) isTCPTo(ip netip.Addr) []expr.Any {
	return append(h.isTo(ip), nft.IsProtocol(syscall.IPPROTO_TCP)...)
}

func (h header) isTo(ip netip.Addr) []expr.Any {
	isFamily := nft.Equals(nft.Meta(expr.MetaKeyPROTOCOL), binary.BigEndian.AppendUint16(nil, h.EtherType)...)
	return append(isFamily, nft.Equals(h.LoadDest(), ip.AsSlice()...)...)
}

// loadClient loads the source address, the source port and the destination port.
func (h header) loadClient() []expr.Any {
	next := reg0 + h.Addr.Bytes/4
	return []expr.Any{
		h.LoadSource(),
		&expr.Payload{DestRegister: next, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
}

// clientType is the type of the value that loadClient loads.
func (h header) clientType() nftables.SetDatatype {
	return nftables.MustConcatSetType(h.Addr, nftables.TypeInetService, nftables.TypeInetService)
}

// clientKey returns the value that loadClient loads. Each port is padded to a register.
func clientKey(client, local netip.AddrPort) []byte {
	key := binary.BigEndian.AppendUint32(client.Addr().AsSlice(), uint32(client.Port())<<16)
	return binary.BigEndian.AppendUint32(key, uint32(local.Port())<<16)
}
