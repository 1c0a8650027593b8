package cluster

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

var sameAddr = cmpopts.EquateComparable(netip.AddrPort{})

func addr(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func drain(service, backend string, on bool) OperatorOrder {
	c := OperatorOrder{Target: Target{Service: service}, Aspect: Drain, On: on, By: "anna"}
	if backend != "" {
		c.Backend = addr(backend)
	}
	return c
}

func weight(service, backend string, value int) OperatorOrder {
	c := drain(service, backend, true)
	c.Aspect, c.Value = Weight, value
	return c
}

// issue issues an order at a node and returns the record that publishes it.
func issue(t *testing.T, cs *OperatorOrders, c OperatorOrder, now time.Time) Record {
	t.Helper()
	c, err := cs.Issue(c, now)
	if err != nil {
		t.Fatal(err)
	}
	key, value := c.Record()
	return Record{Key: key, Observer: c.Stamp.Node, Version: Version{1, 1}, Value: value}
}

func TestOrders(t *testing.T) {
	cs := NewOperatorOrders("lb-1", nil)
	for _, c := range []OperatorOrder{
		drain("all", "", true), drain("one", "10.0.0.1:80", true), weight("one", "10.0.0.1:80", 3),
		weight("both", "", 5), weight("both", "[::ffff:10.0.0.1]:80", 0), drain("back", "", true), drain("back", "", false),
		weight("one", "10.0.0.1:80", 4),
	} {
		issue(t, cs, c, start)
	}
	tests := []struct {
		service, backend string
		drained          bool
		weight           int
		weighed          bool
		orders           int
	}{
		{"all", "10.0.0.9:80", true, 0, false, 1},
		{"one", "10.0.0.1:80", true, 4, true, 2},
		{"one", "10.0.0.2:80", false, 0, false, 0},
		{"both", "10.0.0.1:80", false, 0, true, 2},
		{"both", "10.0.0.2:80", false, 5, true, 1},
		{"back", "10.0.0.1:80", false, 0, false, 0},
		{"unknown", "10.0.0.1:80", false, 0, false, 0},
	}
	for _, tt := range tests {
		t.Run(tt.service+" "+tt.backend, func(t *testing.T) {
			o := cs.Order(tt.service, addr(tt.backend))
			if o.Drained != tt.drained || o.Weight != tt.weight || o.Weighed != tt.weighed || len(o.By) != tt.orders {
				t.Errorf("%+v", o)
			}
		})
	}
}

func TestIssueRefuses(t *testing.T) {
	cs := NewOperatorOrders("lb-1", nil)
	many := NewOperatorOrders("lb-1", nil)
	for i := range MaxOrders {
		issue(t, many, drain(fmt.Sprint("s", i), "", true), start)
	}
	odd := drain("s", "", true)
	odd.Aspect = 'x'
	long := drain("s", "", true)
	long.By = strings.Repeat("a", maxOperatorName+1)
	heavyDrain := drain("s", "", true)
	heavyDrain.Value = 1
	tests := []struct {
		name string
		cs   *OperatorOrders
		c    OperatorOrder
		want error
	}{
		{"no service", cs, drain("", "10.0.0.1:80", true), ErrOrder},
		{"a service with a zero byte", cs, drain("a\x00b", "", true), ErrOrder},
		{"a service that is no text", cs, drain("a\xff", "", true), ErrOrder},
		{"a long service", cs, drain(strings.Repeat("s", MaxKey), "", true), ErrOrder},
		{"an unknown kind", cs, odd, ErrOrder},
		{"a long name", cs, long, ErrOrder},
		{"a negative weight", cs, weight("s", "", -1), ErrOrder},
		{"a large weight", cs, weight("s", "", MaxWeight+1), ErrOrder},
		{"a drain with a weight", cs, heavyDrain, ErrOrder},
		{"too many", many, drain("one more", "", true), ErrTooMany},
		{"one of many", many, drain("s7", "", false), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := tt.cs.Issue(tt.c, start); !errors.Is(err, tt.want) {
				t.Errorf("error %v, want %v", err, tt.want)
			}
		})
	}
}

