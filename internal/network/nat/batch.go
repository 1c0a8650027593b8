package nat

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// maxElements is how many set elements fit into one message.
const maxElements = 256

// setIDMu guards the library's set ID counter, which all connections share without a lock.
var setIDMu sync.Mutex

// batch collects the chains, rules and sets of one nftables table, so that only the difference from the previous batch
// has to be sent to the kernel. Rules refer to chains and sets by name.
type batch struct {
	table   *nftables.Table
	marks   *marks
	sources sources

	chains    map[string]*nftables.Chain
	rules     map[string][][]expr.Any // by chain
	sets      map[string]filledSet
	invalid   *nftables.Chain // created by invalidChain
	midstream *nftables.Chain // created by invalidChain
}

// filledSet is a set with either elements or slots.
type filledSet struct {
	nftables.Set
	elements []nftables.SetElement
	slots    slotValues
}

func newBatch(table *nftables.Table, m *marks) *batch {
	return &batch{
		table: table, marks: m, chains: make(map[string]*nftables.Chain), rules: make(map[string][][]expr.Any),
		sets: make(map[string]filledSet),
	}
}

func (b *batch) empty() bool { return len(b.chains) == 0 }

func (b *batch) chain(name string) *nftables.Chain {
	return b.addChain(&nftables.Chain{Name: name, Table: b.table})
}

func (b *batch) addChain(c *nftables.Chain) *nftables.Chain {
	b.chains[c.Name] = c
	return c
}

func (b *batch) rule(chain *nftables.Chain, parts ...[]expr.Any) {
	b.rules[chain.Name] = append(b.rules[chain.Name], slices.Concat(parts...))
}

// addSet adds a set. It sorts the elements, so that equal sets compare equal.
func (b *batch) addSet(set *nftables.Set, elements []nftables.SetElement) {
	slices.SortStableFunc(elements, func(x, y nftables.SetElement) int { return bytes.Compare(x.Key, y.Key) })
	b.sets[set.Name] = filledSet{Set: *set, elements: elements}
}

// addSlots adds a map with an element for each slot.
func (b *batch) addSlots(set *nftables.Set, slots slotValues) {
	b.sets[set.Name] = filledSet{Set: *set, slots: slots}
}

// canFollow reports whether write can change the contents of before into b. The type of a set cannot change.
func (b *batch) canFollow(before *batch) bool {
	for name, set := range b.sets {
		if old, exists := before.sets[name]; exists && !reflect.DeepEqual(old.Set, set.Set) {
			return false
		}
	}
	return true
}

// write queues the messages that change a table with the contents of before into b. It refills each changed set and
// chain. Objects are added before their users, and deleted after them.
func (b *batch) write(conn *nftables.Conn, before *batch) error {
	changed := func(chain string) bool { return !reflect.DeepEqual(b.rules[chain], before.rules[chain]) }
	for _, name := range slices.Sorted(maps.Keys(b.chains)) {
		if before.chains[name] == nil {
			conn.AddChain(b.chains[name])
		}
	}
	for name := range before.rules {
		if changed(name) {
			conn.FlushChain(before.chains[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.sets)) {
		if err := b.sets[name].write(conn, before.sets[name]); err != nil {
			return fmt.Errorf("map %s: %w", name, err)
		}
	}
	for name, rules := range b.rules {
		if !changed(name) {
			continue
		}
		for _, exprs := range rules {
			conn.AddRule(&nftables.Rule{Table: b.table, Chain: &nftables.Chain{Name: name}, Exprs: exprs})
		}
	}
	for name, set := range before.sets {
		if _, stays := b.sets[name]; !stays {
			conn.DelSet(&set.Set)
		}
	}
	for name, chain := range before.chains {
		if b.chains[name] == nil {
			conn.DelChain(chain)
		}
	}
	return nil
}

// write queues the messages that create or refill the set. before is zero if the set does not exist.
func (s filledSet) write(conn *nftables.Conn, before filledSet) (err error) {
	switch {
	case before.Name == "":
		setIDMu.Lock()
		err = conn.AddSet(&s.Set, nil)
		setIDMu.Unlock()
	case s.Dynamic && !s.HasTimeout: // nothing else removes the elements that rules have added
		conn.FlushSet(&s.Set)
	case reflect.DeepEqual(s, before):
		return nil
	default:
		conn.FlushSet(&s.Set)
	}
	for chunk := range slices.Chunk(append(s.slots.elements(), s.elements...), maxElements) {
		err = errors.Join(err, conn.SetAddElements(&s.Set, chunk))
	}
	return err
}

// slotValues describes a map from slots to the values of targets. It is much cheaper to build and to compare than the
// thousands of elements.
type slotValues struct {
	targets []Target
	values  [][]byte // by target; the slots of a nil value have no element
	hash    Hash
}

func (v slotValues) elements() []nftables.SetElement {
	chosen := slotsOf(v.targets, v.hash)
	elements := make([]nftables.SetElement, 0, len(chosen))
	for slot, i := range chosen {
		if v.values[i] != nil {
			elements = append(elements, nftables.SetElement{Key: native32(uint32(slot)), Val: v.values[i]})
		}
	}
	return elements
}
