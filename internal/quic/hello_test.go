package quic

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/sni"
)

// vector returns a packet of an appendix.
func vector(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name + ".hex")
	if err != nil {
		t.Fatal(err)
	}
	b, err := hex.DecodeString(strings.ReplaceAll(string(text), "\n", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestVectors decrypts the client's packets of both appendices.
func TestVectors(t *testing.T) {
	for _, name := range []string{"rfc9001-a2", "rfc9369-a2"} {
		packet := vector(t, name)
		before := bytes.Clone(packet)
		var h Hello
		var plain []byte
		hello, err := h.Add(packet, &plain)
		if err != nil || string(hello.ServerName) != "example.com" {
			t.Errorf("%s: name %q, %v", name, hello.ServerName, err)
		}
		if !bytes.Equal(packet, before) {
			t.Errorf("%s: the datagram has changed", name)
		}
	}
}

// TestRetryVector: a Retry packet, which only servers send, has no ClientHello (RFC 9001 appendix A.4).
func TestRetryVector(t *testing.T) {
	packet, _ := hex.DecodeString("ff000000010008f067a5502a4262b5746f6b656e04a265ba2eff4d829058fb3f0f2496ba")
	var h Hello
	var plain []byte
	if _, err := h.Add(packet, &plain); err != ErrNoHello {
		t.Errorf("error %v", err)
	}
	if id, ok := SenderID(packet); !ok || hex.EncodeToString(id) != "f067a5502a4262b5" {
		t.Errorf("the server's ID is %x", id)
	}
}

// seal makes an Initial packet.
func seal(version uint32, id []byte, number uint32, frames []byte) []byte {
	k, err := newKeys(version, id)
	if err != nil {
		panic(err)
	}
	first := byte(0xc3)
	if version == version2 {
		first = 0xd3
	}
	b := binary.BigEndian.AppendUint32([]byte{first}, version)
	b = append(append(b, byte(len(id))), id...)
	b = append(b, 0, 0) // no ID of the client, no token
	b = binary.BigEndian.AppendUint16(b, 0x4000|uint16(4+len(frames)+16))
	at := len(b)
	b = binary.BigEndian.AppendUint32(b, number)
	nonce := k.iv
	for i := range 4 {
		nonce[8+i] ^= b[at+i]
	}
	b = k.packet.Seal(b, nonce[:], frames, b)
	var mask [16]byte
	k.header.Encrypt(mask[:], b[at+4:at+20])
	b[0] ^= mask[0] & 0x0f
	for i := range 4 {
		b[at+i] ^= mask[1+i]
	}
	return b
}

func cryptoFrame(at int, data []byte) []byte {
	b := binary.BigEndian.AppendUint32([]byte{frameCrypto}, 0x80000000|uint32(at))
	b = binary.BigEndian.AppendUint16(b, 0x4000|uint16(len(data)))
	return append(b, data...)
}

// message returns a ClientHello for a name with an extension of the given size.
func message(name string, filler int) []byte {
	ext := func(kind int, data []byte) []byte {
		b := binary.BigEndian.AppendUint16(nil, uint16(kind))
		return append(binary.BigEndian.AppendUint16(b, uint16(len(data))), data...)
	}
	host := append([]byte{0, byte(len(name) >> 8), byte(len(name))}, name...)
	list := append(binary.BigEndian.AppendUint16(nil, uint16(len(host))), host...)
	exts := append(ext(0x7777, make([]byte, filler)), ext(0, list)...)
	body := append(make([]byte, 34), 0, 0, 2, 0x13, 1, 1, 0)
	body[0], body[1] = 3, 3
	body = append(binary.BigEndian.AppendUint16(body, uint16(len(exts))), exts...)
	return append([]byte{1, byte(len(body) >> 16), byte(len(body) >> 8), byte(len(body))}, body...)
}

// TestPieces cuts a ClientHello into pieces that overlap, mixes them, and sends them in several datagrams. The name is known with the datagram that
// closes the last gap, and not before.
func TestPieces(t *testing.T) {
	chance := random.New(t)
	id := []byte("8 bytes!")
	var h Hello
	var plain []byte
	for round := range 300 {
		h.Reset()
		version := []uint32{version1, version2}[round%2]
		text := message("shop.example.com", chance.IntN(4000))
		var frames [][]byte
		var spans []piece
		for at := 0; at < len(text); {
			end := min(at+1+chance.IntN(900), len(text))
			start := max(at-chance.IntN(20), 0)
			frames, spans = append(frames, cryptoFrame(start, text[start:end])), append(spans, piece{start, end})
			at = end
		}
		order := chance.Perm(len(frames))
		covered := make([]bool, len(text))
		for number := 0; len(order) > 0; number++ {
			payload := []byte{framePing, framePadding}
			for n := 1 + chance.IntN(3); n > 0 && len(order) > 0; n-- {
				payload = append(payload, frames[order[0]]...)
				for i := spans[order[0]].start; i < spans[order[0]].end; i++ {
					covered[i] = true
				}
				order = order[1:]
			}
			hello, err := h.Add(seal(version, id, uint32(number), payload), &plain)
			switch complete := !slices.Contains(covered, false); {
			case !complete && err != ErrShort:
				t.Fatalf("an incomplete ClientHello gives %v", err)
			case complete && (err != nil || string(hello.ServerName) != "shop.example.com"):
				t.Fatalf("name %q, %v", hello.ServerName, err)
			}
		}
	}
}

func TestBadPackets(t *testing.T) {
	id := []byte("8 bytes!")
	good := seal(version1, id, 0, cryptoFrame(0, message("a.example", 10)))
	forged := bytes.Clone(good)
	forged[len(forged)-1] ^= 1
	other := bytes.Clone(good)
	binary.BigEndian.PutUint32(other[1:], 0x1a2a3a4a)
	many := []byte{}
	for i := range maxPieces + 1 {
		many = append(many, cryptoFrame(10+2*i, []byte{1})...)
	}
	tests := map[string]struct {
		datagram []byte
		want     error
	}{
		"empty":                       {nil, ErrNoHello},
		"DNS":                         {[]byte("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x07example\x03com\x00\x00\x01\x00\x01"), ErrNoHello},
		"after the handshake":         {append([]byte{0x43}, make([]byte, 40)...), ErrNoHello},
		"unknown version":             {other, ErrNoHello},
		"version negotiation":         {append([]byte{0x80, 0, 0, 0, 0, 0, 0}, 0, 0, 0, 1), ErrNoHello},
		"forged":                      {forged, ErrNoHello},
		"cut":                         {good[:len(good)-1], ErrInvalid},
		"only the header":             {good[:15], ErrInvalid},
		"connection ID of 21 bytes":   {append([]byte{0xc0, 0, 0, 0, 1, 21}, make([]byte, 60)...), ErrNoHello},
		"too short for a sample":      {[]byte{0xc0, 0, 0, 0, 1, 1, 7, 0, 0, 4, 1, 2, 3, 4}, ErrNoHello},
		"unknown frame":               {seal(version1, id, 0, []byte{0x08, 0, 0, 0}), ErrInvalid},
		"close":                       {seal(version1, id, 0, []byte{frameClose, 0, 0, 0}), ErrNoHello},
		"beyond the limit":            {seal(version1, id, 0, cryptoFrame(MaxHello, []byte{1})), ErrInvalid},
		"longer than the limit":       {seal(version1, id, 0, cryptoFrame(0, []byte{1, 0, 0x40, 0, 3, 3})), ErrInvalid},
		"too many pieces":             {seal(version1, id, 0, many), ErrInvalid},
		"acknowledgement without end": {seal(version1, id, 0, []byte{frameAck, 0, 0, 0x3f, 0, 0}), ErrInvalid},
		"not a ClientHello":           {seal(version1, id, 0, cryptoFrame(0, []byte{2, 0, 0, 1, 0})), sni.ErrMalformed},
		"acknowledgement, padding":    {seal(version1, id, 0, []byte{frameAckECN, 0, 0, 0, 0, 0, 0, 0, 0, 0}), ErrShort},
	}
	for name, test := range tests {
		var h Hello
		var plain []byte
		if _, err := h.Add(test.datagram, &plain); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

// TestAnotherConnection: a client that begins anew from the same port gets the name of its new ClientHello.
func TestAnotherConnection(t *testing.T) {
	var h Hello
	var plain []byte
	old, text := message("old.example", 100), message("new.example", 0)
	if _, err := h.Add(seal(version1, []byte("first id"), 0, cryptoFrame(0, old[:50])), &plain); err != ErrShort {
		t.Fatal(err)
	}
	hello, err := h.Add(seal(version1, []byte("second id"), 0, cryptoFrame(0, text)), &plain)
	if err != nil || string(hello.ServerName) != "new.example" {
		t.Errorf("name %q, %v", hello.ServerName, err)
	}
}

// TestAllocations: a reused Hello allocates what the keys need, and nothing for further datagrams.
func TestAllocations(t *testing.T) {
	text := message("a.example", 1500)
	id := []byte("8 bytes!")
	first, second := seal(version1, id, 0, cryptoFrame(0, text[:1000])), seal(version1, id, 1, cryptoFrame(1000, text[1000:]))
	var h Hello
	var plain []byte
	if _, err := h.Add(first, &plain); err != ErrShort {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(100, func() {
		if _, err := h.Add(second, &plain); err != nil {
			t.Fatal(err)
		}
	}); n > 0 {
		t.Errorf("%v allocations for a further datagram", n)
	}
}

func BenchmarkHello(b *testing.B) {
	packet := vector(b, "rfc9001-a2")
	var h Hello
	var plain []byte
	b.ReportAllocs()
	for b.Loop() {
		h.Reset()
		if _, err := h.Add(packet, &plain); err != nil {
			b.Fatal(err)
		}
	}
}

// FuzzDatagram: no datagram makes Add panic, and none is changed.
func FuzzDatagram(f *testing.F) {
	f.Add(vector(f, "rfc9001-a2"), 100)
	f.Add(vector(f, "rfc9369-a2"), 1200)
	f.Fuzz(func(t *testing.T, b []byte, cut int) {
		before := bytes.Clone(b)
		var h Hello
		var plain []byte
		cut = min(max(cut, 0), len(b))
		_, _ = h.Add(b[:cut], &plain)
		_, _ = h.Add(b[cut:], &plain)
		_, _ = h.Add(b, &plain)
		if !bytes.Equal(b, before) {
			t.Error("the datagram has changed")
		}
		ids := NewIDs[int](16)
		if id, ok := SenderID(b); ok {
			ids.Set(id, new(int))
		}
		ids.Find(b)
	})
}

// FuzzFrames tries what is inside the encryption.
func FuzzFrames(f *testing.F) {
	text := message("a.example", 20)
	f.Add(cryptoFrame(0, text), cryptoFrame(0, nil))
	f.Add(cryptoFrame(30, text[30:]), cryptoFrame(0, text[:40]))
	f.Add([]byte{frameAck, 5, 0, 1, 0, 0, 0, framePing}, cryptoFrame(2, text[2:]))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var h Hello
		for _, frames := range [][]byte{first, second} {
			if h.addFrames(frames) != nil {
				return
			}
			for i, p := range h.pieces {
				if p.start >= p.end || p.end > MaxHello || (i > 0 && p.start <= h.pieces[i-1].end) {
					t.Fatalf("pieces %v", h.pieces)
				}
			}
			_, _ = h.parse()
		}
	})
}

// TestContinue: the later Initial packets of a connection cannot show the server another name.
func TestContinue(t *testing.T) {
	id, allowed, denied := []byte("first id"), message("a.example", 100), message("b.example", 100)
	for name, tt := range map[string]struct {
		packet []byte
		want   error
	}{
		"a repeated part":          {seal(version1, id, 1, cryptoFrame(50, allowed[50:])), nil},
		"the other version":        {seal(version2, id, 1, cryptoFrame(50, allowed[50:])), nil},
		"a second ClientHello":     {seal(version1, id, 1, cryptoFrame(len(allowed), message("a.example", 200))), nil},
		"another connection":       {seal(version1, []byte("other id"), 0, cryptoFrame(0, denied)), ErrNoHello},
		"another name":             {seal(version1, id, 1, cryptoFrame(50, denied[50:])), ErrInvalid},
		"a second with other name": {seal(version1, id, 1, cryptoFrame(len(allowed), denied)), ErrInvalid},
	} {
		var h Hello
		var plain []byte
		if _, err := h.Add(seal(version1, id, 0, cryptoFrame(0, allowed)), &plain); err != nil {
			t.Fatal(err)
		}
		if hello, err := h.Continue(tt.packet, &plain); err != tt.want || (err == nil && string(hello.ServerName) != "a.example") {
			t.Errorf("%s: name %q, %v", name, hello.ServerName, err)
		}
	}
}

func TestReadFlight(t *testing.T) {
	const handshake = "\xe0\x00\x00\x00\x01\x02id\x00\x03abc"
	frames := cryptoFrame(0, message("a.example", 0))
	own, other := string(seal(version1, []byte("id"), 0, frames)), string(seal(version1, []byte("other"), 0, frames))
	for name, tt := range map[string]struct {
		datagram string
		initials int // -1 = invalid
	}{
		"coalesced and padded":    {own + own + handshake + "\x00\x00", 2 * len(own)},
		"no Initial":              {handshake + "\x40 short", 0},
		"two connections":         {own + other, -1},
		"behind another type":     {handshake + own, -1},
		"longer than the payload": {own[:len(own)-1], -1},
	} {
		if f, ok := ReadFlight([]byte(tt.datagram)); ok != (tt.initials >= 0) || (ok && f.Initials != tt.initials) {
			t.Errorf("%s: got %+v, %v", name, f, ok)
		}
	}
}