// Nodes that have received the same orders have the same ones in force, whatever the order and number of deliveries.
func TestOrdersConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stamp := rapid.Custom(func(t *rapid.T) Timestamp {
			return Timestamp{start.UnixMilli() + rapid.Int64Range(0, 2).Draw(t, "wall"), rapid.Uint32Range(0, 1).Draw(t, "count"),
				rapid.SampledFrom([]string{"a", "b"}).Draw(t, "node")}
		})
		log := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Record {
			c := drain(rapid.SampledFrom([]string{"s", "t"}).Draw(t, "service"), "", rapid.Bool().Draw(t, "on"))
			c.Stamp = stamp.Draw(t, "stamp")
			key, value := c.Record()
			return Record{Key: key, Observer: "x", Value: value}
		}), 0, 20).Draw(t, "log")
		one, two := NewOperatorOrders("lb-1", nil), NewOperatorOrders("lb-2", nil)
		if _, err := one.Absorb(log, start); err != nil {
			t.Fatal(err)
		}
		for _, c := range rapid.Permutation(append(slices.Clone(log), log...)).Draw(t, "mixed") {
			if _, err := two.Absorb([]Record{c}, start); err != nil {
				t.Fatal(err)
			}
		}
		if d := cmp.Diff(one.All(), two.All(), sameAddr); d != "" {
			t.Fatalf("they differ:\n%s", d)
		}
	})
}

// A node that has received an order can replace it, even if its clock is an hour slow.
func TestOrdersAndClocks(t *testing.T) {
	fast, slow := NewOperatorOrders("fast", nil), NewOperatorOrders("slow", nil)
	early := issue(t, fast, drain("s", "", true), after(time.Hour))
	if changed, err := slow.Absorb([]Record{early}, after(-time.Hour)); err != nil || len(changed) != 1 {
		t.Fatalf("two hours ahead: %v, %v", changed, err)
	}
	back := issue(t, slow, drain("s", "", false), after(-time.Hour))
	if changed, err := fast.Absorb([]Record{back}, after(time.Hour)); err != nil || len(changed) != 1 ||
		fast.Order("s", addr("10.0.0.1:80")).Drained {
		t.Errorf("the later order loses: %v, %v", changed, err)
	}
	if changed, err := slow.Absorb([]Record{early}, after(-time.Hour)); err != nil || changed != nil {
		t.Errorf("the earlier comes again: %v, %v", changed, err)
	}
	broken := early
	broken.Value = broken.Value[:3]
	if changed, err := slow.Absorb([]Record{broken}, start); !errors.Is(err, ErrMalformed) || changed != nil {
		t.Errorf("cut off: %v, %v", changed, err)
	}
}

// orderNodes is nodes with clocks of their own, and the orders that each has.
type orderNodes struct {
	t     *rapid.T
	now   time.Time
	nodes []*OperatorOrders
	skew  []time.Duration
}

// clock returns the time by a node's clock.
func (o *orderNodes) clock(i int) time.Time { return o.now.Add(o.skew[i]) }

// exchange sends all orders between the nodes until nothing changes any more.
func (o *orderNodes) exchange(among ...int) {
	for range 10 {
		changes := 0
		for _, from := range among {
			var records []Record
			for _, c := range o.nodes[from].All() {
				key, value := c.Record()
				records = append(records, Record{Key: key, Observer: "x", Value: value})
			}
			for _, to := range among {
				changed, err := o.nodes[to].Absorb(records, o.clock(to))
				if err != nil {
					o.t.Fatal(err)
				}
				changes += len(changed)
			}
		}
		if changes == 0 {
			return
		}
	}
	o.t.Fatal("the exchange does not end")
}

const year = 365 * 24 * time.Hour

// The order given last is in force on all nodes, whatever their clocks show and showed, and whether they restart. If
// neither node knew the other's order, the clocks decide.
func TestLastOrderWins(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		clocks := rapid.SampledFrom([]time.Duration{0, 0, 0, time.Hour, -time.Hour, 5 * year, 200 * year, -60 * 24 * time.Hour, -50 * year})
		o := &orderNodes{t: t, now: after(year)}
		for i := range 4 {
			o.nodes = append(o.nodes, NewOperatorOrders(fmt.Sprint("lb-", i), nil))
			o.skew = append(o.skew, clocks.Draw(t, "clock"))
		}
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			o.now = o.now.Add(time.Duration(rapid.IntRange(1, 3000).Draw(t, "minutes")) * time.Minute)
			i, on := rapid.IntRange(0, 3).Draw(t, "node"), rapid.Bool().Draw(t, "on")
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0:
				o.skew[i] = clocks.Draw(t, "clock set")
			case 1:
				o.nodes[i] = NewOperatorOrders(fmt.Sprint("lb-", i), o.nodes[i].All())
			case 2: // without knowledge of later orders
				if _, err := o.nodes[i].Issue(drain("s", "", on), o.clock(i)); err != nil {
					t.Fatal(err)
				}
			case 3:
				o.exchange(0, 1, 2, 3)
				if _, err := o.nodes[i].Issue(drain("s", "", on), o.clock(i)); err != nil {
					t.Fatal(err)
				}
				o.exchange(0, 1, 2, 3)
				for n, c := range o.nodes {
					if c.Order("s", addr("10.0.0.1:80")).Drained != on {
						t.Fatalf("lb-%d has ordered %t, and lb-%d has %+v", i, on, n, c.All())
					}
				}
			}
		}
		o.exchange(0, 1, 2, 3)
		for _, c := range o.nodes {
			if c.Order("s", addr("10.0.0.1:80")).Drained != o.nodes[0].Order("s", addr("10.0.0.1:80")).Drained {
				t.Fatalf("they differ: %+v, %+v", o.nodes[0].All(), c.All())
			}
		}
	})
}

