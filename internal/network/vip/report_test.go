package vip

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/mdlayher/ndp"
)

func largestReport() *Report {
	return &Report{
		Epoch: 1 << 61, Seq: 1 << 61, Upgrading: true, Addresses: slices.Repeat([]AddressReport{{addressID(ip1), servesNothing, CutOff, 8 * 255}}, maxInline),
		Requested: make([]ServiceID, maxRequested), Reached: make([]ServiceID, maxReached), Hosts: slices.Repeat([]netip.Addr{ip6}, maxHosts),
		MACs: slices.Repeat([]macAddr{{1, 2, 3, 4, 5, 6}}, maxInline), Exclusive: 1<<maxInline - 1, KnowsPenalties: true,
	}
}

func TestReportFitsIntoAPacket(t *testing.T) {
	const room = 914 // of package cluster, with the longest names
	r := largestReport()
	r.trim()
	b := r.Encode()
	if got, err := DecodeReport(b); len(b) > room || err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("%d bytes, %v: got %+v, want %+v", len(b), err, got, r)
	}
	if _, err := DecodeHeartbeat(b); err == nil {
		t.Error("earlier releases would take a report for a standing")
	}
	r.MACs = nil // as earlier releases
	for n := range b {
		if _, err := DecodeReport(b[:n]); (err == nil) != (n == len(r.Encode())) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add(largestReport().Encode())
	f.Add((&Report{Epoch: 1, Seq: 1}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeReport(b)
		if err != nil {
			return
		}
		if again, err := DecodeReport(r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Errorf("%v: %+v, then %+v", err, r, again)
		}
		now := time.Unix(1e9, 0)
		e := NewElector("a", 1, now)
		e.Set([]Address{{IP: ip1}}, now)
		e.ReceiveReport("b", r, now)
		e.Receive("b", &Heartbeat{Epoch: r.Epoch, Ready: true, Claims: []Claim{{IP: ip1, Role: Standby}}}, now)
		e.Tick(now)
		candidates(network{own: []netip.Prefix{netip.PrefixFrom(ip2, 24)}}, e.proposals(now))
		e.ProbeRequests(now)
	})
}

// FuzzObservation reads any frame as ARP and as neighbour discovery. A sighting has either no mark or a valid one.
func FuzzObservation(f *testing.F) {
	mark := newMark(ownerMark, 2, 3)
	solicitation, err := ndp.MarshalMessage(&ndp.NeighborSolicitation{
		TargetAddress: ip6, Options: []ndp.Option{&ndp.RawOption{Type: markOption, Length: 1, Value: mark[:]}},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(solicitation)
	f.Add(slices.Concat(make([]byte, 12), []byte{8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, make([]byte, 10), mark[:], ip1.AsSlice()))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, ok := parseARP(b)
		if m, err := ndp.ParseMessage(b); err == nil {
			s, ok = parseNDP(m)
		}
		if ok && s.Mark != (macAddr{}) && markKind(s.Mark) == 0 {
			t.Errorf("%+v", s)
		}
	})
}
