package nat

import (
	"github.com/google/nftables"

	"github.com/weirlb/weir/internal/network/nft"
)

// loader loads the main table, its backup and the tables of both families in one transaction.
type loader struct {
	host  nft.Host
	table *nft.Table
}

// newLoader returns a loader that calls onLoss when another program has removed or replaced the rules.
func newLoader(name string, onLoss func()) *loader {
	l := new(loader)
	l.table = l.host.Table(nft.Options{
		Name: name, Backup: name + "_backup", OnLoss: onLoss,
		Families: []nftables.TableFamily{nftables.TableFamilyINet, nftables.TableFamilyIPv4, nftables.TableFamilyIPv6},
	})
	return l
}

// load atomically activates the rules for all services.
func (l *loader) load(services []Service, m *marks, from sources) error {
	return l.table.Load(func(c *nft.Contents) { fillTable(c, services, m, from) })
}

func (l *loader) remove() error {
	defer l.host.Close()
	return l.table.Remove()
}

// fillTable adds the rules of the main table, of its backup, or of a family's table.
func fillTable(c *nft.Contents, services []Service, m *marks, from sources) {
	b := &batch{Contents: c, marks: m}
	switch main := c.Table.Family == nftables.TableFamilyINet; {
	case main && c.Backup:
		b.fillBackup(services)
	case main:
		b.sources = from
		b.fill(keepFailover(services))
	}
	for i, f := range families {
		if !c.Backup && c.Table.Family == nftables.TableFamily(f.protocol) {
			b.addDSRRules(f, icmpLayouts[i], services)
			b.countRefusals(f, icmpLayouts[i], services)
		}
	}
}
