package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

// diff compares the records and the summaries of two stores.
func diff(a, b *Store) string {
	names := []string{"a", "b", "c"}
	return cmp.Diff(contents(a), contents(b), cmpopts.EquateEmpty()) + cmp.Diff(a.Digest(names), b.Digest(names))
}

func TestMergeIsJoin(t *testing.T) {
	laws := []struct {
		name string
		law  func(t *rapid.T, x, y, z []Record) (*Store, *Store)
	}{
		{"commutative", func(_ *rapid.T, x, y, _ []Record) (*Store, *Store) {
			return storeOf(append(slices.Clone(x), y...)...), storeOf(append(slices.Clone(y), x...)...)
		}},
		{"associative", func(_ *rapid.T, x, y, z []Record) (*Store, *Store) {
			left, right := storeOf(x...), storeOf(y...)
			left.Merge(y, start)
			left.Merge(z, start)
			right.Merge(z, start)
			whole := storeOf(x...)
			whole.Merge(contents(right), start)
			return left, whole
		}},
		{"idempotent", func(_ *rapid.T, x, _, _ []Record) (*Store, *Store) {
			once, twice := storeOf(x...), storeOf(x...)
			twice.Merge(contents(once), start)
			twice.Merge(x, start)
			return once, twice
		}},
		{"any order of any log", func(t *rapid.T, x, y, z []Record) (*Store, *Store) {
			log := slices.Concat(x, y, z)
			mixed := rapid.Permutation(append(slices.Clone(log), x...)).Draw(t, "mixed")
			one := storeOf()
			for _, c := range mixed {
				one.Merge([]Record{c}, start)
			}
			return storeOf(log...), one
		}},
		{"new records are enough", func(_ *rapid.T, x, y, _ []Record) (*Store, *Store) {
			a, b := storeOf(x...), storeOf(x...)
			b.Merge(a.Merge(y, start), start)
			return a, b
		}},
	}
	for _, tt := range laws {
		t.Run(tt.name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				a, b := tt.law(t, drawRecords(t, "x"), drawRecords(t, "y"), drawRecords(t, "z"))
				if d := diff(a, b); d != "" {
					t.Fatalf("stores differ:\n%s", d)
				}
			})
		})
	}
}

// A merge never goes back: boots rise, and within a boot no record is lost or replaced by an older version.
func TestMergeIsMonotone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		store := storeOf(drawRecords(t, "x")...)
		before := contents(store)
		store.Merge(drawRecords(t, "y"), start)
		for _, old := range before {
			boot := store.Summary(old.Observer).Boot
			now, _ := store.Get(old.Observer, old.Key)
			if boot < old.Boot || (boot == old.Boot && now.Seq < old.Seq) {
				t.Fatalf("%+v became %+v in boot %d", old, now, boot)
			}
		}
	})
}

// After at most two replies from Missing a store lacks nothing.
func TestMissingRepairs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c"}
		var all []Record
		for _, c := range drawRecords(t, "all") {
			all = append(all, record(c.Observer, string(c.Key), c.Boot, c.Seq)) // as written by members that are not faulty
		}
		source := storeOf(all...)
		some := storeOf(rapid.SliceOfN(rapid.SampledFrom(append(all, record("a", "k", 1, 1))), 0, 20).Draw(t, "some")...)
		source.Merge(contents(some), start)
		for range 2 {
			some.Merge(source.Missing(some.Digest(names)), start)
		}
		if d := diff(source, some); d != "" {
			t.Fatalf("after two replies:\n%s", d)
		}
		if missing := source.Missing(some.Digest(names)); len(missing) > 0 {
			t.Fatalf("equal stores lack %v", missing)
		}
	})
}

func TestMissingSendsNewOnes(t *testing.T) {
	var old []Record
	for i := range uint64(100) {
		old = append(old, record("a", fmt.Sprint("k", i), 1, i+1))
	}
	behind, ahead := storeOf(old...), storeOf(old...)
	newest := record("a", "k7", 1, 101)
	ahead.Merge([]Record{newest}, start)
	if d := cmp.Diff([]Record{newest}, ahead.Missing(behind.Digest([]string{"a"}))); d != "" {
		t.Errorf("missing (-want +got):\n%s", d)
	}
	if missing := behind.Missing(ahead.Digest([]string{"a"})); missing != nil {
		t.Errorf("the store that is behind sends %v", missing)
	}
	if missing := ahead.Missing(behind.Digest([]string{"b"})); missing != nil {
		t.Errorf("asked about b it sends %v", missing)
	}
}

func TestRestartSupersedes(t *testing.T) {
	tests := []struct {
		name    string
		records []Record
	}{
		{"in order", []Record{record("a", "k", 1, 900), record("a", "l", 1, 901), record("a", "k", 2, 1)}},
		{"out of order", []Record{record("a", "k", 2, 1), record("a", "l", 1, 901), record("a", "k", 1, 900)}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := []Record{record("a", "k", 2, 1)}
			if d := cmp.Diff(want, contents(storeOf(tt.records...))); d != "" {
				t.Errorf("contents (-want +got):\n%s", d)
			}
		})
	}
}

