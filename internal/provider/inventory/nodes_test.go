package inventory

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// pair is what one node knows of another one, whose state the test sets.
type pair struct {
	t *testing.T
	*Nodes
	other  Member
	pieces Pieces // of the other node
	now    time.Time
}

func newPair(t *testing.T) *pair {
	return &pair{
		t: t, Nodes: NewNodes(netip.MustParseAddr("10.0.0.2")), other: Member{Name: "lb-1", Alive: true},
		now: time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC),
	}
}

// tell makes the other node publish a list.
func (p *pair) tell(objects ...provider.Object) {
	p.t.Helper()
	p.pieces = pack(p.t, objects...)
	p.other.Record = string(EncodeRecord(p.pieces.Sums()))
}

// follow lets time pass, and has requests answered. It returns how many pieces were requested.
func (p *pair) follow(d time.Duration) (requested int) {
	p.t.Helper()
	p.now = p.now.Add(d)
	for want := p.Follow([]Member{p.other}, p.now)["lb-1"]; len(want) > 0; want = p.Follow([]Member{p.other}, p.now)["lb-1"] {
		requested += len(want)
		if err := p.Receive("lb-1", p.pieces.Response(want).Pieces, p.now); err != nil {
			p.t.Fatal(err)
		}
	}
	return requested
}

// names returns the containers in use; those that get no requests are in parentheses.
func (p *pair) names() string {
	var names []string
	for _, o := range p.Objects() {
		name := strings.TrimSuffix(strings.TrimPrefix(o.Name, "container "), " at lb-1")
		if !o.Ready {
			name = "(" + name + ")"
		}
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

func (p *pair) want(when, names string) {
	p.t.Helper()
	got := strings.Fields(p.names())
	want := strings.Fields(names)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		p.t.Errorf("%s: containers %q, want %q", when, got, want)
	}
}

// published returns a container with a port of its own at the node.
func published(name, addr string) provider.Object {
	o := container(name)
	o.Ports = []provider.Port{{Number: 80, Host: netip.MustParseAddrPort(addr), Public: true}}
	return o
}

func TestFollow(t *testing.T) {
	p := newPair(t)
	p.follow(0)
	if !p.Complete() || p.Changes() != 0 {
		t.Error("a node that has told nothing yet is waited for")
	}
	p.tell(container("a"), container("b"), container("c"))
	p.Follow([]Member{p.other}, p.now)
	if p.Complete() {
		t.Error("a list that is only announced is complete")
	}
	p.follow(retry)
	p.want("after the first list", "a b c")
	before := p.Changes()
	if n := p.follow(time.Second); n != 0 || p.Changes() != before {
		t.Errorf("%d pieces are requested though nothing has changed", n)
	}
	p.tell(container("a"), container("b"), container("d"))
	if n := p.follow(time.Second); n != 1 {
		t.Errorf("%d pieces are requested for one new container", n)
	}
	p.want("after a change", "a b d")
	p.tell()
	p.follow(time.Second)
	p.want("when the last container has ended", "")
}

// Containers stay while their node restarts, or its Docker is away: unknown is not empty.
func TestSilentNode(t *testing.T) {
	up, down := netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.1:2")
	start := func(t *testing.T) *pair {
		p := newPair(t)
		p.tell(published("up", up.String()), published("down", down.String()))
		p.follow(0)
		p.want("at first", "up down")
		return p
	}
	check := func(p *pair, accepted map[netip.AddrPort]bool) {
		p.t.Helper()
		if n := len(p.Checks(p.now)); n != 2 {
			p.t.Errorf("%d containers are checked", n)
		}
		p.Checked(accepted, p.now)
	}
	t.Run("restart", func(t *testing.T) {
		p := start(t)
		told := p.other.Record
		p.other.Alive, p.other.Left, p.other.Record = false, true, ""
		p.follow(0)
		p.other.Alive, p.other.Left = true, false
		p.follow(10 * time.Second)
		p.want("while it starts", "up down")
		p.other.Record = told
		if n := p.follow(time.Second); n != 0 || len(p.Checks(p.now)) != 0 {
			t.Errorf("after a restart without changes, %d pieces are requested", n)
		}
		p.want("after it", "up down")
	})
	t.Run("stopped for good", func(t *testing.T) {
		p := start(t)
		p.other.Alive, p.other.Left, p.other.Record = false, true, ""
		p.follow(0)
		p.follow(leftTTL - 1)
		p.want("just before the time of a restart is over", "up down")
		p.follow(1)
		p.want("after it", "")
	})
	t.Run("failed, or cut off", func(t *testing.T) {
		p := start(t)
		told := p.other.Record
		p.other.Alive, p.other.Record = false, ""
		p.follow(0)
		p.follow(checkAfter)
		check(p, map[netip.AddrPort]bool{up: true, down: false})
		p.want("one container accepts no connection", "up (down)")
		for range 100 {
			p.follow(silentTTL / 2)
			check(p, map[netip.AddrPort]bool{up: true, down: false})
		}
		p.want("long after", "up (down)")
		p.other.Alive, p.other.Record = true, told
		p.follow(0)
		p.want("when the node is back", "up down")

		p.other.Alive = false
		p.follow(0)
		p.follow(checkAfter)
		check(p, map[netip.AddrPort]bool{up: false, down: false})
		p.want("the machine is gone", "(up) (down)")
		p.Follow(nil, p.now.Add(silentTTL)) // the cluster has forgotten it, too
		p.want("long after", "")
	})
}

// A node that sends nonsense changes nothing, and is not asked all the time.
func TestNonsense(t *testing.T) {
	p := newPair(t)
	p.tell(container("a"))
	p.follow(0)
	for _, told := range []string{"x", string([]byte{Format + 1, 1, 2}), string([]byte{Format, 1}), string(EncodeRecord(make([]Sum, MaxPieces+1)))} {
		p.other.Record = told
		if n := p.follow(time.Second); n != 0 {
			t.Errorf("%d pieces are requested after %q", n, told)
		}
		p.want("a record that is none", "a")
	}
	p.tell(container("b"))
	want := p.Follow([]Member{p.other}, p.now)["lb-1"]
	if len(want) != 1 {
		t.Fatalf("requests %v", want)
	}
	if err := p.Receive("lb-1", pack(t, container("c")).Response(pack(t, container("c")).Sums()).Pieces, p.now); err != nil {
		t.Error(err)
	}
	p.want("a piece that was not requested", "a")
	if err := p.Receive("lb-1", [][]byte{{1, 2, 3}}, p.now); err == nil || p.Status()[0].Fault == "" {
		t.Errorf("no piece at all: %v, %+v", err, p.Status())
	}
	if err := p.Receive("stranger", [][]byte{{1, 2, 3}}, p.now); err != nil {
		t.Error(err)
	}
	if n := len(p.Follow([]Member{p.other}, p.now.Add(retry))); n != 0 {
		t.Error("it is asked again at once")
	}
	p.follow(faultRetry)
	p.want("when it has recovered", "b")
	if s := p.Status()[0]; s.Fault != "" || s.Containers != 1 || s.Node != "lb-1" {
		t.Errorf("%+v", s)
	}
}
