package nat

import (
	"fmt"
	"slices"
)

// adoptMarks reads the marks from a table that another process has left.
func (f *Forwarder) adoptMarks() {
	if f.loaded != nil || !f.kernel.hasTable(f.table) {
		return
	}
	if err := f.kernel.readMarks(f.table, f.marks); err != nil {
		f.logError(fmt.Errorf("cannot read the present rules: %w", err))
	}
}

// newlyBlocked returns the UDP servers that the firewall has begun to block. Their flows must end, or clients that keep
// sending would never reach the relay.
func (f *Forwarder) newlyBlocked(want []Service) (all []server) {
	for _, s := range want {
		for _, t := range s.Targets {
			i := familyOf(t.Addr.Addr()).index()
			wasBlocked := func(b Service) bool { return b.Name == s.Name && b.blocked[i] }
			if s.Network == "udp" && s.blocked[i] && !slices.ContainsFunc(f.loaded, wasBlocked) {
				all = append(all, server{encode(s.Name), t.Addr})
			}
		}
	}
	return all
}
