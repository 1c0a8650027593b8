package mirror

import (
	"bytes"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/test/random"
)

func sampleRecord(ip string, n uint32) *offload.Record {
	at := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr(ip), port) }
	return &offload.Record{
		Term: 3, Preface: 8,
		Label: offload.Label{
			Start: time.Unix(0, 1e18), Entrypoint: 1, Router: 2, Service: 3, Pool: 4, Client: at(5), Destination: at(6),
			Backend: at(7), ServerName: []byte("db.test"), ALPN: []byte("postgresql"), TLS: true,
		},
		Peers: [2]offload.PeerRecord{
			{Remote: at(1), Local: at(2), PeerState: offload.PeerState{Acked: 1 << 40, ScaleFrom: 7, Timestamps: true}},
			{Remote: at(3), Local: at(4), PeerState: offload.PeerState{SeqBase: n, Fin: 9}},
		},
	}
}

var sample = message{header{1, 2, 0}, []change{{0, sampleRecord("192.0.2.1", 1)}, {7, nil}, {9, sampleRecord("2001:db8::1", 2)}}}

func TestDecode(t *testing.T) {
	b := sample.encode()
	if got, err := decode(b); err != nil || !reflect.DeepEqual(got, sample) {
		t.Errorf("got %+v, %v", got, err)
	}
	mixed, scaled := sampleRecord("192.0.2.1", 1), sampleRecord("192.0.2.1", 1)
	mixed.Peers[1].Remote = netip.MustParseAddrPort("[2001:db8::1]:1")
	scaled.Peers[0].ScaleTo = 15
	for name, bad := range map[string][]byte{
		"truncated":     b[:len(b)-1],
		"large slot":    message{changes: []change{{offload.DefaultCapacity, nil}}}.encode(),
		"repeated slot": message{changes: []change{{1, nil}, {1, nil}}}.encode(),
		"IP versions":   message{changes: []change{{1, mixed}}}.encode(),
		"window scale":  message{changes: []change{{1, scaled}}}.encode(),
	} {
		if _, err := decode(bad); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample.encode())
	f.Add(encodeRefusal(unexplained))
	f.Add(encodeReceipts(map[uint32]*offload.Record{0: sampleRecord("192.0.2.1", 1)}))
	f.Fuzz(func(t *testing.T, b []byte) {
		decodeRefusal(b)
		decodeReceipts(b)
		m, err := decode(b)
		if err != nil {
			return
		}
		r := newReplica(acceptAll)
		r.apply(m, time.Time{})
		r.apply(m, time.Time{}) // compares the IDs
		if again, err := decode(m.encode()); err != nil || !bytes.Equal(again.encode(), m.encode()) {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}

// TestReplicaConverges loses, repeats and reorders messages, and restarts both nodes.
func TestReplicaConverges(t *testing.T) {
	const slots = 20
	rand, now := random.New(t), time.Now()
	f, r, versions := newFeed(), newReplica(acceptAll), make([]uint64, slots)
	own := newTable()
	read := func(slot uint32) (*offload.Record, uint64) {
		if own.versions[slot] == 0 {
			return nil, 0
		}
		return sampleRecord("192.0.2.1", uint32(versions[slot])), versions[slot]
	}
	var sent [][]byte
	send := func() []byte {
		now = now.Add(resendInterval)
		setVersions(own, versions...)
		sent = append(sent, f.next(own, read, time.Time{}, now))
		return sent[len(sent)-1]
	}
	deliver := func(b []byte, confirm bool) {
		m, err := decode(b)
		if err != nil {
			t.Fatal(err)
		}
		if response, err := decode(r.apply(m, now)); err == nil && confirm {
			f.confirm(response.header, nil, now)
		}
	}
	for round := range 20 {
		for range 8 {
			versions[rand.IntN(slots)] = uint64((rand.Uint32() | 1) * rand.Uint32N(2))
			switch b := send(); rand.IntN(16) {
			case 0:
				f = newFeed()
			case 1:
				r = newReplica(acceptAll)
			case 2, 3, 4:
				deliver(sent[rand.IntN(len(sent))], true)
			default:
				deliver(b, rand.IntN(2) == 0)
			}
		}
		deliver(send(), true)
		deliver(send(), true)
		for slot := range uint32(slots) {
			want, _ := read(slot)
			if got := r.entries[slot]; (got == nil) != (want == nil) || (got != nil && got.ID() != want.ID()) {
				t.Fatalf("round %d, slot %d: got %+v, want %+v", round, slot, got, want)
			}
		}
	}
}

func TestBusyNodesAreNotSilent(t *testing.T) {
	m, f, now := New(Options{}), newFeed(), time.Now()
	m.feeds["lb-2"] = f
	send := func(after time.Duration) (confirmation header) {
		now = now.Add(after)
		f.next(m.table, func(uint32) (*offload.Record, uint64) { return nil, 0 }, time.Time{}, now)
		return header{f.last.Stream, f.last.Seq, 1}
	}
	check := func(after string, want int) {
		if got := m.count(now).Silent; len(got) != want {
			t.Errorf("after %s: silent nodes %v, want %d", after, got, want)
		}
	}
	f.confirm(send(0), nil, now)
	f.confirm(send(0), nil, now)
	late := send(time.Minute)
	check("a pause of this node", 0)
	for range 10 {
		next := send(resendInterval)
		f.confirm(late, nil, now)
		late = next
	}
	check("late confirmations", 0)
	for range 10 {
		send(resendInterval)
	}
	check("no confirmations", 1)
}

// A new replica gets every slot, which can take a busy node longer than resendInterval.
func TestLateConfirmationsCount(t *testing.T) {
	m, f, now := New(Options{}), newFeed(), time.Now()
	m.feeds["lb-2"] = f
	read := func(slot uint32) (*offload.Record, uint64) { return nil, m.table.versions[slot] }
	var last []byte
	for i := range uint64(6) {
		now = now.Add(resendInterval)
		setVersions(m.table, 1, 3+2*i)
		last = f.next(m.table, read, time.Time{}, now)
		f.confirm(header{f.last.Stream, f.last.Seq - 1, 1}, nil, now)
	}
	sent, _ := decode(last)
	if got := m.count(now).Protected; got != 1 || len(sent.changes) != 1 {
		t.Errorf("got %d protected flows and %d repeated slots, want 1 of each", got, len(sent.changes))
	}
}

// setVersions sets the versions of the first slots, and frees the other slots.
func setVersions(t *table, bySlot ...uint64) {
	var flows []offload.FlowVersion
	for slot, version := range bySlot {
		if version != 0 {
			flows = append(flows, offload.FlowVersion{Slot: uint32(slot), Version: version})
		}
	}
	t.set(flows)
}

// A feed that has stopped comparing slots starts again when the table or the replica changes.
func TestQuietFeedResumes(t *testing.T) {
	own, f, now := newTable(), newFeed(), time.Now()
	read := func(slot uint32) (*offload.Record, uint64) { return nil, own.versions[slot] }
	for _, step := range []struct {
		name     string
		replica  uint64
		versions []uint64
		want     int
	}{
		{"first replica", 1, nil, offload.DefaultCapacity},
		{"new flows", 1, []uint64{1, 3}, 2},
		{"no change", 1, []uint64{1, 3}, 0},
		{"new version", 1, []uint64{1, 5}, 1},
		{"ended flow", 1, []uint64{0, 5}, 1},
		{"restarted node", 3, []uint64{0, 5}, offload.DefaultCapacity},
	} {
		changes := 0
		for range 3 {
			now = now.Add(resendInterval)
			setVersions(own, step.versions...)
			sent, err := decode(f.next(own, read, time.Time{}, now))
			if err != nil {
				t.Fatalf("%s: %v", step.name, err)
			}
			changes += len(sent.changes)
			f.confirm(header{sent.Stream, sent.Seq, step.replica}, nil, now)
		}
		if quiet := f.matched == own.revision; changes != step.want || !quiet {
			t.Errorf("%s: sent %d changes, want %d; quiet again: %t", step.name, changes, step.want, quiet)
		}
	}
}
