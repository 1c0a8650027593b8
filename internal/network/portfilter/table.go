package portfilter

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// The table has two chains. Before destination NAT, only the declared ports pass, which excludes node ports. After it,
// only the local ports pass, so that a port without a NAT rule does not lead to a server of the host.

// chunkSize is how many elements fit into one netlink attribute.
const chunkSize = 1024

// table is the nftables table of a Filter.
type table struct {
	name string
	conn nft.Conn
}

func (t *table) isMissing() (missing bool) {
	_ = t.conn.Use(func(c *nftables.Conn) error { // replace reports persistent errors
		all, err := c.ListTablesOfFamily(nftables.TableFamilyINet)
		missing = err == nil && !slices.ContainsFunc(all, func(other *nftables.Table) bool { return other.Name == t.name })
		return err
	})
	return missing
}

func (t *table) delete() error {
	return t.conn.Use(func(c *nftables.Conn) error { return t.begin(c).Flush() })
}

func (t *table) replace(all []Address) error {
	return t.conn.Use(func(c *nftables.Conn) error { return t.begin(c).create(all) })
}

// begin starts a transaction that deletes the table.
func (t *table) begin(c *nftables.Conn) *transaction {
	old := c.AddTable(&nftables.Table{Name: t.name, Family: nftables.TableFamilyINet}) // so that the delete cannot fail
	c.DelTable(old)
	return &transaction{Conn: c, table: old}
}

type transaction struct {
	*nftables.Conn
	table *nftables.Table
	sets  uint32
	err   error
}

// create adds the table, and commits the transaction.
func (t *transaction) create(all []Address) error {
	t.AddTable(t.table)
	declared, local := t.chain("declared", nftables.ChainHookPrerouting), t.chain("local", nftables.ChainHookInput)
	// The host's own connections to a local address also come from that address.
	if slices.ContainsFunc(all, func(a Address) bool { return len(a.Translated) > 0 }) { // otherwise conntrack stays off
		const reply = 1
		isReply := nft.Equals(&expr.Ct{Key: expr.CtKeyDIRECTION, Register: nft.Reg0}, reply)
		t.rule(declared, expr.VerdictAccept, isReply)
		t.rule(local, expr.VerdictAccept, isReply)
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
		filtered := t.set("filtered_"+f.Addr.Name, f.Addr, addrs)
		t.dropOthers(declared, f, filtered, declaredPorts)
		t.dropOthers(local, f, filtered, localPorts)
	}
	if t.err != nil {
		return t.err
	}
	return t.Flush()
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
func (t *transaction) chain(name string, hook *nftables.ChainHook) *nftables.Chain {
	c := t.AddChain(&nftables.Chain{
		Name: name, Table: t.table, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityMangle,
	})
	loopback := binary.NativeEndian.AppendUint32(nil, loopbackIndex)
	t.rule(c, expr.VerdictAccept, nft.Equals(nft.Meta(expr.MetaKeyIIF), loopback...))
	return c
}

func (t *transaction) set(name string, key nftables.SetDatatype, elements []nftables.SetElement) *nftables.Set {
	t.sets++
	s := &nftables.Set{Table: t.table, ID: t.sets, Name: name, KeyType: key}
	t.err = errors.Join(t.err, t.AddSet(s, nil))
	for chunk := range slices.Chunk(elements, chunkSize) {
		t.err = errors.Join(t.err, t.SetAddElements(s, chunk))
	}
	return s
}

// dropOthers drops the packets to filtered addresses, except for ICMP and some ports. The rule does not match later
// fragments, which have no port.
func (t *transaction) dropOthers(c *nftables.Chain, f nft.Family, filtered *nftables.Set, ports []nftables.SetElement) {
	key := nftables.MustConcatSetType(f.Addr, nftables.TypeInetProto, nftables.TypeInetService)
	open := t.set(c.Name+"_"+f.Addr.Name, key, ports)
	next := nft.Reg0 + f.Addr.Bytes/4
	t.rule(c, expr.VerdictDrop, append(nft.Equals(nft.Meta(expr.MetaKeyNFPROTO), byte(f.Table)),
		f.LoadDest(),
		&expr.Lookup{SourceRegister: nft.Reg0, SetName: filtered.Name, SetID: filtered.ID},
		nft.Meta(expr.MetaKeyL4PROTO),
		&expr.Cmp{Op: expr.CmpOpNeq, Register: nft.Reg0, Data: []byte{f.ICMP}},
		f.LoadDest(),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: next},
		&expr.Payload{DestRegister: next + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
		&expr.Lookup{SourceRegister: nft.Reg0, SetName: open.Name, SetID: open.ID, Invert: true},
		&expr.Counter{}))
}

func (t *transaction) rule(c *nftables.Chain, verdict expr.VerdictKind, match []expr.Any) {
	t.AddRule(&nftables.Rule{Table: t.table, Chain: c, Exprs: append(slices.Clip(match), &expr.Verdict{Kind: verdict})})
}
