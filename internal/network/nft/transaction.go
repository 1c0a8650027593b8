package nft

import (
	"bytes"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// MaxElements is how many set elements fit into one message.
const MaxElements = 256

// ownerFlag is NFT_TABLE_F_OWNER, available since Linux 5.12. Only the socket that has created such a table can change
// it, and the kernel deletes the table when that socket is closed.
const ownerFlag = 2

// transaction collects changes. Package nftables only encodes them, because it can neither send the flags of a table
// nor use a socket again after an error.
type transaction struct {
	*nftables.Conn
	flags    map[string]uint32 // by table
	encoded  []netlink.Message
	elements int // added by addElements
	err      error

	declarations [][]byte // one for each new set, in order

	stages bool        // new fixed sets go to staged
	staged []filledSet // see commitStaged
}

func newTransaction() *transaction {
	tx := &transaction{flags: make(map[string]uint32)}
	tx.Conn = &nftables.Conn{TestDial: func(messages []netlink.Message) ([]netlink.Message, error) {
		tx.encoded = append(tx.encoded, messages...)
		return nil, nil
	}}
	return tx
}

// messages returns the batch. The kernel responds to it only with errors.
func (tx *transaction) messages() ([]netlink.Message, error) {
	if err := errors.Join(tx.err, tx.Flush()); err != nil {
		return nil, err
	}
	declarations := tx.declarations
	for i := range tx.encoded {
		m := &tx.encoded[i]
		m.Header.Flags &^= netlink.Acknowledge | netlink.Echo
		switch m.Header.Type {
		case messageType(unix.NFT_MSG_NEWTABLE): // the flags are the last attribute
			flags := tx.flags[tableOf(*m)]
			copy(m.Data[len(m.Data)-4:], binaryutil.BigEndian.PutUint32(flags))
			if flags == ownerFlag {
				extend(m, ownedAttributes())
			}
		case messageType(unix.NFT_MSG_NEWRULE):
			shortenDirection(m.Data)
		case messageType(unix.NFT_MSG_NEWSET):
			if declarations[0] != nil {
				extend(m, attribute(unix.NFTA_SET_USERDATA, declarations[0]))
			}
			declarations = declarations[1:]
		}
	}
	return tx.encoded, nil
}

// extend appends attributes to a message.
func extend(m *netlink.Message, attributes []byte) {
	m.Data = append(m.Data, attributes...)
	m.Header.Length = uint32(unix.NLMSG_HDRLEN + len(m.Data))
}

func messageType(kind netlink.HeaderType) netlink.HeaderType {
	return unix.NFNL_SUBSYS_NFTABLES<<8 | kind
}

// tableOf returns the name of the table that a message about a table, a chain or a rule refers to.
func tableOf(m netlink.Message) string {
	const headerSize = 4
	attributes, err := netlink.NewAttributeDecoder(m.Data[min(headerSize, len(m.Data)):])
	for err == nil && attributes.Next() {
		if attributes.Type() == unix.NFTA_TABLE_NAME {
			return attributes.String()
		}
	}
	return ""
}

// attribute encodes a netlink attribute.
func attribute(kind uint16, data []byte) []byte {
	b, _ := netlink.MarshalAttributes([]netlink.Attribute{{Type: kind, Data: data}}) // fails only for long data
	return b
}

// shortenDirection corrects a rule that loads the original destination port. Package nftables 0.3.0 sends the direction
// as four bytes instead of one, for which the kernel logs a warning. Padding keeps the size of the rule.
func shortenDirection(rule []byte) {
	const dataHeaderSize, registerSize = 4, 8 // before and after the key
	key := attribute(unix.NFTA_CT_KEY, binaryutil.BigEndian.PutUint32(uint32(expr.CtKeyPROTODST)))
	for _, after := range bytes.Split(rule, attribute(unix.NFTA_EXPR_NAME, []byte("ct\x00")))[1:] {
		if rest, found := bytes.CutPrefix(after[min(dataHeaderSize, len(after)):], key); found {
			copy(rest[registerSize:], attribute(unix.NFTA_CT_DIRECTION, []byte{0}))
		}
	}
}

// deleteTable deletes a table that may not exist.
func (tx *transaction) deleteTable(t *nftables.Table) {
	tx.AddTable(t)
	tx.DelTable(t)
}

// update changes a table with the contents of before into c. It refills each changed set and chain. Objects are added
// before their users, and deleted after them.
func (tx *transaction) update(c, before *Contents) {
	changed := func(chain string) bool { return !reflect.DeepEqual(c.rules[chain], before.rules[chain]) }
	for _, name := range slices.Sorted(maps.Keys(c.chains)) {
		if before.chains[name] == nil {
			tx.AddChain(c.chains[name])
		}
	}
	for name := range before.rules {
		if changed(name) {
			tx.FlushChain(before.chains[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.sets)) {
		tx.updateSet(c.sets[name], before.sets[name])
	}
	for name, rules := range c.rules {
		if !changed(name) {
			continue
		}
		if chain := c.chains[name]; c.guarded && chain.Hooknum != nil {
			tx.addGuard(chain, copyComment)
		}
		for _, exprs := range rules {
			tx.AddRule(&nftables.Rule{Table: c.Table, Chain: &nftables.Chain{Name: name}, Exprs: exprs})
		}
	}
	for name, set := range before.sets {
		if _, stays := c.sets[name]; !stays {
			tx.DelSet(&set.Set)
		}
	}
	for name, chain := range before.chains {
		if c.chains[name] == nil {
			tx.DelChain(chain)
		}
	}
}

// updateSet creates or refills a set. before is zero if the set does not exist.
func (tx *transaction) updateSet(s, before filledSet) {
	switch {
	case before.Name == "" && s.fixed && tx.stages:
		tx.staged = append(tx.staged, s)
		return
	case before.Name == "":
		tx.declarations = append(tx.declarations, s.declaration)
		s.ID = uint32(len(tx.declarations)) // the library's own counter is not safe for concurrent use
		tx.err = errors.Join(tx.err, tx.AddSet(&s.Set, nil))
	case s.Dynamic && !s.HasTimeout && !s.kept: // nothing else removes the elements that rules have added
		tx.FlushSet(&s.Set)
	case reflect.DeepEqual(s, before):
		return
	case !s.kept:
		tx.FlushSet(&s.Set)
	}
	tx.addElements(&s.Set, s.source.Elements())
}

func (tx *transaction) addElements(set *nftables.Set, elements []nftables.SetElement) {
	tx.elements += len(elements)
	for chunk := range slices.Chunk(elements, MaxElements) {
		tx.err = errors.Join(tx.err, tx.SetAddElements(set, chunk))
	}
}

// clear deletes everything in the table of c, except for the kept and the fixed sets of c. If the table is a saved copy,
// the elements of the kept sets are outdated, so it deletes these sets too.
func (tx *transaction) clear(c *Contents, kernel *nftables.Conn, isCopy bool) {
	if _, err := kernel.ListTableOfFamily(c.Table.Name, c.Table.Family); errors.Is(err, unix.ENOENT) {
		return
	}
	chains, chainsErr := kernel.ListChainsOfTableFamily(c.Table.Family)
	sets, setsErr := kernel.GetSets(c.Table)
	tx.err = errors.Join(tx.err, chainsErr, setsErr)
	tx.FlushTable(c.Table)
	for _, set := range sets {
		want := c.sets[set.Name]
		kept := want.kept && !isCopy
		if !kept && !want.fixed && !set.Anonymous {
			tx.DelSet(set)
		}
		if kept && !sameType(want.KeyType, set.KeyType) {
			tx.err = errors.Join(tx.err, unix.EEXIST) // as newer kernels respond; Linux 5.10 would keep the old type
		}
	}
	for _, chain := range chains {
		if chain.Table.Name == c.Table.Name {
			tx.DelChain(chain)
		}
	}
}

func sameType(a, b nftables.SetDatatype) bool {
	return a.GetNFTMagic() == b.GetNFTMagic() && a.Bytes == b.Bytes
}

// copyKept adds the elements of another table's sets to the sets that c keeps.
func (tx *transaction) copyKept(c *Contents, from *nftables.Table, kernel *nftables.Conn) {
	for _, set := range c.sets {
		if !set.kept {
			continue
		}
		source := set.Set
		source.Table = from
		elements, _ := kernel.GetSetElements(&source) // the other table may lack the set
		if set.Size > 0 {
			room := max(0, int(set.Size)-len(set.source.Elements()))
			elements = elements[:min(len(elements), room)]
		}
		for i := range elements {
			elements[i].Timeout = elements[i].Expires
		}
		tx.addElements(&set.Set, elements)
	}
}
