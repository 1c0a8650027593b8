//go:build system

package translator

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/random"
)

// open loads the program with the fewest capabilities, for which the verifier is strictest. It attaches nothing.
func open(t *testing.T) *Translator {
	t.Helper()
	runtime.LockOSThread() // the thread ends with the test
	const low, high = 1 << unix.CAP_NET_ADMIN, 1 << (unix.CAP_BPF - 32)
	sets := [2]unix.CapUserData{{Effective: low, Permitted: low}, {Effective: high, Permitted: high}}
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		t.Fatal(err)
	}
	tr, err := Open("", 4)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tr.Close)
	return tr
}

// run runs the program on an IP packet.
func run(t *testing.T, tr *Translator, packet []byte) (verdict int32, out []byte) {
	t.Helper()
	etherType := map[byte]uint16{4: unix.ETH_P_IP, 6: unix.ETH_P_IPV6}[packet[0]>>4]
	result, out, err := tr.program.Test(append(be.AppendUint16(make([]byte, 12), etherType), packet...))
	if err != nil {
		t.Fatal(err)
	}
	return int32(result), out[ethernetLen:]
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func randomBytes(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func memoryOf(f *Flow) []byte { return unsafe.Slice((*byte)(unsafe.Pointer(f)), unsafe.Sizeof(*f)) }

const testSlot, testOwner = 3, 77

func randomFlow(r *rand.Rand, tr *Translator, state uint32) *Flow {
	tr.Unindex(testSlot)
	f, addrLen := &tr.Flows[testSlot], oneOf(r, 4, 16)
	addr := func() netip.AddrPort {
		ip, _ := netip.AddrFromSlice(randomBytes(r, addrLen))
		return netip.AddrPortFrom(ip, uint16(r.Uint32()))
	}
	*f = Flow{}
	f.State.Store(state)
	f.Owner.Store(testOwner)
	f.Preface = oneOf[uint32](r, 0, 500)
	for side := range f.Peers {
		p := &f.Peers[side]
		p.Key, p.SeqBase, p.AckBase = KeyOf(addr(), addr()), r.Uint32(), r.Uint32()
		p.ScaleFrom, p.ScaleTo, p.StripECN = uint8(r.IntN(15)), uint8(r.IntN(15)), r.IntN(4) == 0
		p.StampShift.Store(r.Uint32())
		p.Sent.Store(oneOf[uint64](r, 0, 0, 1<<31-50, 1<<32-50, 1<<40))
		f.Peers[1-side].Acked.Store(p.Sent.Load())
	}
	tr.Index(testSlot)
	return f
}

func randomSegment(r *rand.Rand, from, to *Peer) segment {
	near := func(n uint64) uint32 {
		return uint32(n) + oneOf(r, 0, 0, 0, 0, 0, r.Uint32N(5)-2, -r.Uint32N(4*windowSlack), r.Uint32())
	}
	s := segment{
		key: from.Key, ttl: byte(r.Uint32()), ecn: byte(r.IntN(4)), window: uint16(r.Uint32()) >> r.IntN(16),
		flags: oneOf(r, ACK, ACK, ACK, ACK|PSH, ACK|ECE|CWR, ACK|FIN, ACK|FIN, byte(r.Uint32())),
		seq:   from.SeqBase + near(from.Sent.Load()), ack: from.AckBase + near(to.Sent.Load()),
		payload: randomBytes(r, oneOf(r, 0, r.IntN(100))),
	}
	sackLen := oneOf(r, 8, 16, 24, 32, r.IntN(33))
	options := [][]byte{
		append([]byte{OptionTimestamp, 10}, randomBytes(r, 8)...),
		append([]byte{OptionNOP, OptionNOP, OptionTimestamp, 10}, randomBytes(r, oneOf(r, 8, 8, 4))...),
		append([]byte{OptionSACK, byte(2 + sackLen)}, randomBytes(r, sackLen)...),
		{OptionNOP}, bytes.Repeat([]byte{OptionNOP}, r.IntN(31)), {99, 3, 0}, {oneOf[byte](r, 0, 5, 8), byte(r.IntN(5))},
	}
	for _, i := range r.Perm(len(options))[:r.IntN(len(options))] {
		s.options = append(s.options, options[i]...)
	}
	s.options = append(s.options, 0, 0, 0)
	s.options = s.options[:min(len(s.options)&^3, 40)]
	return s
}

// TestProgramMatchesModel compares verdicts, packets, flows and notifications for random conversations.
func TestProgramMatchesModel(t *testing.T) {
	tr, r := open(t), random.New(t)
	queue, err := tr.NewQueue(testOwner)
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	reached := make(map[uint32]int)
	for range 3000 {
		f, model := randomFlow(r, tr, oneOf[uint32](r, Pending, Active, Active)), new(Flow)
		copy(memoryOf(model), memoryOf(f))
		for range 20 {
			side := r.Uint32N(2)
			from, to := &model.Peers[side], &model.Peers[1-side]
			s := randomSegment(r, from, to)
			want := s.encode()
			verdict, got := run(t, tr, want)
			wantVerdict := step(model, side, s)
			if wantVerdict == verdictRedirect {
				want = translate(s, from, to).encode()
			}
			if verdict != wantVerdict || !bytes.Equal(got, want) || !bytes.Equal(memoryOf(f), memoryOf(model)) {
				t.Fatalf("side %d sends %+v\ngot  %d %x\nwant %d %x\ngot  %+v\nwant %+v",
					side, s, verdict, got, wantVerdict, want, f, model)
			}
		}
		reached[f.State.Load()]++
		if slot, ok := queue.Next(); ok != (f.State.Load() >= Closed) || (ok && slot != testSlot) {
			t.Fatalf("in state %d, the queue returns %d, %t", f.State.Load(), slot, ok)
		}
	}
	if min(reached[Canceled], reached[Active], reached[Closed], reached[Reset]) == 0 {
		t.Errorf("some states were not reached: %v", reached)
	}
}

// TestPacketTooBig checks that an error about a translated segment becomes an error about the original segment.
func TestPacketTooBig(t *testing.T) {
	tr, r := open(t), random.New(t)
	for range 1000 {
		f, side := randomFlow(r, tr, Active), r.IntN(2)
		from, to := &f.Peers[side], &f.Peers[1-side]
		s := randomSegment(r, from, to)
		s.ttl, s.ecn = hopLimit, 0
		verdict, got := run(t, tr, translate(s, from, to).tooBig())
		if want := s.tooBig(); verdict != verdictRedirect || !bytes.Equal(got, want) {
			t.Fatalf("verdict %d\ngot  %x\nwant %x", verdict, got, want)
		}
	}
}

// TestOtherConnections checks that their packets stay unchanged, even if truncated, and that Handshake follows them.
func TestOtherConnections(t *testing.T) {
	tr, r := open(t), random.New(t)
	for range 1000 {
		f := randomFlow(r, tr, Active)
		syn := randomSegment(r, &f.Peers[Client], &f.Peers[Server])
		syn.key.ports[0]++
		syn.flags = SYN
		data := segment{key: syn.key, flags: ACK, seq: syn.seq + 1, payload: make([]byte, 50)}
		for _, packet := range [][]byte{syn.encode(), data.encode(), data.encode()[:40+r.IntN(30)], data.tooBig()} {
			if verdict, got := run(t, tr, packet); verdict != verdictPass || !bytes.Equal(got, packet) {
				t.Fatalf("verdict %d\ngot  %x\nwant %x", verdict, got, packet)
			}
		}
		h, _ := tr.Handshake(&syn.key)
		if uint32(h.Seen) != syn.seq+51 || !bytes.HasPrefix(h.Header[tcpLen:], syn.options) {
			t.Fatalf("handshake %+v after %+v", h, syn)
		}
	}
}

// TestSYNEditor checks that only the timestamps of a marked SYN change, and that its checksum stays right.
func TestSYNEditor(t *testing.T) {
	tr, r := open(t), random.New(t)
	for range 200 {
		start := []byte{OptionMSS, 4, 5, 0, 4, 2}
		stamps, end := append([]byte{OptionTimestamp, 10}, randomBytes(r, 8)...), []byte{OptionNOP, 3, 3, 7}
		s := segment{key: randomFlow(r, tr, Active).Peers[Client].Key, flags: oneOf[byte](r, SYN, SYN|ECE|CWR, SYN|ACK, ACK)}
		s.options = slices.Concat(start, stamps, end)
		packet, priority := s.encode(), oneOf[uint32](r, NoTimestamps, 0)
		if priority == NoTimestamps && s.flags&ACK == 0 {
			s.options = slices.Concat(start, bytes.Repeat([]byte{OptionNOP}, len(stamps)), end)
		}
		etherType := map[byte]uint16{4: unix.ETH_P_IP, 6: unix.ETH_P_IPV6}[packet[0]>>4]
		frame := append(be.AppendUint16(make([]byte, 12), etherType), packet...)
		options := ebpf.RunOptions{Data: frame, DataOut: make([]byte, 256), Context: [9]uint32{8: priority}}
		verdict, err := tr.editor.Run(&options)
		if got := options.DataOut[ethernetLen:]; err != nil || int32(verdict) != verdictPass || !bytes.Equal(got, s.encode()) {
			t.Fatalf("verdict %d, error %v\ngot  %x\nwant %x", verdict, err, got, s.encode())
		}
	}
}

// TestResync checks that a stale flow learns any progress, only beginning with the server, and only once.
func TestResync(t *testing.T) {
	tr, r := open(t), random.New(t)
	for range 1000 {
		f := randomFlow(r, tr, Active)
		var sent [2]uint64
		for side := range f.Peers {
			f.Peers[side].Window.Store(Stale)
			sent[side] = f.Peers[side].Sent.Load() + oneOf(r, 0, r.Uint64N(1<<32-windowSlack))
		}
		expect := func(side int, flags byte, offBy uint32, want int32) {
			t.Helper()
			p := &f.Peers[side]
			s := segment{key: p.Key, flags: flags, seq: p.SeqBase + uint32(sent[side]) + offBy, ack: p.AckBase + uint32(sent[1-side])}
			if verdict, _ := run(t, tr, s.encode()); verdict != want {
				t.Fatalf("verdict %d, want %d, for %+v in %+v", verdict, want, s, f)
			}
		}
		const far = 2 * windowSlack
		expect(Client, ACK, far, verdictRedirect)
		expect(Client, ACK|FIN, 0, verdictDrop)
		expect(Server, ACK, 0, verdictRedirect)
		expect(Client, ACK, far, verdictDrop)
		expect(Client, ACK, 0, verdictRedirect)
		for side := range f.Peers {
			expect(side, ACK, far, verdictDrop)
			if p := &f.Peers[side]; p.IsStale() || p.Sent.Load() != sent[side] || p.Acked.Load() != sent[1-side] {
				t.Fatalf("side %d is %+v after %v bytes", side, p, sent)
			}
		}
	}
}

// TestCanceledFlow checks that Handshake follows the data that cancels a flow. The next attempt fails otherwise.
func TestCanceledFlow(t *testing.T) {
	tr, r := open(t), random.New(t)
	for side := range 2 {
		p := &randomFlow(r, tr, Pending).Peers[side]
		tr.Unindex(testSlot)
		run(t, tr, segment{key: p.Key, flags: SYN, seq: p.SeqBase - 1}.encode())
		tr.Index(testSlot)
		for i := range uint32(2) {
			s := segment{key: p.Key, flags: ACK, seq: p.SeqBase + i, ack: p.AckBase - 1, payload: []byte{1}}
			verdict, _ := run(t, tr, s.encode())
			if h, _ := tr.Handshake(&p.Key); verdict != verdictPass || uint32(h.Seen) != s.seq+1 {
				t.Errorf("side %d: verdict %d, seen %d, want %d", side, verdict, uint32(h.Seen), s.seq+1)
			}
		}
	}
}

// TestFlowWithoutPreface checks that no segment activates such a flow. Its owner may still find that a socket has received
// earlier data, and a translated segment would take the place of that data in the stream.
func TestFlowWithoutPreface(t *testing.T) {
	tr, r := open(t), random.New(t)
	for side := range 2 {
		for size, want := range []uint32{0: Pending, 1: Canceled} {
			f := randomFlow(r, tr, Pending)
			f.Preface = 0
			p := &f.Peers[side]
			s := segment{key: p.Key, flags: ACK, seq: p.SeqBase, ack: p.AckBase, payload: make([]byte, size)}
			verdict, _ := run(t, tr, s.encode())
			if state := f.State.Load(); verdict != verdictPass || state != want {
				t.Errorf("side %d sends %d bytes: got verdict %d and state %d, want %d and %d",
					side, size, verdict, state, verdictPass, want)
			}
		}
	}
}
