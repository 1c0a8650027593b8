package nft

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// Options describe a Table.
type Options struct {
	Name string
	// Families lists the families in which the table may have contents. One transaction changes all of them.
	Families []nftables.TableFamily
	// Backup begins the name of the backup, which ends with a random suffix. If it is empty, the table has no backup.
	Backup string
	// Bulk marks one of many tables that change at once. The Host's other tables do not wait for all of these changes.
	Bulk bool
	// OnLoss, if not nil, replaces the automatic restore, for callers that have fresher contents than the last
	// load. It is called on the Host's goroutine without any lock, and again every second until the caller has called
	// Load, Release or Remove. One call may still begin after these have returned.
	OnLoss func()
}

// Table loads, protects and restores an nftables table.
//
// The table has no owner, so it outlives the process, and a successor can replace it. Any other program can delete it
// too, as "nft flush ruleset" does. Two things cover that:
//
//   - The backup is a second table, which the kernel lets no other process change, and deletes when this process ends.
//     Its base chains directly follow the table's, so it sees the packets that the table has accepted, or all packets
//     while the table is missing. Its rules must be harmless for a packet that has passed the table. Linux before 5.12
//     has no backups.
//   - When the kernel reports that the table was deleted, flushed or replaced by a saved copy, the last contents are
//     loaded again. A table that another process has loaded later is left alone, so that two processes do not compete
//     during an upgrade.
type Table struct {
	host    *Host
	options Options
	parts   []*part
}

// part is one table in the kernel. The Host's mutex guards loaded and version.
type part struct {
	table  *nftables.Table
	owned  bool
	backup bool
	twin   *part // the backup of a table, or the table of a backup; may be nil

	loaded  *Contents // nil if unknown
	version int64     // see writeVersion
}

// Table returns a table without calling the kernel.
func (h *Host) Table(o Options) *Table {
	t := &Table{host: h, options: o}
	backupName := ownedName(o.Backup)
	for _, family := range o.Families {
		main := &part{table: &nftables.Table{Name: o.Name, Family: family}}
		t.parts = append(t.parts, main)
		if o.Backup != "" {
			main.twin = &part{table: &nftables.Table{Name: backupName, Family: family}, owned: true, backup: true, twin: main}
			t.parts = append(t.parts, main.twin)
		}
	}
	return t
}

// Name returns the name of the table.
func (t *Table) Name() string { return t.options.Name }

// lock locks the Host's mutex for a transaction. Only one bulk table at a time waits for that mutex.
func (t *Table) lock() {
	if t.options.Bulk {
		t.host.bulkQueue.Lock()
		defer t.host.bulkQueue.Unlock()
	}
	t.host.mu.Lock()
}

// Load changes the table and its backup in one transaction. Before it locks anything, it calls fill for each family,
// once for the table and once for the backup. Contents without chains delete the table in that family.
//
// Load sends only what differs from the previous load, so unchanged chains keep their counters. If another process has
// changed the table, Load replaces it. After an error, the previous contents stay in effect.
func (t *Table) Load(fill func(*Contents)) error {
	want := make(map[*part]*Contents)
	for _, p := range t.parts {
		want[p] = NewContents(p.table)
		want[p].Backup = p.backup
		fill(want[p])
		if !p.owned {
			want[p].disableCopies()
		}
	}
	h := t.host
	t.lock()
	defer h.mu.Unlock()
	err := h.open()
	if err == nil && !t.Owned() {
		err = h.watch()
	}
	if err == nil {
		err = t.load(want)
	}
	if err != nil {
		return fmt.Errorf("load the nftables table %s: %w", t.Name(), err)
	}
	h.loaded[t] = true
	return nil
}

// method is a way to load contents. Each one keeps less than the one before.
type method int

const (
	sendChanges method = iota
	keepSets
	keepNothing
)

func (t *Table) load(want map[*part]*Contents) error {
	if t.send(want, sendChanges) == nil {
		return nil
	}
	err := t.send(want, keepSets)
	// An existing set has another type, is full, or has other values.
	if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENFILE) || errors.Is(err, unix.EBUSY) {
		return t.send(want, keepNothing)
	}
	return err
}