// A node whose clock is years ahead, or whose state file has such a timestamp from an earlier release, does not
// override what others have ordered since. Orders that only it has reach all nodes.
func TestTimestampsOfWrongClock(t *testing.T) {
	stored := drain("s", "", true)
	stored.Stamp = Timestamp{after(5 * year).UnixMilli(), 3, "ahead"}
	for _, clock := range []time.Duration{0, 5 * year} {
		t.Run(fmt.Sprint("its clock is ahead by ", clock), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				alone := stored
				alone.Service = "t"
				o := &orderNodes{t: t, now: start, skew: []time.Duration{clock, 0, 0},
					nodes: []*OperatorOrders{NewOperatorOrders("ahead", []OperatorOrder{stored, alone}), NewOperatorOrders("b", nil), NewOperatorOrders("c", nil)}}
				for _, on := range []bool{true, false} {
					if _, err := o.nodes[1].Issue(drain("s", "", on), o.now); err != nil {
						t.Fatal(err)
					}
					o.now = o.now.Add(time.Minute)
				}
				o.exchange(rapid.Permutation([]int{0, 1, 2}).Draw(t, "first sender")...)
				for _, c := range o.nodes {
					if c.Order("s", addr("10.0.0.1:80")).Drained || !c.Order("t", addr("10.0.0.1:80")).Drained {
						t.Fatalf("%s holds %+v", c.self, c.All())
					}
					if given := c.latest[drain("s", "", true).key()].Given(start); given.After(o.now) {
						t.Fatalf("given at %s", given)
					}
				}
			})
		})
	}
}

// An order that was cancelled by a node with a slow clock is kept as long as any other, so a node that was away does
// not bring it back.
func TestSlowClockCancelsOrder(t *testing.T) {
	good, late := NewOperatorOrders("good", nil), NewOperatorOrders("late", nil)
	on := issue(t, good, drain("s", "", true), start)
	now := after(2 * CancelledOrderRetention)
	if _, err := late.Absorb([]Record{on}, start); err != nil {
		t.Fatal(err)
	}
	off := issue(t, late, drain("s", "", false), start)
	for range 2 {
		if _, err := good.Absorb([]Record{off}, now); err != nil {
			t.Fatal(err)
		}
	}
	if keys := good.Sweep(now.Add(CancelledOrderRetention - time.Minute)); len(keys) > 0 {
		t.Errorf("removed: %q", keys)
	}
	if changed, err := good.Absorb([]Record{on}, now); err != nil || len(changed) > 0 || good.Order("s", addr("10.0.0.1:80")).Drained {
		t.Errorf("it is back: %v, %v", changed, err)
	}
}

func TestNextTimestamp(t *testing.T) {
	var last Timestamp
	for i, now := range []time.Time{start, start, after(-time.Hour), after(time.Millisecond), time.Time{}, after(time.Hour)} {
		if next := last.next("a", now); next.Compare(last) <= 0 || !next.valid() {
			t.Errorf("timestamp %d: %+v is not after %+v", i, next, last)
		} else {
			last = next
		}
	}
	last.Count = 1<<32 - 1
	if next := last.next("a", start); next.Compare(last) <= 0 || next.Wall != last.Wall+1 {
		t.Errorf("after the last count comes %+v", next)
	}
}

func TestSweep(t *testing.T) {
	cs := NewOperatorOrders("lb-1", nil)
	off := issue(t, cs, drain("off", "", false), start)
	issue(t, cs, drain("on", "", true), start)
	if keys := cs.Sweep(after(CancelledOrderRetention)); keys != nil {
		t.Errorf("removed %q too early", keys)
	}
	if d := cmp.Diff([]Key{off.Key}, cs.Sweep(after(CancelledOrderRetention+time.Second))); d != "" {
		t.Errorf("removed (-want +got):\n%s", d)
	}
	if changed, err := cs.Absorb([]Record{off}, after(CancelledOrderRetention+time.Second)); changed != nil || err != nil {
		t.Errorf("a copy of another node brings it back: %v, %v", changed, err)
	}
	if all := cs.All(); len(all) != 1 || all[0].Service != "on" {
		t.Errorf("left %v", all)
	}
}

