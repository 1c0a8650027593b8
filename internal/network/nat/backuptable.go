package nat

import (
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// backupTable is a process-owned table that forwards new connections while the main table is missing, as after "nft
// flush ruleset". The process would otherwise relay these connections, and they would end at the next failover.
type backupTable struct {
	prefix   string
	table    *processTable // nil if not open
	loaded   []Service
	contents *batch
}

func needsBackup(s Service) bool { return s.canFailOver() && s.Network == "tcp" }

// load updates the rules if the services have changed. After an error, there is no backup until the next change.
func (t *backupTable) load(all []Service, m *marks) error {
	services := slices.DeleteFunc(slices.Clone(all), func(s Service) bool { return !needsBackup(s) })
	if slices.EqualFunc(services, t.loaded, Service.equal) {
		return nil
	}
	t.loaded = services
	if t.table != nil && len(services) > 0 && t.update(m) == nil {
		return nil
	}
	defer t.table.close()
	t.table = nil
	if len(services) == 0 {
		return nil
	}
	next, err := openProcessTable(t.prefix, ownerFlag)
	if err != nil || !next.owned { // a flush also deletes a table without an owner
		next.close()
		return err
	}
	t.table, t.contents = next, &batch{}
	if err := t.update(m); err != nil {
		next.close()
		t.table = nil
		return err
	}
	return nil
}

// update sends the changes of the services to the open table.
func (t *backupTable) update(m *marks) error {
	b := newBatch(t.table.table, m)
	postrouting := b.natChain("leaving", nftables.ChainHookPostrouting, beforeSNAT+1)
	b.addServices(keepFailover(t.loaded), beforeDNAT+1)
	b.restoreMarks(postrouting, t.loaded)
	b.masqueradeHairpin(postrouting, t.loaded)
	before := t.contents
	t.contents = b
	return t.table.update(b, before)
}

func (t *backupTable) close() {
	t.table.close()
	t.table, t.loaded = nil, nil
}

// overrideBackup ends a service's chain with a translation that changes nothing. The first translation wins, so an
// outdated backup table cannot forward a connection that the main table leaves to the process.
func (b *batch) overrideBackup(chain *nftables.Chain) {
	for _, f := range families {
		b.rule(chain, f.match(), f.keepDestination())
	}
}

// keepDestination is a translation that changes nothing, and thereby keeps later chains from translating.
func (f family) keepDestination() []expr.Any {
	return []expr.Any{f.loadDest(), &expr.NAT{Type: expr.NATTypeDestNAT, Family: uint32(f.protocol), RegAddrMin: reg0}}
}
