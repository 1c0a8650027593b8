package mirror

import (
	"slices"

	"github.com/weirlb/weir/internal/network/offload"
)

// table has the versions of this node's movable flows.
type table struct {
	flows    []offload.FlowVersion
	versions []uint64 // by slot; 0 = no flow
	revision uint64   // changes with the versions, and is never 0
}

func newTable() *table { return &table{versions: make([]uint64, offload.DefaultCapacity), revision: 1} }

// set replaces the flows with a copy of the argument. Its cost does not depend on the number of free slots.
func (t *table) set(flows []offload.FlowVersion) {
	if slices.Equal(flows, t.flows) {
		return
	}
	for _, f := range t.flows {
		t.versions[f.Slot] = 0
	}
	for _, f := range flows {
		t.versions[f.Slot] = f.Version
	}
	t.flows = append(t.flows[:0], flows...)
	t.revision++
}
