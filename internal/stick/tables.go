package stick

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// Tables are the stick tables of a process, by name. One goroutine may call Add and Set; the other methods are safe on
// any goroutine.
type Tables struct {
	clock  clock
	byName atomic.Pointer[map[string]*Table]
}

// NewTables returns an empty set of tables.
func NewTables(now time.Time) *Tables {
	s := &Tables{clock: clock{start: now}}
	s.byName.Store(&map[string]*Table{})
	s.SetTime(now)
	return s
}

// SetTime advances the clock of the tables. Call it at least once a second while there are tables.
func (s *Tables) SetTime(now time.Time) { s.clock.set(now) }

func (s *Tables) all() map[string]*Table { return *s.byName.Load() }

// Get returns a table, or nil.
func (s *Tables) Get(name string) *Table { return s.all()[name] }

// Add creates the tables that do not exist yet.
func (s *Tables) Add(want map[string]Options, now time.Time) {
	s.SetTime(now)
	next := maps.Clone(s.all())
	for name, o := range want {
		if next[name] == nil {
			next[name] = &Table{clock: &s.clock}
			next[name].configure(o)
		}
	}
	s.byName.Store(&next)
}

// Set applies options to tables that Add has created, and removes all other tables.
func (s *Tables) Set(want map[string]Options) {
	next := make(map[string]*Table, len(want))
	for name, o := range want {
		next[name] = s.Get(name)
		next[name].configure(o)
	}
	s.byName.Store(&next)
}

// ShortestExpiry returns the lowest Options.Expire, or 0 if there is no table.
func (s *Tables) ShortestExpiry() (shortest time.Duration) {
	for _, t := range s.all() {
		if d := time.Duration(t.expire.Load()) * time.Second; shortest == 0 || d < shortest {
			shortest = d
		}
	}
	return shortest
}

// Stats describe a table.
type Stats struct {
	Name      string
	Entries   int
	Evictions uint64 // entries that were removed before they expired
}

// Sweep removes the expired entries, and describes the tables in the order of their names.
func (s *Tables) Sweep() (all []Stats) {
	tables := s.all()
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		all = append(all, Stats{name, tables[name].sweep(), tables[name].evictions.Load()})
	}
	return all
}

// Export encodes the entries that were used within a time, for Import in another process.
func (s *Tables) Export(within time.Duration) (messages [][]byte) {
	for name, t := range s.all() {
		entries, _ := t.recent(ageLimit(within), 0, math.MaxInt)
		messages = append(messages, message{kind: kindChanges, table: name, entries: entries}.encode())
	}
	return messages
}

// ageLimit returns the highest age of an entry that was used within a time. It allows for the coarse clock.
func ageLimit(within time.Duration) uint32 { return uint32(min(within/time.Second+2, math.MaxUint32)) }

// Import merges a message from Export or Replicator.Changes. It ignores unknown tables.
func (s *Tables) Import(b []byte) error {
	m, err := decode(b)
	if t := s.Get(m.table); err == nil && t != nil {
		for _, e := range m.entries {
			t.merge(e)
		}
	}
	return err
}
