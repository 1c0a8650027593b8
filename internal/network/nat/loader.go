package nat

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// loader loads the main table and the tables of both families in one transaction. It sends only what differs from its
// previous load, so that a change to one service does not reload the others.
type loader struct {
	loaded []*batch // nil if the contents of the tables are unknown
	// version names a chain that is unique to the previous load. Its rule is missing if another program has flushed the
	// table, or restored a saved copy.
	version string
}

// load atomically activates the rules for all services.
func (l *loader) load(name string, services []Service, m *marks, from sources) error {
	tables := buildTables(name, services, m, from)
	version := fmt.Sprintf("version_%016x", rand.Uint64())
	for _, b := range tables {
		if !b.empty() {
			b.rule(b.chain(version), verdict(expr.VerdictReturn))
		}
	}
	updated := l.canUpdate(tables) && commit(tables, l.loaded) == nil
	if !updated {
		l.loaded = nil
		if err := commit(tables, nil); err != nil {
			return err
		}
	}
	l.loaded, l.version = tables, version
	return nil
}

// canUpdate reports whether the kernel still has the previous load, and the tables can be derived from it.
func (l *loader) canUpdate(tables []*batch) bool {
	conn, err := dialNftables()
	return err == nil && slices.EqualFunc(tables, l.loaded, func(b, before *batch) bool {
		if before.empty() {
			return true
		}
		rules, err := conn.GetRules(before.table, before.chains[l.version])
		return err == nil && len(rules) == 1 && b.canFollow(before)
	})
}

// commit runs the transaction that changes the loaded tables into the new tables. loaded is nil if they are unknown.
func commit(tables, loaded []*batch) error {
	conn, socket, err := dialForRules()
	if err != nil {
		return err
	}
	defer socket.Close()
	for i, b := range tables {
		if loaded != nil && loaded[i].empty() == b.empty() {
			err = b.write(conn, loaded[i])
		} else {
			err = b.replace(conn)
		}
		if err != nil {
			return err
		}
	}
	return conn.Flush()
}

// replace queues the messages that replace a table with unknown contents. Only the connections of direct server return
// are kept. An empty batch deletes the table.
func (b *batch) replace(conn *nftables.Conn) error {
	keep := make(map[string]bool)
	for name, set := range b.sets {
		if set.Dynamic && set.IsMap {
			keep[name] = true
		}
	}
	conn.AddTable(b.table) // so that a delete cannot fail
	if len(keep) == 0 {
		conn.DelTable(b.table)
	} else if err := clearTable(conn, b.table, keep); err != nil {
		return err
	}
	if b.empty() {
		return nil
	}
	conn.AddTable(b.table)
	return b.write(conn, &batch{})
}

// clearTable queues the deletion of everything in a table except some sets.
func clearTable(conn *nftables.Conn, table *nftables.Table, keep map[string]bool) error {
	chains, err := conn.ListChainsOfTableFamily(table.Family)
	chains = slices.DeleteFunc(chains, func(c *nftables.Chain) bool { return c.Table.Name != table.Name })
	if len(chains) == 0 {
		return err
	}
	sets, err := conn.GetSets(table)
	conn.FlushTable(table)
	for _, set := range sets {
		if !keep[set.Name] {
			conn.DelSet(set)
		}
	}
	for _, chain := range chains {
		conn.DelChain(chain)
	}
	return err
}
