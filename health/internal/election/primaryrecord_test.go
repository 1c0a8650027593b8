package election

import (
	"net/netip"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/upstream"
)

func TestMergeInAnyOrder(t *testing.T) {
	addr := rapid.SampledFrom([]netip.AddrPort{{}, serverAddr("a"), netip.MustParseAddrPort("[fe80::1%eth0]:1"), upstream.UnixAddr("/run/db")})
	small := rapid.Int64Range(0, 2)
	id := rapid.SampledFrom([]ServerID{{}, {Name: 1}, {Name: 1, Self: 2, Run: 3}})
	record := rapid.Custom(func(t *rapid.T) PrimaryRecord {
		r := PrimaryRecord{
			Addr: addr.Draw(t, "addr"), Term: small.Draw(t, "term"), Since: small.Draw(t, "since"), Revision: small.Draw(t, "revision"),
			Lineage: Lineage{Timeline: uint32(small.Draw(t, "timeline"))}, Replicates: rapid.Bool().Draw(t, "replicates"),
			Failover: rapid.Bool().Draw(t, "failover"),
			Server:   id.Draw(t, "primary"), Located: small.Draw(t, "located"), Groups: GroupNames{uint32(small.Draw(t, "group"))},
			Data: DataIdentity{
				uint64(small.Draw(t, "data")), small.Draw(t, "data term"), small.Draw(t, "data since"),
				DataCopies{uint8(small.Draw(t, "copies")), [8]uint32{uint32(small.Draw(t, "copy"))}},
			},
			Directory: DataDirectory{
				uint64(small.Draw(t, "instance")), uint64(small.Draw(t, "transactions")),
				uint64(small.Draw(t, "standby")), rapid.Bool().Draw(t, "rewound"), uint64(small.Draw(t, "written")),
				RestartPoint{uint64(small.Draw(t, "server")), uint64(small.Draw(t, "min LSN")), uint64(small.Draw(t, "max LSN"))},
			},
		}
		for range small.Draw(t, "fences") {
			r.Fences = append(r.Fences, Fence{
				addr.Draw(t, "fenced"), FenceKind(small.Draw(t, "kind")), 1, small.Draw(t, "version"),
				id.Draw(t, "fenced server"), rapid.Bool().Draw(t, "left"), rapid.Bool().Draw(t, "was a replica"),
				rapid.Bool().Draw(t, "expires"),
			})
		}
		return r.Merge(r)
	})
	rapid.Check(t, func(t *rapid.T) {
		a, b, c := record.Draw(t, "a"), record.Draw(t, "b"), record.Draw(t, "c")
		if !a.Merge(b).Merge(c).Equal(c.Merge(b).Merge(a)) || !a.Merge(b).Merge(b).Equal(a.Merge(b)) {
			t.Fatal("the result depends on the order or the number of merges")
		}
		if got, err := DecodePrimaryRecord(a.Encode()); err != nil || !got.Equal(a) {
			t.Fatalf("decoded %+v, %v", got, err)
		}
	})
}

func TestRecordIsBounded(t *testing.T) {
	r := PrimaryRecord{Addr: serverAddr("a")}
	for i := range 100 {
		long := upstream.UnixAddr("/" + strings.Repeat("x", i))
		r = r.Merge(PrimaryRecord{Fences: []Fence{{Addr: long, Kind: Replaced, Version: int64(i)}}})
	}
	got, err := DecodePrimaryRecord(r.Encode())
	if err != nil || len(r.Fences) != maxFences || got.stored(Fence{Addr: upstream.UnixAddr("/" + strings.Repeat("x", 99))}).Kind != Replaced {
		t.Errorf("%d fences; decoded %+v, %v", len(r.Fences), got, err)
	}
}

func FuzzDecodePrimaryRecord(f *testing.F) {
	f.Add(PrimaryRecord{Addr: serverAddr("a"), Term: 1, Fences: []Fence{{serverAddr("b"), Replaced, 1, 1, ServerID{1, 2, 3}, true, true, true}}}.Encode())
	f.Add(PrimaryRecord{Data: DataIdentity{ID: 1}, Failover: true}.Encode())
	f.Add([]byte{primaryFormat, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodePrimaryRecord(b)
		if err != nil {
			return
		}
		if again, err := DecodePrimaryRecord(r.Encode()); err != nil || !again.Equal(r) {
			t.Fatalf("%+v became %+v, %v", r, again, err)
		}
	})
}