func TestAcks(t *testing.T) {
	r := newReplica(t, "a", "b", "c", "d")
	cs := NewOperatorOrders("a", nil)
	own, old := issue(t, cs, drain("s", "", true), start), issue(t, NewOperatorOrders("x", nil), drain("s", "", false),
		after(-time.Second))
	c := cs.All()[0]
	copied := func(of Record, observer string, boot uint64) Record {
		of.Observer, of.Version = observer, Version{boot, 1}
		return of
	}
	if err := r.Set(own.Key, own.Value, start); err != nil {
		t.Fatal(err)
	}
	later := issue(t, cs, drain("s", "", false), after(time.Second))
	r.Receive(Message{From: "b", Cells: []Record{copied(later, "b", 3), copied(old, "c", 3), copied(own, "d", 3)},
		Beacons: []Heartbeat{{Summary: Summary{"b", 3, 1, 0}, Beat: 1}, {Summary: Summary{"c", 3, 1, 0}, Beat: 1}}}, start)
	r.Join("d", 4) // makes the copy one of an earlier boot
	acks := r.Store().Acks(c, r.Members())
	if d := cmp.Diff(Acks{Holders: []string{"a", "b"}, Missing: []string{"c", "d"}}, acks); d != "" ||
		acks.String() != "acked 2/4" {
		t.Errorf("%s (-want +got):\n%s", acks, d)
	}
}

// The encoding must stay as it is, for nodes of all releases.
func TestOrderGolden(t *testing.T) {
	c := weight("orders", "10.0.0.1:5432", 300)
	c.Stamp = Timestamp{1, 2, "lb-1"}
	key, value := c.Record()
	if want := Key("oworders\x0010.0.0.1:5432"); key != want {
		t.Errorf("key %q, want %q", key, want)
	}
	if got, want := hex.EncodeToString(value), "0102"+"046c622d31"+"01"+"ac02"+"04616e6e61"; got != want {
		t.Errorf("value %s, want %s", got, want)
	}
	c.Over = 300
	_, longer := c.Record()
	if want := append(slices.Clone(value), 0xac, 2); !slices.Equal(longer, want) {
		t.Errorf("value %x, want %x", longer, want)
	}
	got, err := ParseOperatorOrder(key, append(longer, "of a later release"...))
	if d := cmp.Diff(c, got, sameAddr); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	for _, bad := range []struct{ key, value string }{
		{"", string(value)}, {"h" + string(key), string(value)}, {"ow", string(value)}, {"owa\x00nowhere", string(value)},
		{"owa\x00[::ffff:10.0.0.1]:80", string(value)}, {"owa", string(value)}, {"oxa\x00", string(value)}, {string(key), ""},
		{string(key), "\x00" + string(value[1:])}, {"oda\x00", string(value)}, {string(key), string(value[:len(value)-1])},
	} {
		if c, err := ParseOperatorOrder(Key(bad.key), []byte(bad.value)); err == nil {
			t.Errorf("%q %q is %+v", bad.key, bad.value, c)
		}
	}
}

// A state file of commit 89e122f. All later releases have to read it, and to write the same.
const savedGolden = `{
  "format": 1,
  "boot": 117682657559355126,
  "commands": [
    {
      "what": "drain",
      "service": "orders",
      "on": true,
      "by": "anna",
      "stamp": {
        "wall": 1795694400000,
        "count": 0,
        "node": "lb-1"
      }
    },
    {
      "what": "weight",
      "service": "orders",
      "backend": "10.0.0.1:5432",
      "on": true,
      "weight": 3,
      "by": "anna",
      "stamp": {
        "wall": 1795694400000,
        "count": 1,
        "node": "lb-1"
      }
    }
  ]
}
`

