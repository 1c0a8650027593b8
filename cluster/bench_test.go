package cluster

import (
	"testing"
)

func BenchmarkDecide(b *testing.B) {
	c := DecisionInput{Last: wasUp, Own: ownSuccess(), Votes: down3, Members: live(five...), Probers: assignedProbers}
	b.ReportAllocs()
	for b.Loop() {
		Decide(c, Options{}, start)
	}
}

// healthRecords returns the reports of one member on n backends.
func healthRecords(n int) []Record {
	var records []Record
	for i := range n {
		records = append(records, Record{Key: HealthKey(BackendID(i), 1), Observer: "lb-1", Version: Version{FirstBoot(start, 0,
			1), uint64(i + 1)},
			Value: Report{State: Up, Streak: 100}.Append(nil)})
	}
	return records
}

// Decode and merge packets of records.
func BenchmarkReceive(b *testing.B) {
	packets, _ := Pack(Message{From: "lb-1", Cells: healthRecords(1000)}, 1300)
	records := 0
	b.ReportAllocs()
	for b.Loop() {
		store := NewStore("lb-2", 1)
		for _, p := range packets {
			m, err := Decode(p)
			if err != nil {
				b.Fatal(err)
			}
			records += len(store.Merge(m.Cells, start))
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(records), "ns/record")
}

// Find the one new record among 10,000 for a node that is behind.
func BenchmarkMissing(b *testing.B) {
	behind, ahead := storeOf(healthRecords(10_000)...), storeOf(healthRecords(10_001)...)
	d := behind.Digest([]string{"lb-1"})
	b.ReportAllocs()
	for b.Loop() {
		if n := len(ahead.Missing(d)); n != 1 {
			b.Fatal(n)
		}
	}
}

func BenchmarkProbers(b *testing.B) {
	members := names(10)
	b.ReportAllocs()
	for b.Loop() {
		Probers(7, members, 3)
	}
}