func TestSetAndDelete(t *testing.T) {
	store := NewStore("lb-1", 7)
	set := func(key Key, value string) bool {
		t.Helper()
		changed, err := store.Set(key, []byte(value), start)
		if err != nil {
			t.Fatal(err)
		}
		return changed
	}
	if !set("k", "one") || set("k", "one") || !set("k", "two") || !set("l", "one") {
		t.Error("Set does not report changes correctly")
	}
	if !store.Delete("k", start) || store.Delete("k", start) || store.Delete("z", start) {
		t.Error("Delete does not report changes correctly")
	}
	if c, ok := store.Get("lb-1", "k"); ok {
		t.Errorf("deleted, but there is %+v", c)
	}
	other := storeOf()
	other.Merge(slices.Collect(store.All("lb-1")), start)
	if got, want := other.Summary("lb-1"), store.Summary("lb-1"); got != want || want.Seq != 4 {
		t.Errorf("copied %+v, original %+v, want seq 4", got, want)
	}
	if !set("k", "one") {
		t.Error("what was deleted cannot be set again")
	}
}

func TestSetBounds(t *testing.T) {
	store := NewStore("lb-1", 1)
	for _, key := range []Key{"", Key(strings.Repeat("k", MaxKey+1))} {
		if _, err := store.Set(key, nil, start); !errors.Is(err, ErrTooLarge) {
			t.Errorf("key of %d bytes: %v", len(key), err)
		}
	}
	if _, err := store.Set("k", make([]byte, MaxValue+1), start); !errors.Is(err, ErrTooLarge) {
		t.Errorf("large value: %v", err)
	}
	for i := range MaxRecords {
		if _, err := store.Set(Key(fmt.Sprint("k", i)), nil, start); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
	}
	if _, err := store.Set("one more", nil, start); !errors.Is(err, ErrFull) {
		t.Errorf("record %d: %v", MaxRecords+1, err)
	}
	if changed, err := store.Set("k0", []byte("new"), start); err != nil || !changed {
		t.Errorf("an old record of a full store: %t, %v", changed, err)
	}
}

// Of a member with too many records, those with the smallest keys are kept, in whatever order they come.
func TestMergeBounds(t *testing.T) {
	var records []Record
	for i := range uint64(MaxRecords + 100) {
		records = append(records, record("a", fmt.Sprintf("%08d", i), 1, i+1))
	}
	up := storeOf(records...)
	r := rand.New(rand.NewPCG(1, 2))
	r.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	mixed := storeOf()
	for batch := range slices.Chunk(records, 1000) {
		mixed.Merge(batch, start)
	}
	if d := diff(up, mixed); d != "" {
		t.Errorf("stores differ:\n%.2000s", d)
	}
	if got := contents(mixed); len(got) != MaxRecords || got[0].Key != "00000000" || got[MaxRecords-1].Seq != MaxRecords {
		t.Errorf("%d records, from %s to %s", len(got), got[0].Key, got[len(got)-1].Key)
	}
	if s := mixed.Summary("a"); s.Seq != MaxRecords {
		t.Errorf("its highest seq is %d, of a record that was removed", s.Seq)
	}
	if fresh := mixed.Merge([]Record{record("a", "99999999", 1, MaxRecords+500)}, start); len(fresh) > 0 {
		t.Errorf("a record without room counts as new: %v", fresh)
	}

	for i := range MaxObservers + 10 {
		mixed.Merge([]Record{record(fmt.Sprint("node ", i), "k", 1, 1)}, start)
	}
	if n := len(mixed.observers); n != MaxObservers {
		t.Errorf("%d observers", n)
	}
	for _, bad := range []Record{{}, record("b", "", 1, 1), record("b", "k", 0, 1), record("b", "k", 1, 0),
		record("b", "k", MaxBoot+1, 1), record(strings.Repeat("b", MaxName+1), "k", 1, 1),
		{Key: "k", Observer: "b", Version: Version{1, 1}, Value: make([]byte, MaxValue+1)},
		{Key: "k", Observer: "b", Version: Version{1, 1}, Gone: true, Value: []byte("x")}} {
		if fresh := storeOf().Merge([]Record{bad}, start); len(fresh) > 0 {
			t.Errorf("merged %+v", bad)
		}
	}
}

