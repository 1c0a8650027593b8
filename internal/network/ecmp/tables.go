package ecmp

import (
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

// priority follows conntrack and the known connections of direct server return. It precedes all choices of a server.
const priority = -196

// tables holds the rules. The table outlives the process, because the other nodes keep sending packets after a crash.
// Its backup has the same rules without leases.
type tables struct {
	family nft.Family
	host   nft.Host
	main   *nft.Table

	loaded *rules            // nil if the table may have other rules
	counts map[uint64]uint64 // returned probes, by the handle of the rule
}

func newTables(node string, f nft.Family, log *slog.Logger) *tables {
	name := fmt.Sprintf("weir_ecmp_%08x", idOf(node))
	t := &tables{family: f, host: nft.Host{Log: log}}
	t.main = t.host.Table(nft.Options{Name: name, Backup: name, Families: []nftables.TableFamily{f.Table}})
	return t
}

// load updates the rules, unless they are up to date.
func (t *tables) load(r rules) error {
	if reflect.DeepEqual(t.loaded, &r) {
		return nil
	}
	t.loaded = nil
	if err := t.main.Load(func(c *nft.Contents) { (&builder{r, t.family, c}).fill() }); err != nil {
		return err
	}
	t.loaded = &r
	return nil
}

// responses returns how the neighbors have returned a probe since the last call. If the table is not as it was loaded,
// ok is false, and the next load replaces the table.
func (t *tables) responses() (responded map[netip.Addr]response, ok bool) {
	if t.loaded == nil {
		return nil, false
	}
	var all []*nftables.Rule
	err := t.host.Read(func(c *nftables.Conn) (err error) {
		table := &nftables.Table{Name: t.main.Name(), Family: t.family.Table}
		all, err = c.GetRules(table, &nftables.Chain{Name: responseChain})
		return err
	})
	if err != nil || len(all) <= 2*len(t.loaded.neighbors) || !t.main.Current() {
		t.loaded = nil
		return nil, false
	}
	responded = make(map[netip.Addr]response)
	before := t.counts
	t.counts = make(map[uint64]uint64)
	for i, rule := range all[:2*len(t.loaded.neighbors)] {
		for _, e := range rule.Exprs {
			if counter, ok := e.(*expr.Counter); ok {
				t.counts[rule.Handle] = counter.Packets
			}
		}
		addr := t.loaded.neighbors[i/2].addr
		if now := t.counts[rule.Handle]; now > 0 && now != before[rule.Handle] {
			responded[addr] |= []response{processRunning, processStopped}[i%2]
		}
	}
	return responded, true
}
