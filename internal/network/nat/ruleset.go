package nat

import (
	"fmt"
	"slices"
)

// ruleset is what this process knows about the main nftables table.
type ruleset struct {
	table  string
	kernel *kernel
	report *reporter

	marks      *marks
	loaded     []Service // nil until this process has loaded the table
	loadFailed bool      // the table may be older than the marks and pins

	avoided map[server]bool // the servers that restrictInherited has handled
}

// needsLoad reports whether the table may differ from the wanted services.
func (r *ruleset) needsLoad(want []Service) bool {
	return r.loadFailed || !equalServices(want, r.loaded)
}

// replace replaces the table, and reports whether that succeeded. The loaded services stay until setLoaded, so that they
// can be compared with the new ones.
func (r *ruleset) replace(want []Service, from sources) bool {
	want, err := r.withMovedConnections(want)
	if err != nil {
		r.report.logError(fmt.Errorf("cannot move connections to their new entrypoints: %w", err))
	}
	err = r.kernel.replaceTable(want, r.marks, from)
	r.loadFailed = err != nil
	r.report.setLoadResult(err)
	loaded := byName(r.loaded)
	if err != nil && slices.ContainsFunc(want, func(s Service) bool { return s.mayDenyMore(loaded[s.Name]) }) {
		r.removeOutdated()
	}
	return err == nil
}

// removeOutdated deletes a table that may admit clients who are now denied. New clients then reach the process.
func (r *ruleset) removeOutdated() {
	r.forget()
	r.kernel.releaseTable()
	if !r.kernel.hasTable(r.table) {
		return
	}
	if err := r.kernel.removeTable(); err != nil {
		r.report.logError(fmt.Errorf("cannot remove the rules with an outdated allow list: %w", err))
	}
}

func (r *ruleset) setLoaded(all []Service) { r.loaded = append([]Service{}, all...) }

// forget records that the table is gone, or that another process may have changed it.
func (r *ruleset) forget() { r.loaded = nil }

// assignMarks gives each server a mark.
func (r *ruleset) assignMarks(want []Service) {
	r.adoptMarks()
	r.marks.rename(want)
	for _, s := range want {
		for _, t := range s.Targets {
			r.marks.of(server{encode(s.Name), t.Addr})
		}
		for _, addr := range slices.Concat(s.Adopting, s.Down) {
			r.marks.of(server{encode(s.Name), addr})
		}
	}
}

// adoptMarks reads the marks from a table that another process has left.
func (r *ruleset) adoptMarks() {
	if r.loaded != nil || !r.kernel.hasTable(r.table) {
		return
	}
	if err := r.kernel.readMarks(r.table, r.marks); err != nil {
		r.report.logError(fmt.Errorf("cannot read the present rules: %w", err))
	}
}

// newlyBlocked returns the UDP servers that the firewall has begun to block. Their flows must end, or clients that keep
// sending would never reach the relay.
func (r *ruleset) newlyBlocked(want []Service) (all []server) {
	loaded := byName(r.loaded)
	for _, s := range want {
		servers := slices.Clone(s.Adopting)
		for _, t := range s.Targets {
			servers = append(servers, t.Addr)
		}
		for _, addr := range servers {
			i := familyOf(addr.Addr()).index()
			if s.Network == "udp" && s.provenBlocked[i] && !loaded[s.Name].provenBlocked[i] {
				all = append(all, server{encode(s.Name), addr})
			}
		}
	}
	return all
}
