//go:build system

package nat

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// randomService returns a service whose name, protocol and family depend only on its number.
func randomService(r *rand.Rand, number int) Service {
	at := func(host int) netip.AddrPort {
		return addr(fmt.Sprintf([]string{"10.0.0.%d:%d", "[2001:db8::%d]:%d"}[number%2], host, 1000+100*number))
	}
	s := Service{
		Name: fmt.Sprint("s", number), Network: []string{"tcp", "udp"}[number/2%2], Addrs: []netip.AddrPort{at(100)},
		Hash: Hash(r.IntN(3)), KeepClient: r.IntN(2) == 0, Floating: r.IntN(2) == 0, Direct: r.IntN(4) == 0,
	}
	for host := 1; host <= 3; host++ {
		s.Nominal = append(s.Nominal, Target{at(host), 1})
		if r.IntN(2) == 0 {
			s.Targets = append(s.Targets, Target{at(host), 1 + r.IntN(2)})
		} else if r.IntN(2) == 0 {
			s.Suspect = append(s.Suspect, at(host))
			s.Down = s.Suspect
		} else {
			s.Adopting = append(s.Adopting, at(host))
		}
	}
	if r.IntN(2) == 0 {
		s.Allowed = AllowLists{{netip.PrefixFrom(at(0).Addr(), 8+r.IntN(16))}}
	}
	if r.IntN(3) == 0 {
		first := int(s.Addrs[0].Port())
		s.Addrs, s.KeepPort = portsOf(s.Addrs[0].Addr(), first, first+1+r.IntN(2*maxMapPorts)), true
	}
	return s
}

// Linux 6.1 refuses a rule that only tests whether a map has a key. Newer kernels, on which CI runs, accept it.
func TestMapsAreNotUsedAsSets(t *testing.T) {
	r := random.New(t)
	for number := range 500 {
		services := []Service{randomService(r, number)}
		closingServers{}.setContinuing(services)
		for _, table := range []*nftables.Table{tableOf("t"), families[0].table("t"), families[1].table("t")} {
			c := nft.NewContents(table)
			fillTable(c, services, newMarks("weir_test"), nil)
			for chain, rules := range c.Rules() {
				for _, e := range slices.Concat(rules...) {
					if lookup, ok := e.(*expr.Lookup); ok && c.IsMap(lookup.SetName) && !lookup.IsDestRegSet {
						t.Fatalf("chain %s uses the map %s as a set", chain, lookup.SetName)
					}
				}
			}
		}
	}
}

var (
	nftObject  = regexp.MustCompile(`(?ms)^table.*?$|^\t(?:flags|comment) .*?$|^\t\w.*?^\t}`)
	nftVersion = regexp.MustCompile(`comment "\d+"|backup_\w+`)
)

// listObjects returns the chains and sets of a loader's host in a fixed order. It reads the elements itself, because nft
// takes much longer to print them.
func listObjects(t *testing.T, host *weirtest.Host, l *loader) (all []string) {
	var table string
	for _, object := range nftObject.FindAllString(weirtest.Run(host.T(t), "nft", "--terse", "list", "ruleset"), -1) {
		words := strings.Fields(object)
		switch words[0] {
		case "table":
			table = object
		case "set", "map":
			header, _, _ := strings.Cut(table, " {")
			object += listElements(t, l, strings.SplitN(header, " ", 3), words[1]) // a backup's name ends with a space
		}
		all = append(all, nftVersion.ReplaceAllString(table+object, "version"))
	}
	slices.Sort(all)
	return all
}

// listElements returns the sorted elements of a set. table has the words of the table's first line.
func listElements(t *testing.T, l *loader, table []string, name string) string {
	in := map[string]*nftables.Table{
		"inet": tableOf(table[2]), "ip": families[0].table(table[2]), "ip6": families[1].table(table[2]),
	}
	var lines []string
	err := l.host.Read(func(conn *nftables.Conn) error {
		elements, err := conn.GetSetElements(&nftables.Set{Table: in[table[1]], Name: name})
		for _, e := range elements {
			lines = append(lines, fmt.Sprintf("\n%x %x %x %v", e.Key, e.KeyEnd, e.Val, e.IntervalEnd))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// TestUpdateEqualsReplace requires the same rules from a series of updates as from complete loads, also after another
// program has flushed the table.
func TestUpdateEqualsReplace(t *testing.T) {
	t.Parallel()
	network, r := weirtest.NewNetwork(t), random.New(t)
	updated, replaced := network.Host(), network.Host()
	rules := ruleset{marks: newMarks("weir_test"), loaded: []Service{}}
	load := func(host *weirtest.Host, l *loader, services []Service) {
		var err error
		host.Do(func() { err = l.load(services, rules.marks, nil) })
		if err != nil {
			t.Fatal(err)
		}
	}
	l := newLoader("weir_test", func() {})
	defer l.host.Close()
	var all []Service
	for i := range 5 {
		all = append(all, randomService(r, i))
	}
	load(updated, l, nil)
	for step := range random.Scaled(50) {
		i := r.IntN(len(all))
		all[i] = randomService(r, i)
		services := all[:len(all)-r.IntN(2)]
		closingServers{}.setContinuing(services)
		rules.assignMarks(services)
		if step%10 == 9 {
			weirtest.Run(updated.T(t), "nft", "flush table inet weir_test")
			load(updated, l, services)
		} else { // a complete load would delete this chain
			weirtest.Run(updated.T(t), "nft", "add chain inet weir_test witness")
			load(updated, l, services)
			weirtest.Run(updated.T(t), "nft", "delete chain inet weir_test witness")
		}
		fresh := newLoader("weir_test", nil)
		load(replaced, fresh, services)
		if diff := cmp.Diff(listObjects(t, replaced, fresh), listObjects(t, updated, l)); diff != "" {
			t.Fatalf("step %d (-replaced +updated):\n%s", step, diff)
		}
		fresh.host.Close()
	}
}

// BenchmarkDrain measures the CPU time to drain or undrain one of three servers of one hashed service.
func BenchmarkDrain(b *testing.B) {
	cpu := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
	}
	for _, n := range []int{1, 50} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var services []Service
			for i := range n {
				services = append(services, Service{
					Name: fmt.Sprint(i), Network: "tcp", Addrs: addrs(fmt.Sprint("10.99.0.1:", 1000+i)),
					Targets: targets(1, 1, 1), Hash: Source,
				})
			}
			host, l, m := weirtest.NewNetwork(b).Host(), newLoader("weir_test", nil), newMarks("weir_test")
			defer l.host.Close()
			load := func() {
				if err := l.load(services, m, nil); err != nil {
					b.Error(err)
				}
			}
			host.Do(load)
			before := cpu()
			for i := 0; b.Loop(); i++ {
				services[0].Targets = targets(1, 1, 1)[:2+i%2]
				host.Do(load)
			}
			b.ReportMetric((cpu()-before)/float64(b.N), "cpu-ms/op")
		})
	}
}