func TestSaved(t *testing.T) {
	drained, weighed := drain("orders", "", true), weight("orders", "10.0.0.1:5432", 3)
	drained.Stamp, weighed.Stamp = Timestamp{start.UnixMilli(), 0, "lb-1"}, Timestamp{start.UnixMilli(), 1, "lb-1"}
	want := Saved{Boot: 117682657559355126, Commands: []OperatorOrder{drained, weighed}}
	b, err := want.Encode()
	if d := cmp.Diff(savedGolden, string(b)); d != "" || err != nil {
		t.Errorf("file: %v (-want +got):\n%s", err, d)
	}
	path := filepath.Join(t.TempDir(), "state.json")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	b, err = os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := DecodeSaved(b)
	if d := cmp.Diff(want, got, sameAddr); d != "" || err != nil {
		t.Errorf("read again: %v (-want +got):\n%s", err, d)
	}

	// After a restart a new order wins, even if the clock has gone back.
	again := NewOperatorOrders("lb-1", got.Commands)
	if !again.Order("orders", addr("10.0.0.9:1")).Drained {
		t.Error("the drain is lost")
	}
	issue(t, again, drain("orders", "", false), after(-time.Hour))
	later := Saved{Commands: again.All()}
	if b, err = later.Encode(); err != nil {
		t.Fatal(err)
	}
	if got, err = DecodeSaved(b); err != nil || got.Commands[0].Over != start.UnixMilli() {
		t.Errorf("what the order is later than is lost: %+v, %v", got, err)
	}
	if again.Order("orders", addr("10.0.0.9:1")).Drained {
		t.Error("after the restart the order cannot be cancelled")
	}
}

func TestDecodeSavedRefuses(t *testing.T) {
	replace := func(old, new string) string {
		s := strings.Replace(savedGolden, old, new, 1)
		if s == savedGolden {
			t.Fatalf("%q is not in the file", old)
		}
		return s
	}
	tests := map[string]string{
		"nothing":                    "",
		"cut off":                    savedGolden[:len(savedGolden)/2],
		"a later format":             replace(`"format": 1`, `"format": 2`),
		"a boot too high":            replace("117682657559355126", "18446744073709551615"),
		"an unknown kind":            replace(`"drain"`, `"explode"`),
		"no service":                 replace(`"service": "orders"`, `"service": ""`),
		"no address":                 replace("10.0.0.1:5432", "nowhere"),
		"a weight too large":         replace(`"weight": 3`, `"weight": 3000000`),
		"a negative weight":          replace(`"weight": 3`, `"weight": -3`),
		"a timestamp without a node": replace(`"node": "lb-1"`, `"node": ""`),
		"a timestamp without a time": replace(`"wall": 1795694400000`, `"wall": 0`),
		"more than it may be":        strings.Repeat(" ", maxSaved) + savedGolden,
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		t.Run(name, func(t *testing.T) {
			if s, err := DecodeSaved([]byte(tests[name])); !errors.Is(err, ErrSaved) {
				t.Errorf("%+v, error %v", s, err)
			}
		})
	}
	if _, err := DecodeSaved([]byte(replace(`"on": true`, `"on": true, "later": "release"`))); err != nil {
		t.Errorf("a field of a later release: %v", err)
	}
}

func FuzzParseOrder(f *testing.F) {
	key, value := OperatorOrder{Target: Target{Service: "s", Backend: addr("[::1]:1")}, Aspect: Weight, On: true, Value: 5,
		Stamp: Timestamp{1, 0, "a"}}.Record()
	f.Add(string(key), value)
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		c, err := ParseOperatorOrder(Key(key), value)
		if err != nil {
			return
		}
		againKey, againValue := c.Record()
		again, err := ParseOperatorOrder(againKey, againValue)
		if d := cmp.Diff(c, again, sameAddr); d != "" || err != nil || string(againKey) != key {
			t.Fatalf("key %q became %q; %v\n%s", key, againKey, err, d)
		}
	})
}

func FuzzDecodeSaved(f *testing.F) {
	f.Add([]byte(savedGolden))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSaved(b)
		if err != nil {
			return
		}
		b, err = s.Encode()
		if err != nil {
			t.Fatal(err)
		}
		again, err := DecodeSaved(b)
		if d := cmp.Diff(s, again, sameAddr); d != "" || err != nil {
			t.Fatalf("%v\n%s", err, d)
		}
	})
}

// Repeating an order that is in force returns that one, so its acknowledgements stay valid.
func TestIssueTwice(t *testing.T) {
	c := NewOperatorOrders("a", nil)
	drain := OperatorOrder{Target: Target{Service: "web"}, Aspect: Drain, On: true, By: "x"}
	first, err := c.Issue(drain, start)
	if err != nil {
		t.Fatal(err)
	}
	drain.By = "y"
	again, err := c.Issue(drain, after(time.Hour))
	if err != nil || again != first {
		t.Errorf("again: %+v, %v", again, err)
	}
	drain.On = false
	if off, err := c.Issue(drain, after(time.Hour)); err != nil || off.Stamp.Compare(first.Stamp) <= 0 {
		t.Errorf("cancelled: %+v, %v", off, err)
	}
}
