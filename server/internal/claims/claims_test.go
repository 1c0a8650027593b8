package claims

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/random"
)

// inputs are random arguments for Update.
type inputs struct {
	*rand.Rand
	certificates map[string]*Certificate
	claims       map[string]Claim
	reserved     []*Reservation
}

func newInputs(seed uint64) *inputs {
	return &inputs{rand.New(rand.NewPCG(seed, 0)), make(map[string]*Certificate), make(map[string]Claim), nil}
}

func (in *inputs) pick(n int, words string) (picked []string) {
	for all := strings.Fields(words); len(picked) < n; {
		picked = append(picked, all[in.IntN(len(all))])
	}
	return picked
}

func (in *inputs) change() {
	const names = "a.x b.x c.x *.x *.x a.a.x *.a.x x"
	const paths = "1@kubernetes 2@kubernetes 3@kubernetes 4@kubernetes 5@kubernetes file"
	path, name := in.pick(1, paths)[0], fmt.Sprint(in.IntN(7))
	switch kind := in.IntN(12); {
	case kind < 3:
		listed := slices.Compact(slices.Sorted(slices.Values(in.pick(in.IntN(4), names))))
		in.certificates[path] = &Certificate{path, listed, [][]byte{{byte(in.IntN(4))}}}
	case kind < 8:
		in.claims[name] = Claim{name, &config.TLSClaim{
			Namespace: in.pick(1, "a b c")[0], Created: in.IntN(4), Shared: in.IntN(5) == 0,
			Hosts: in.pick(in.IntN(3), names+" a.x d.x B.x *"), Certificates: in.pick(in.IntN(3), paths),
		}}
	case kind < 10:
		delete(in.claims, name)
	case kind == 10:
		delete(in.certificates, path)
	default:
		in.reserved = []*Reservation{{in.pick(in.IntN(2), names+" E.x")}}
	}
}

func (in *inputs) lists() ([]*Certificate, []Claim, []*Reservation) {
	byPath := func(a, b *Certificate) int { return strings.Compare(a.Path, b.Path) }
	claims := slices.SortedFunc(maps.Values(in.claims), Compare)
	return slices.SortedFunc(maps.Values(in.certificates), byPath), claims, in.reserved
}

func describe(a Assignment) (text string) {
	for _, lists := range a.results {
		text += fmt.Sprintln(maps.Collect(lists.All))
	}
	return text
}

func TestUpdateEqualsFreshAssignment(t *testing.T) {
	for seed := range random.Seeds(t, 20) {
		a, in := Assignment{}, newInputs(seed)
		for step := range 200 {
			for range 1 + in.IntN(2) {
				in.change()
			}
			before := describe(a)
			next, changed := a.Update(in.lists())
			if fresh, _ := new(Assignment).Update(in.lists()); describe(next) != describe(fresh) {
				t.Fatalf("seed %d, step %d: got\n%swant\n%s", seed, step, describe(next), describe(fresh))
			}
			if describe(a) != before {
				t.Fatalf("seed %d, step %d: the old assignment has changed", seed, step)
			}
			for path, c := range in.certificates {
				same := slices.Contains(a.byPath.Get(path), c) && fmt.Sprint(a.Grant(c)) == fmt.Sprint(next.Grant(c))
				if !same && !changed[c] {
					t.Fatalf("seed %d, step %d: the change of %s is not reported", seed, step, path)
				}
			}
			a = next
		}
	}
}

// A new host of the wildcard's oldest claim must not cause new decisions about all other hosts.
func TestUpdateDecidesOnlyAboutTheChange(t *testing.T) {
	in := newInputs(0)
	claim := func(i int, host string) {
		path := fmt.Sprint(i, "@kubernetes")
		in.claims[path] = Claim{path, &config.TLSClaim{Namespace: "a", Hosts: []string{host}, Certificates: []string{path}}}
	}
	for i := range 1000 {
		path, host := fmt.Sprint(i, "@kubernetes"), fmt.Sprint(i, ".x")
		in.certificates[path] = &Certificate{Path: path, Names: []string{host}}
		claim(i, host)
	}
	in.certificates["0@kubernetes"].Names = []string{"*.x"}
	a, _ := new(Assignment).Update(in.lists())
	claim(0, "new.x")
	if n := testing.AllocsPerRun(1, func() { a.Update(in.lists()) }); n > 500 {
		t.Errorf("%.0f allocations for one of 1000 hosts", n)
	}
}
