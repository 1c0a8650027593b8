package nat

import (
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// fillBackup adds rules that forward new connections while the main table is missing, as after "nft flush ruleset". The
// process would otherwise relay these connections, and they would end at the next failover.
func (b *batch) fillBackup(all []Service) {
	services := slices.DeleteFunc(slices.Clone(all), func(s Service) bool { return !s.movesConnections() })
	if len(services) == 0 {
		return
	}
	postrouting := b.natChain("leaving", nftables.ChainHookPostrouting, beforeSNAT)
	b.addServices(keepFailover(services))
	b.restoreMarks(postrouting, services)
	b.masqueradeHairpin(postrouting, services)
}

// overrideBackup ends a service's chain with a translation that changes nothing. The first translation wins, so an
// outdated backup table cannot forward a connection that the main table leaves to the process.
func (b *batch) overrideBackup(chain *nftables.Chain) {
	for _, f := range families {
		b.Rule(chain, f.match(), f.keepDestination())
	}
}

// keepDestination is a translation that changes nothing, and thereby keeps later chains from translating.
func (f family) keepDestination() []expr.Any {
	return []expr.Any{f.loadDest(), &expr.NAT{Type: expr.NATTypeDestNAT, Family: uint32(f.protocol), RegAddrMin: reg0}}
}
