package inventory

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
)

// container returns an object as a node tells it.
func container(name string) provider.Object {
	return provider.Object{
		Name: "container " + name, Base: name, Ready: true, Created: time.Unix(1_800_000_000, 250),
		Labels: map[string]string{"traefik.http.routers.a.rule": "Host(`" + name + "`)"},
		Ports:  []provider.Port{{Number: 80, Host: netip.MustParseAddrPort("10.0.0.1:8080"), Public: true}, {Number: 53, UDP: true}},
	}
}

func pack(t *testing.T, objects ...provider.Object) Pieces {
	t.Helper()
	pieces, left, err := Pack(objects, nil)
	if err != nil || len(left) > 0 {
		t.Fatalf("left %v, %v", left, err)
	}
	return pieces
}

func TestPieces(t *testing.T) {
	var all []provider.Object
	for i := range 1000 {
		all = append(all, container(fmt.Sprint("c", i)))
	}
	all[7].Networks = []provider.Network{{Name: "mesh", Addr: netip.MustParseAddr("10.9.0.7")}}
	pieces := pack(t, all...)
	var got []provider.Object
	size := 0
	for sum, packed := range pieces {
		size += len(packed)
		is, objects, err := unpack(packed, false)
		if err != nil || is != sum {
			t.Fatalf("piece %x is %x: %v", sum, is, err)
		}
		got = append(got, objects...)
	}
	t.Logf("%d containers take %d bytes in %d pieces", len(all), size, len(pieces))
	byName := func(a, b provider.Object) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(all, byName)
	slices.SortFunc(got, byName)
	for i := range all {
		all[i].Remote = true
	}
	if diff := cmp.Diff(all, got, compareAddrs); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	// One changed container changes one piece. The order of the list does not matter.
	slices.Reverse(all)
	all[0].Ready = false
	next, _, err := Pack(all, pieces)
	if err != nil {
		t.Fatal(err)
	}
	changed := 0
	for sum := range next {
		if pieces[sum] == nil {
			changed++
		}
	}
	if changed != 1 || len(next) != len(pieces) {
		t.Errorf("%d of %d pieces have changed", changed, len(next))
	}
}

// TestPackLimits checks that a container that does not fit is left out alone.
func TestPackLimits(t *testing.T) {
	large, nameless := container("large"), container("nameless")
	large.Labels["traefik.x"] = strings.Repeat("x", maxObject)
	nameless.Name = ""
	pieces, left, err := Pack([]provider.Object{container("a"), large, nameless}, nil)
	if err != nil || !slices.Equal(left, []string{"", "container large"}) || len(pieces) != 1 {
		t.Errorf("%d pieces, left %q, %v", len(pieces), left, err)
	}
	var many []provider.Object
	for i := 0; len(many) < 20; i++ {
		o := container(fmt.Sprint("c", i))
		o.Labels["traefik.x"] = strings.Repeat("x", maxObject-1000)
		if pieceOf(o.Name) == 0 {
			many = append(many, o)
		}
	}
	pieces, left, err = Pack(many, nil)
	if err != nil || len(left) == 0 {
		t.Errorf("%d of %d containers with long labels do not fit, %v", len(left), len(many), err)
	}
	for _, packed := range pieces {
		if _, _, err := unpack(packed, false); err != nil {
			t.Errorf("a piece that is too large is told: %v", err)
		}
	}
}

func TestUnpackRefuses(t *testing.T) {
	zip := func(text string) []byte {
		packed, err := compress([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return packed
	}
	const good = `{"name":"container a","base":"a","ports":[{"number":80,"host":"10.0.0.1:80"}]}`
	if _, objects, err := unpack(zip(good+good), false); err != nil || len(objects) != 2 {
		t.Fatalf("%v, %v", objects, err)
	}
	for name, packed := range map[string][]byte{
		"nothing":              nil,
		"text":                 []byte(good),
		"half":                 zip(good)[:20],
		"no object":            zip(`[]`),
		"no name":              zip(`{"base":"a"}`),
		"a name for terminals": zip(strings.Replace(good, "container a", `\u001b[2J`, 1)),
		"loopback":             zip(strings.Replace(good, "10.0.0.1", "127.0.0.1", 1)),
		"loopback as IPv6":     zip(strings.Replace(good, "10.0.0.1", "[::ffff:127.0.0.1]", 1)),
		"a Unix socket":        zip(strings.Replace(good, "10.0.0.1", "[::%/var/run/docker.sock]", 1)),
		"a link's address":     zip(strings.Replace(good, "10.0.0.1", "[fe80::1%eth0]", 1)),
		"too long":             zip(strings.Repeat(" ", maxPiece+1)),
		"too many":             zip(strings.Repeat(`{"name":"a","base":"a"}`, maxObjects+1)),
	} {
		if _, _, err := unpack(packed, false); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestMessage(t *testing.T) {
	pieces := pack(t, container("a"), container("b"))
	sums := pieces.Sums()
	for _, m := range []Message{{Want: sums}, pieces.Response(sums), pieces.Response([]Sum{1, 2}), {Want: sums, Pieces: [][]byte{{}, {1}}}} {
		got, err := Decode(m.Encode())
		if diff := cmp.Diff(m, got); diff != "" || err != nil {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
	whole := Message{Want: sums, Pieces: [][]byte{{1, 2, 3}}}.Encode()
	for n := range whole {
		if _, err := Decode(whole[:n]); err == nil && n != 3+sumSize*len(sums) { // there, a request without pieces ends
			t.Errorf("%d of %d bytes are accepted", n, len(whole))
		}
	}
	if _, err := Decode(append([]byte{messageKind, Format + 1}, whole[2:]...)); err == nil || !strings.Contains(err.Error(), "format 2") {
		t.Errorf("another format: %v", err)
	}
}

// FuzzDecode reads whatever a faulty node may send: no panic, and no more memory than the limits allow.
func FuzzDecode(f *testing.F) {
	pieces, _, err := Pack([]provider.Object{container("a")}, nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(Message{Want: pieces.Sums()}.Encode())
	f.Add(pieces.Response(pieces.Sums()).Encode())
	f.Add(EncodeRecord(pieces.Sums()))
	f.Add([]byte(`{"name":"container a","base":"a","networks":[{"name":"x","addr":"10.0.0.1"}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := Decode(b); err == nil {
			if again, err := Decode(m.Encode()); err != nil || !slices.Equal(again.Want, m.Want) || !slices.EqualFunc(again.Pieces, m.Pieces, bytes.Equal) {
				t.Errorf("%+v becomes %+v, %v", m, again, err)
			}
			for _, p := range m.Pieces {
				_, _, _ = unpack(p, false)
			}
		}
		parseRecord(string(b))
		packed, err := compress(b)
		if err != nil {
			t.Fatal(err)
		}
		if _, objects, err := unpack(packed, false); err == nil { // what is accepted can be told again
			if _, left, err := Pack(objects, nil); err != nil || (len(left) > 0 && len(b) < maxObject/8) {
				t.Errorf("left %q, %v", left, err)
			}
		}
	})
}
