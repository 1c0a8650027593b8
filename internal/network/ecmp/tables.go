package ecmp

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/nft"
)

// priority follows conntrack and the known connections of direct server return. It precedes all choices of a server.
const priority = -196

// tables holds two copies of the rules. The main table outlives the process, because the other nodes keep sending
// packets after a crash. The backup table belongs to the process, so a firewall reload cannot delete it. It comes
// second, and sees only the packets that the main table has accepted.
type tables struct {
	family       nft.Family
	main, backup *nftables.Table
	conn, owner  nft.Conn
	hasBackup    bool

	loaded *rules                // nil if the main table is missing, or another process has written it
	counts map[netip.Addr]uint64 // returned probes at the last reading
}

func newTables(node string, f nft.Family) *tables {
	name := fmt.Sprintf("weir_ecmp_%08x", idOf(node))
	return &tables{
		family: f, main: &nftables.Table{Name: name, Family: f.Table},
		backup: &nftables.Table{Name: fmt.Sprintf("%s_%08x", name, rand.Uint32()), Family: f.Table},
	}
}

// signature is the comment by which this process recognizes its own rules in the main table.
func (t *tables) signature() []byte {
	return userdata.AppendString(nil, userdata.TypeComment, t.backup.Name)
}

// load updates both tables, unless they are up to date.
func (t *tables) load(r rules) error {
	if reflect.DeepEqual(t.loaded, &r) {
		return nil
	}
	replace := t.loaded == nil
	t.loaded, t.counts = nil, make(map[netip.Addr]uint64)
	if err := t.loadBackup(r); err != nil {
		return err
	}
	err := t.conn.Use(func(c *nftables.Conn) error {
		c.AddTable(t.main)
		if replace {
			c.DelTable(t.main)
			c.AddTable(t.main)
		}
		c.FlushTable(t.main)
		b := builder{rules: r, Family: t.family, conn: c, table: t.main, leased: true}
		if err := b.fill(priority); err != nil {
			return err
		}
		c.AddRule(&nftables.Rule{
			Table: t.main, Chain: &nftables.Chain{Name: responseChain}, Exprs: drop, UserData: t.signature(),
		})
		return c.Flush()
	})
	if err == nil {
		t.loaded = &r
	}
	return err
}

func (t *tables) loadBackup(r rules) error {
	if !t.hasBackup {
		switch err := t.owner.OwnTable(t.backup); {
		case errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP): // before Linux 5.12
			return nil
		case err != nil:
			return err
		}
	}
	err := t.owner.Use(func(c *nftables.Conn) error {
		c.FlushTable(t.backup)
		b := builder{rules: r, Family: t.family, conn: c, table: t.backup}
		if err := b.fill(priority + 1); err != nil {
			return err
		}
		return c.Flush()
	})
	t.hasBackup = err == nil
	return err
}

// responses returns the neighbors that have returned a probe since the last call. If the main table is not as it was
// loaded, ok is false, and the next load restores the table.
func (t *tables) responses() (responded map[netip.Addr]bool, ok bool) {
	if t.loaded == nil {
		return nil, false
	}
	var all []*nftables.Rule
	err := t.conn.Use(func(c *nftables.Conn) (err error) {
		all, err = c.GetRules(t.main, &nftables.Chain{Name: responseChain})
		return err
	})
	if err != nil || len(all) <= len(t.loaded.neighbors) || !bytes.Equal(all[len(all)-1].UserData, t.signature()) {
		t.loaded = nil
		return nil, false
	}
	responded = make(map[netip.Addr]bool)
	for i, n := range t.loaded.neighbors {
		for _, e := range all[i].Exprs {
			if counter, ok := e.(*expr.Counter); ok && counter.Packets > t.counts[n.addr] {
				responded[n.addr] = true
				t.counts[n.addr] = counter.Packets
			}
		}
	}
	return responded, true
}

func (t *tables) removeMain() error {
	return t.conn.Use(func(c *nftables.Conn) error {
		c.AddTable(t.main) // so that the delete cannot fail
		c.DelTable(t.main)
		return c.Flush()
	})
}

// close deletes the backup table.
func (t *tables) close() {
	t.conn.Close()
	t.owner.Close()
}
