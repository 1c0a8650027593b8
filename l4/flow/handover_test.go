package flow

import (
	"slices"
	"testing"
)

func TestRefusedFlowIsNotHandedOver(t *testing.T) {
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(2)...), 0, nil)})
	s.client(1, 10)
	s.client(2, 10)
	s.unreachable(1)
	var got []Key
	s.table.Each(func(_ *Flow, snapshot Snapshot) { got = append(got, snapshot.Key) })
	if want := []Key{keyOf(2)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
