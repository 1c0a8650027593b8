package cluster

import (
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestReportGolden(t *testing.T) {
	tests := []struct {
		name   string
		report Report
		want   string
	}{
		{"all of it", Report{Down, 90 * time.Second, 300 * time.Millisecond, 7, 2, Late},
			"06" + "01" + "90bf05" + "ac02" + "07" + "02"},
		{"not probed", Report{Up, time.Second, -1, 0, 0, Sure}, "01" + "00" + "e807" + "00" + "00"},
		{"nothing", Report{Age: -1}, "0000000000"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := tt.report.Append(nil)
			if got := hex.EncodeToString(b); got != tt.want {
				t.Errorf("written %s, want %s", got, tt.want)
			}
			got, err := ParseReport(append(b, "of a later release"...))
			if d := cmp.Diff(tt.report, got); d != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, d)
			}
		})
	}
	huge := Report{State: Down, For: 1 << 62, Age: 1 << 62, Streak: 1 << 62, Failures: -1}
	got, err := ParseReport(huge.Append(nil))
	longest := maxReported * time.Millisecond
	if want := (Report{Down, longest, longest, maxReported, 0, Sure}); got != want || err != nil {
		t.Errorf("a huge report becomes %+v, %v", got, err)
	}
	if got, err := ParseReport([]byte{3, 99, 0, 0, 0}); got.State != Unknown || err != nil ||
		got.Doubt.String() != "is unreliable" {
		t.Errorf("a later state and doubt become %+v, %v", got, err)
	}
	for _, bad := range []string{"", "\x01", "\x05\x00\x01", "\x01\x00\x80\x00\x00\x00", "\x01\x00\x01\x01"} {
		if r, err := ParseReport([]byte(bad)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%q is %+v, %v", bad, r, err)
		}
	}
}

// Reports contain only what the node has observed itself.
func TestObservationsReport(t *testing.T) {
	tests := []struct {
		name string
		e    Observations
		want Report
	}{
		{"nothing seen", Observations{}, Report{Age: -1}},
		{"assigned, up", Observations{Probe: Up, Since: after(-time.Minute), Probed: after(-time.Second), Streak: 9},
			Report{State: Up, For: time.Minute, Age: time.Second, Streak: 9}},
		{"assigned, one failure", Observations{Probe: Up, Probed: after(-time.Second), ProbeFailed: true, Streak: 1},
			Report{State: Up, Age: time.Second, Streak: 1}},
		{"assigned, down", ownProof(), Report{State: Down, Age: time.Second}},
		{"up, but a connection failed", Observations{Probe: Up, Probed: after(-time.Second), Failures: 1, Failed: start},
			Report{State: Up, Age: time.Second, Failures: 1}},
		{"up, but a connection failed before", Observations{Probe: Up, Probed: start, Failures: 1, Failed: after(-time.Second)},
			Report{State: Up, Failures: 1}},
		{"an extra probe failed", ownFailure(), Report{Age: time.Second}},
		{"three extra probes failed", ownFailure().withStreak(3), Report{State: Down, Age: time.Second, Streak: 3}},
		{"an extra probe succeeded", ownSuccess(), Report{State: Up, Age: time.Second}},
		{"an extra probe is old", outdated(ownFailure()), Report{Age: time.Hour + time.Second}},
		{"connections work", Observations{Served: start}, Report{State: Up, Age: -1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if d := cmp.Diff(tt.want, tt.e.Report(Sure, Options{}, start)); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
	if r := ownSuccess().Report(Late, Options{}, start); r.Doubt != Late {
		t.Errorf("the doubt is lost: %+v", r)
	}
}

func TestReportDiffers(t *testing.T) {
	base := Report{State: Up, For: time.Second, Age: time.Second, Streak: 3}
	tests := []struct {
		name string
		r    Report
		want bool
	}{
		{"the same, later", Report{State: Up, For: time.Hour, Age: 0, Streak: 900}, false},
		{"another state", Report{State: Down, Age: 0}, true},
		{"doubt", Report{State: Up, Doubt: Late}, true},
		{"the first failure", Report{State: Up, Failures: 1}, true},
		{"no probes any more", Report{State: Up, Age: -1}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.r.Differs(base); got != tt.want {
				t.Errorf("differs: %t", got)
			}
		})
	}
}

func TestVotes(t *testing.T) {
	key := HealthKey(1, 2)
	value := Report{State: Down, Age: time.Second}.Append(nil)
	store := NewStore("a", 1)
	if _, err := store.Set(key, value, start); err != nil {
		t.Fatal(err)
	}
	store.Merge([]Record{{Key: key, Observer: "d", Version: Version{4, 1}, Value: value}}, after(time.Second))
	store.Merge([]Record{
		{Key: key, Observer: "b", Version: Version{3, 1}, Value: value},
		{Key: key, Observer: "c", Version: Version{3, 1}, Value: []byte{1}},  // invalid
		{Key: key, Observer: "e", Version: Version{3, 1}, Gone: true},        // deleted
		{Key: "other", Observer: "f", Version: Version{3, 1}, Value: value}}, // another key
		after(2*time.Second))
	report := Report{State: Down, Age: time.Second}
	want := []Vote{{"b", 3, after(2 * time.Second), report}, {"d", 4, after(time.Second), report}}
	if d := cmp.Diff(want, store.Votes(key)); d != "" {
		t.Errorf("reports (-want +got):\n%s", d)
	}
}

func TestGroups(t *testing.T) {
	r := newReplica(t, "a", "b", "c", "d", "e")
	key := TableKey("orders")
	if err := r.Set(key, AppendSum(nil, 7), start); err != nil {
		t.Fatal(err)
	}
	sum := func(name string, sum uint64) Record {
		return Record{Key: key, Observer: name, Version: Version{1, 1}, Value: AppendSum(nil, sum)}
	}
	for _, name := range []string{"b", "c", "d", "e"} {
		r.Join(name, 1)
	}
	f := sum("e", 9)
	f.Observer = "f"
	r.Join("f", 1)
	r.Receive(Message{From: "f", Cells: []Record{f}}, start)
	r.Join("f", 2) // it has restarted, and has no records yet
	short := sum("d", 0)
	short.Value = []byte{7}
	r.Receive(Message{From: "b", Cells: []Record{sum("b", 8), sum("c", 7), short, sum("e", 0)}}, start)
	want := []Group{{7, true, []string{"a", "c"}}, {0, false, []string{"d", "f"}}, {8, true, []string{"b"}},
		{0, true, []string{"e"}}}
	if d := cmp.Diff(want, r.Store().Groups(key, r.Members())); d != "" {
		t.Errorf("groups (-want +got):\n%s", d)
	}
	if groups := r.Store().Groups(ConfigKey(), r.Members()); len(groups) != 1 || groups[0].Known {
		t.Errorf("of a key without records: %+v", groups)
	}
}

func FuzzParseReport(f *testing.F) {
	f.Add(Report{Down, time.Minute, time.Second, 3, 4, Late}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := ParseReport(b)
		if err != nil {
			return
		}
		again, err := ParseReport(r.Append(nil))
		if r != again || err != nil {
			t.Fatalf("%+v became %+v, %v", r, again, err)
		}
	})
}