// send loads the parts that are keys of want.
func (t *Table) send(want map[*part]*Contents, how method) error {
	h, tx, version := t.host, newTransaction(), nextVersion()
	parts := slices.DeleteFunc(slices.Clone(t.parts), func(p *part) bool {
		return want[p] == nil || (p.owned && !h.canOwn)
	})
	tx.stages = how != keepNothing
	var created []*part // their twins may have elements for the kept sets
	for _, p := range parts {
		c := want[p]
		if p.owned {
			tx.flags[p.table.Name] = ownerFlag
		}
		switch {
		case c.empty() && p.loaded.empty() && (p.owned || (p.loaded != nil && !h.exists(p.table))):
		case c.empty():
			tx.deleteTable(p.table)
		case how == sendChanges && !p.loaded.empty() && c.canFollow(p.loaded) && h.isCurrent(p):
			tx.update(c, p.loaded)
		default:
			if how != keepNothing && (c.keepsSets() || c.hasFixedSets()) {
				tx.clear(c, h.conn, h.readVersion(p.table) == copyVersion)
			} else {
				tx.deleteTable(p.table)
			}
			tx.AddTable(p.table)
			tx.update(c, &Contents{})
			if how != keepNothing && c.keepsSets() && p.twin != nil && h.missesElements(p) {
				tx.copyKept(c, p.twin.table, h.conn)
				created = append(created, p)
			}
		}
		if !c.empty() && !p.owned {
			tx.writeVersion(p.table, version)
		}
	}
	if err := h.commitStaged(tx); err != nil {
		return err
	}
	for _, p := range parts {
		p.loaded = want[p]
		p.version = version
	}
	for _, p := range created { // rules may have added elements between the reading and the transaction
		late := newTransaction()
		late.copyKept(p.loaded, p.twin.table, h.conn)
		_ = h.commit(late) // fails if a set is full
	}
	return nil
}

// missesElements reports whether the twin of a part has seen packets that the part has not.
func (h *Host) missesElements(p *part) bool {
	if p.owned {
		return p.loaded.empty() && h.exists(p.twin.table)
	}
	return !p.twin.loaded.empty() && !h.isCurrent(p)
}

func (h *Host) exists(t *nftables.Table) bool {
	_, err := h.conn.ListTableOfFamily(t.Name, t.Family)
	return !errors.Is(err, unix.ENOENT)
}

// Current reports whether the kernel has the contents of the last load.
func (t *Table) Current() bool {
	h := t.host
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.loaded[t] && !slices.ContainsFunc(t.parts, func(p *part) bool { return !p.loaded.empty() && !h.isCurrent(p) })
}

// Lost reports whether another program has removed or replaced the table, and it has not been restored yet.
func (t *Table) Lost() bool {
	t.host.mu.Lock()
	defer t.host.mu.Unlock()
	return slices.ContainsFunc(t.parts, t.host.isLost)
}

// Edit calls f for each table that the last load has created, including backups, and commits the changes that f has
// queued. It is for set elements that change too often for Load. A restore does not repeat the changes. f cannot read
// from the connection, and must not call the Host or its tables.
func (t *Table) Edit(f func(*nftables.Conn, *nftables.Table) error) error {
	h, tx := t.host, newTransaction()
	t.lock()
	defer h.mu.Unlock()
	for _, p := range t.parts {
		if !p.loaded.empty() {
			tx.err = errors.Join(tx.err, f(tx.Conn, p.table))
		}
	}
	return h.commit(tx)
}

// Release leaves the table to another process. Until the next Load, it has no backup and is not restored.
func (t *Table) Release() {
	t.host.mu.Lock()
	defer t.host.mu.Unlock()
	_ = t.host.release(newTransaction(), t) // Host.Close deletes the backup in any case
	if len(t.host.loaded) == 0 {
		t.host.unwatch() // see manyElements
	}
}

// Remove deletes the table and its backup, even if another process has loaded the table.
func (t *Table) Remove() error {
	h, tx := t.host, newTransaction()
	t.lock()
	defer h.mu.Unlock()
	err := h.open()
	if err == nil {
		for _, p := range t.parts {
			if !p.owned && h.exists(p.table) {
				tx.deleteTable(p.table)
			}
		}
		err = h.release(tx, t)
	}
	if err != nil {
		return fmt.Errorf("delete the nftables table %s: %w", t.Name(), err)
	}
	return nil
}

// release forgets tables, and commits a transaction with the deletion of their owned parts. Closing the socket would
// not be enough, because a child process has a copy of it between fork and exec.
func (h *Host) release(tx *transaction, tables ...*Table) error {
	for _, t := range tables {
		delete(h.loaded, t)
		for _, p := range t.parts {
			if p.owned && !p.loaded.empty() {
				tx.DelTable(p.table)
			}
			p.loaded = nil
		}
	}
	return h.commit(tx)
}