// Records of earlier boots in other stores never replace present ones, whatever the boot numbers are.
func TestRefute(t *testing.T) {
	tests := []struct {
		name    string
		theirs  Record
		rises   bool
		wantNew uint64 // boot
	}{
		{"a delayed copy", record("lb-1", "k", 5, 1), false, 5},
		{"an older boot", record("lb-1", "k", 4, 99), false, 5},
		{"a later boot", record("lb-1", "z", 9, 3), true, 10},
		{"this boot, never written", record("lb-1", "z", 5, 1), true, 6},
		{"this boot, not yet written", record("lb-1", "k", 5, 8), true, 6},
		{"this boot, another value", Record{Key: "l", Observer: "lb-1", Version: Version{5, 2}, Value: []byte("zzz")}, true, 6},
		{"the highest boot", record("lb-1", "k", MaxBoot, 1), false, 5},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			mine := NewStore("lb-1", 5)
			for i, key := range []Key{"k", "l", "m"} {
				if _, err := mine.Set(key, []byte(fmt.Sprintf("%s 5.%d", key, i+1)), start); err != nil {
					t.Fatal(err)
				}
			}
			mine.Delete("m", start)
			other := storeOf(tt.theirs)
			if fresh := mine.Merge([]Record{tt.theirs}, start); fresh != nil {
				t.Errorf("own records count as new: %v", fresh)
			}
			if mine.Boot() != tt.wantNew {
				t.Errorf("boot %d, want %d", mine.Boot(), tt.wantNew)
			}
			if !tt.rises {
				return
			}
			other.Merge(slices.Collect(mine.All("lb-1")), start)
			var got []string
			for _, c := range contents(other) {
				got = append(got, string(c.Value))
			}
			if d := cmp.Diff([]string{"k 5.1", "l 5.2"}, got); d != "" {
				t.Errorf("records at others (-want +got):\n%s", d)
			}
		})
	}
}

func TestRefuteSummary(t *testing.T) {
	mine := NewStore("lb-1", 5)
	mine.Merge(nil, start)
	for _, s := range []Summary{{"lb-2", 9, 1, 1}, {"lb-1", 4, 1, 1}, mine.Summary("lb-1")} {
		if mine.Refute(s) {
			t.Errorf("moves above %+v", s)
		}
	}
	if !mine.Refute(Summary{Observer: "lb-1", Boot: 8}) || mine.Boot() != 9 {
		t.Errorf("boot %d, want 9", mine.Boot())
	}
}

func TestCompact(t *testing.T) {
	store := NewStore("lb-1", 1)
	churn := func(n int) {
		for i := range n {
			key := Key(fmt.Sprint("gone ", i))
			if _, err := store.Set(key, nil, start); err != nil {
				t.Fatal(err)
			}
			store.Delete(key, start)
		}
	}
	if _, err := store.Set("stays", []byte("here"), start); err != nil {
		t.Fatal(err)
	}
	churn(minTombstones)
	if store.Compact() {
		t.Error("compacts a few tombstones")
	}
	copied := storeOf(slices.Collect(store.All("lb-1"))...)
	busy := NewStore("lb-1", 1)
	for i := range 2 * minTombstones {
		for _, what := range []string{"gone ", "stays ", "stays too "} {
			if _, err := busy.Set(Key(fmt.Sprint(what, i)), nil, start); err != nil {
				t.Fatal(err)
			}
		}
		busy.Delete(Key(fmt.Sprint("gone ", i)), start)
	}
	if busy.Compact() {
		t.Error("compacts although most records are live")
	}
	late := record("lb-1", "gone 3", 1, 7) // a delayed copy
	churn(minTombstones + 1)
	if !store.Compact() || store.Boot() != 2 {
		t.Fatalf("boot %d after many tombstones, want 2", store.Boot())
	}
	copied.Merge(append(slices.Collect(store.All("lb-1")), late), start)
	if got := contents(copied); len(got) != 1 || string(got[0].Value) != "here" {
		t.Errorf("after compacting others hold %v", got)
	}
	if d := cmp.Diff(store.Summary("lb-1"), copied.Summary("lb-1")); d != "" {
		t.Errorf("summary (-want +got):\n%s", d)
	}
}

func TestFirstBoot(t *testing.T) {
	ms := uint64(start.UnixMilli()) << 16
	tests := []struct {
		name string
		got  uint64
		want uint64
	}{
		{"nothing saved", FirstBoot(start, 0, 9), ms + 9},
		{"saved by a run an hour ago", FirstBoot(start, ms-1000, 9), ms + 9},
		{"saved by a run whose clock was fast", FirstBoot(start, ms<<1, 9), ms<<1 + 1},
		{"saved at the highest boot", FirstBoot(start, 1<<64-1, 9), MaxBoot},
		{"before the epoch", FirstBoot(start.AddDate(-100, 0, 0), 0, 0), 1},
		{"far in the future", FirstBoot(start.AddDate(9000, 0, 0), 0, 0) &^ 0xffff,
			uint64(start.AddDate(9000, 0, 0).UnixMilli()) << 16},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.got != tt.want {
				t.Errorf("boot %d, want %d", tt.got, tt.want)
			}
		})
	}
}
