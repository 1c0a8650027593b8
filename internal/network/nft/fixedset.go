package nft

import (
	"slices"

	"github.com/google/nftables"
)

// While a socket in any network namespace listens for notifications, the kernel holds a page or two for each added or
// flushed element until the transaction ends. A hundred large sets would exhaust the host's memory. Such sets are
// therefore filled in small transactions before any rule uses them, and are deleted instead of flushed.

// fixedSetsAtOnce is how many fixed sets one transaction fills.
const fixedSetsAtOnce = 4

// AddFixedSet is like AddComputedSet for thousands of elements. The name of the set must change with its elements.
func (c *Contents) AddFixedSet(set *nftables.Set, source Elements) {
	c.AddComputedSet(set, source)
	own := c.sets[set.Name]
	own.fixed = true
	c.sets[set.Name] = own
}

func (c *Contents) hasFixedSets() bool {
	for _, set := range c.sets {
		if set.fixed {
			return true
		}
	}
	return false
}

// commitStaged fills the fixed sets that a transaction needs, and then commits the transaction.
func (h *Host) commitStaged(tx *transaction) error {
	err := h.stage(tx.staged, tx.flags)
	if err == nil {
		err = h.commit(tx)
	}
	if err == nil {
		return nil
	}
	for _, s := range tx.staged {
		undo := newTransaction()
		undo.DelSet(&s.Set)
		_ = h.commit(undo) // fails if the set is missing, or if the active rules use it
	}
	return err
}

// stage creates sets and their tables. Both may already exist.
func (h *Host) stage(sets []filledSet, flags map[string]uint32) error {
	if len(sets) == 0 {
		return nil
	}
	unmute := muteMonitors()
	defer unmute()
	for group := range slices.Chunk(sets, fixedSetsAtOnce) {
		tx := newTransaction()
		tx.flags = flags
		for _, s := range group {
			tx.AddTable(s.Table)
			tx.updateSet(s, filledSet{})
		}
		if err := h.send(tx); err != nil {
			return err
		}
	}
	return nil
}
