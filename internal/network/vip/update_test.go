package vip

import (
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"
)

func largestUpdates() []*update {
	rows := slices.Repeat([]row{{slot: MaxAddresses - 1, version: 1 << 62, entry: entry{
		Claim: Claim{ip6, Leaving, 1 << 62, math.MaxUint32, 1 << 32 * time.Second}, drain: macAddr{1, 2, 3, 4, 5, 6},
		report: AddressReport{addressID(ip6), servesNothing, CutOff, math.MaxUint16}, pending: true, exclusive: true,
	}}}, MaxAddresses)
	unused := make([]row, MaxAddresses)
	return []*update{
		{epoch: 1 << 62, rows: rows[:fitRows(rows)]},
		{epoch: 1 << 62, rows: unused[:fitRows(unused)]},
		{epoch: 1 << 62, requests: slices.Repeat([]request{{idOf("a"), 1 << 62}}, maxRequests)},
	}
}

func TestUpdateFitsIntoAPacket(t *testing.T) {
	for _, u := range largestUpdates() {
		b := u.encode()
		if got, err := decodeUpdate(b); len(b) > maxMessage || err != nil || !reflect.DeepEqual(got, u) {
			t.Errorf("%d bytes, %v: got %+v, want %+v", len(b), err, got, u)
		}
		for n := range b {
			if _, err := decodeMessage("a", b[:n]); err == nil {
				t.Errorf("the first %d bytes: got no error", n)
			}
		}
	}
}

func TestDigestFitsIntoAHeartbeat(t *testing.T) {
	hb := largest()
	hb.Digest, hb.Peers = math.MaxUint64, nil
	for !hb.peersFull() {
		hb.Peers = append(hb.Peers, 1)
	}
	b := hb.Encode()
	if got, err := DecodeHeartbeat(b); len(b) > maxMessage || err != nil || !reflect.DeepEqual(got, hb) {
		t.Errorf("%d bytes, %v: got %+v, want %+v", len(b), err, got, hb)
	}
}

// Whatever the network loses, repeats or delays, a peer sees exactly the state at the time of some heartbeat.
func TestReplicaIsNeverPartial(t *testing.T) {
	for seed := range seeds(t, 10) {
		rng, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(1e9, 0)
		a, b := NewElector("a", 1, now), NewElector("b", 1, now)
		all, states := manyAddresses(120), make(map[[2]uint64]map[netip.Addr]uint16)
		var network [][]byte
		deliver := func(from, to *Elector, packet []byte) {
			m, err := decodeMessage(from.self, packet)
			if err != nil {
				t.Fatal(err)
			}
			to.handle(m, now)
			if p := to.peers["a"]; p != nil {
				same := func(got *entry, want uint16) bool { return got.report.TrackPenalty == want }
				if !maps.EqualFunc(p.table.entries, states[[2]uint64{p.Epoch, p.Seq}], same) {
					t.Fatalf("seed %d: the replica differs from the table of heartbeat %d", seed, p.Seq)
				}
			}
		}
		for round := range 210 {
			now = now.Add(tickInterval)
			faulty := round < 200
			if round%70 == 0 {
				a = NewElector("a", a.epoch+1, now)
			}
			if faulty && round%7 == 0 {
				rng.Shuffle(len(all), reflect.Swapper(all))
				a.Set(all[:maxInline+1+rng.IntN(90)], now)
			}
			a.SetConditions(all[rng.IntN(len(all))].IP, Conditions{Penalty: uint16(round)})
			hb, state := a.Heartbeat(now), make(map[netip.Addr]uint16)
			for _, address := range a.addrs {
				state[address.IP] = address.conditions.Penalty
			}
			states[[2]uint64{hb.Epoch, hb.Seq}] = state
			network = slices.Concat(network, a.updates(now), [][]byte{hb.Encode()})
			rng.Shuffle(len(network), reflect.Swapper(network))
			network = slices.DeleteFunc(network, func(packet []byte) bool {
				if !faulty || rng.IntN(3) > 0 {
					deliver(a, b, packet)
				}
				return !faulty || rng.IntN(3) > 0
			})
			if packet := b.requests(now); packet != nil {
				deliver(b, a, packet)
			}
		}
		if p := b.peers["a"]; p == nil || p.Epoch != a.epoch || p.Seq != a.seq {
			t.Errorf("seed %d: the replica has not caught up", seed)
		}
	}
}

func FuzzDecodeUpdate(f *testing.F) {
	for _, u := range largestUpdates() {
		f.Add(u.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		u, err := decodeUpdate(b)
		if err != nil {
			return
		}
		if again, err := decodeUpdate(u.encode()); err != nil || !reflect.DeepEqual(again, u) {
			t.Errorf("%v: %+v, then %+v", err, u, again)
		}
		now := time.Unix(1e9, 0)
		e := NewElector("a", 1, now)
		e.Set(append(manyAddresses(maxInline), Address{IP: ip6}), now)
		e.receiveUpdate("b", u, now)
		e.Receive("b", &Heartbeat{Epoch: u.epoch, Ready: true, Digest: e.replicas["b"].digest}, now)
		e.Tick(now)
		e.Assignments(now)
		e.Heartbeat(now)
		for _, packet := range e.updates(now) {
			if _, err := decodeUpdate(packet); err != nil {
				t.Errorf("this node's next update: %v", err)
			}
		}
	})
}
