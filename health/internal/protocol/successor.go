package protocol

import (
	"context"

	"github.com/weirlb/weir/health/internal/election"
)

// successorWatch notices that an address leads new sessions to a promoted PostgreSQL server, while open sessions stay
// on the former primary. A pooler in session mode does that. In transaction mode, the open sessions move too.
type successorWatch struct {
	run      uint64           // in the last response
	lineage  election.Lineage // in the last response
	stayed   bool             // the old conversation has still reached that instance after the latest login
	stranded uint64           // see election.Standing.Stranded
}

// askOld finds out which instance a conversation reaches, just before a new conversation replaces it.
func (w *successorWatch) askOld(ctx context.Context, l login, old *conversation) {
	w.stayed = false
	if _, postgres := l.(postgresLogin); !postgres || w.run == 0 || w.lineage.Timeline == 0 {
		return
	}
	ctx, cancel := withHalfTime(ctx)
	defer cancel()
	var st election.Standing
	d := dialog{try: func(query []byte) (answer, error) { return old.ask(ctx, query) }}
	err := addInstance(&st, d, postgresInstance)
	w.stayed = err == nil && st.Run == w.run
}

// note records a response, and returns the value for its field Stranded.
func (w *successorWatch) note(st election.Standing) uint64 {
	if w.stayed && st.Run != w.run && st.Lineage.Follows(w.lineage) {
		w.stranded = w.run
	}
	w.run, w.lineage, w.stayed = st.Run, st.Lineage, false
	return w.stranded
}
