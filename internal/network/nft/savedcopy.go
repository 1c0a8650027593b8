package nft

import (
	"fmt"
	"math/rand/v2"
	"reflect"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
)

// Operators save the output of "nft list ruleset", and load it at boot. nft rejects a file as a whole, so it must be
// able to parse its own listing of every table. For that:
//
//   - No name may be a keyword of nft.
//   - A rule must match a protocol before it reads that protocol's header, and must read one field at a time.
//   - A statement must load its own operands.
//   - No constant should be the index of an interface that can be missing at boot; see ArrivesOn and LoadInterface.
//
// The loaded copy must have no effect, because no process may ever update or delete it. In a table without an owner, each
// base chain begins with a rule that accepts a packet if an empty map has a value for it, which never happens. nft does
// not list a lookup whose value is unused, so the copy accepts all packets.
//
// Operators also load the file while weir runs, and nft may then neither delete nor change an owned table. nft lists
// names and comments verbatim. The name of an owned table therefore ends with a space, so that its copy is another table,
// and its comment makes that copy dormant. The copy ends with the nft process, which owns it.

const (
	emptyMap    = "always_empty"
	copyComment = "matches only in a saved copy of this table"

	ownedComment = `only a saved copy of this table is dormant"; flags dormant; #`

	tableUserData = 6 // NFTA_TABLE_USERDATA
)

// ownedName returns a new name for an owned table.
func ownedName(prefix string) string { return fmt.Sprintf("%s_%08x ", prefix, rand.Uint32()) }

// ownedAttributes returns what the message that creates an owned table needs besides its name and flags.
func ownedAttributes() []byte {
	return attribute(tableUserData, userdata.AppendString(nil, userdata.TypeComment, ownedComment))
}

// disableCopies makes the saved copies of the contents ineffective.
func (c *Contents) disableCopies() {
	c.guarded = true
	c.AddSet(&nftables.Set{
		Name: emptyMap, IsMap: true, KeyType: nftables.TypeMark, DataType: nftables.TypeMark,
		Size: 1, // selects the kernel's fastest hash table
	}, nil)
}

// addGuard adds a rule that accepts packets only in a saved copy.
func (tx *transaction) addGuard(chain *nftables.Chain, comment string) {
	tx.AddRule(&nftables.Rule{
		Table: chain.Table, Chain: chain, UserData: userdata.AppendString(nil, userdata.TypeComment, comment),
		Exprs: []expr.Any{
			Meta(expr.MetaKeyMARK),
			&expr.Lookup{SourceRegister: Reg0, DestRegister: Reg0, IsDestRegSet: true, SetName: emptyMap},
			&expr.Verdict{Kind: expr.VerdictAccept},
		},
	})
}

// isCopiedGuard reports whether a rule is what nft has loaded from the listing of a guard.
func isCopiedGuard(rule *nftables.Rule) bool {
	return reflect.DeepEqual(rule.Exprs, []expr.Any{&expr.Verdict{Kind: expr.VerdictAccept}})
}
