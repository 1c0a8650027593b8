package nat

import (
	"github.com/google/nftables"

	"github.com/weirlb/weir/internal/network/nft"
)

// batch builds the contents of one nftables table.
type batch struct {
	*nft.Contents
	marks   *marks
	sources sources

	invalid   *nftables.Chain // created by invalidChain
	midstream *nftables.Chain // created by invalidChain
}

// slotValues describes a map from slots to the values of targets. It is much cheaper to build and to compare than the
// thousands of elements.
type slotValues struct {
	targets []Target
	values  [][]byte // by target; the slots of a nil value have no element
	hash    Hash
}

// Elements implements nft.Elements.
func (v slotValues) Elements() []nftables.SetElement {
	chosen := slotsOf(v.targets, v.hash)
	elements := make([]nftables.SetElement, 0, len(chosen))
	for slot, i := range chosen {
		if v.values[i] != nil {
			elements = append(elements, nftables.SetElement{Key: native32(uint32(slot)), Val: v.values[i]})
		}
	}
	return elements
}
