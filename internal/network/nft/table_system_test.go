//go:build system

package nft

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// bench is a node with tables, and a client that sends datagrams to it.
type bench struct {
	*testing.T
	node, client *weirtest.Host
}

func newBench(t *testing.T) bench {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	return bench{t, network.Host(), network.Host()}
}

func (b bench) host() *Host {
	h := new(Host)
	b.Cleanup(h.Close)
	return h
}

func (b bench) sh(script string) string { return weirtest.Run(b.node.T(b.T), "sh", "-ec", script) }

func (b bench) load(t *Table, fill func(*Contents)) {
	b.Helper()
	var err error
	b.node.Do(func() { err = t.Load(fill) })
	if err != nil {
		b.Fatal(err)
	}
}

// await waits until the output of an nft command contains a text.
func (b bench) await(command, want string) {
	b.Helper()
	weirtest.Eventually(b.T, time.Minute, func() bool { return strings.Contains(b.sh("nft "+command+" || true"), want) },
		fmt.Sprintf("nft %s shows %q", command, want))
}

func (b bench) send(port int) {
	b.Helper()
	conn, err := b.client.Dial(b.Context(), "udp", fmt.Sprint("10.99.0.1:", port))
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("x")); err != nil {
		b.Fatal(err)
	}
}

func options(families ...nftables.TableFamily) Options {
	return Options{Name: "weir_test", Backup: "weir_test", Families: families}
}

// recordPorts adds the destination ports of datagrams to a kept set. It also adds an empty chain.
func recordPorts(chain string) func(*Contents) {
	return func(c *Contents) {
		c.Chain(chain)
		if c.Table.Family == nftables.TableFamilyARP {
			return
		}
		arriving := c.AddChain(&nftables.Chain{
			Name: "arriving", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookIngress, Device: "eth0",
			Priority: nftables.ChainPriorityFilter,
		})
		c.KeepSet(&nftables.Set{Name: "ports", KeyType: nftables.TypeInetService, Dynamic: true, Size: 100}, nil)
		c.Rule(arriving, IsProtocol(unix.IPPROTO_UDP), []expr.Any{
			Load(expr.PayloadBaseTransportHeader, 2, 2), &expr.Dynset{SrcRegKey: Reg0, SetName: "ports"},
		})
	}
}

func TestTableIsRestored(t *testing.T) {
	for name, old := range map[string]bool{"this kernel": false, "old kernel": true} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			h := b.host()
			h.OldKernel = old
			table := h.Table(options(nftables.TableFamilyNetdev, nftables.TableFamilyARP))
			b.load(table, func(c *Contents) { // mutes the monitor
				elements := make([]nftables.SetElement, manyElements)
				for i := range elements {
					elements[i].Key = []byte{byte(i >> 8), byte(i)}
				}
				c.Chain("large")
				c.AddSet(&nftables.Set{Name: "large", KeyType: nftables.TypeInetService}, elements)
			})
			b.load(table, recordPorts("first"))
			saved := b.sh("nft list table netdev weir_test")
			b.load(table, recordPorts("second"))
			for _, damage := range []string{
				"flush ruleset", "flush table netdev weir_test", "delete table arp weir_test", "flush ruleset\n" + saved,
			} {
				b.sh("nft -f - <<'E'\n" + damage + "\nE")
				weirtest.Eventually(t, time.Minute, table.Current, "the table is restored after "+damage)
				b.await("list table arp weir_test", "chain second")
				b.await("list table netdev weir_test", "chain second")
				b.await("list table netdev weir_test", "@ports")
			}
			want := 2
			if !old && weirtest.KernelAtLeast(t, 5, 12) {
				want = 4
			}
			if tables := b.sh("nft list tables"); strings.Count(tables, "weir_test") != want {
				t.Errorf("want %d tables, got:\n%s", want, tables)
			}
			if err := table.Remove(); err != nil || b.sh("nft list tables") != "" {
				t.Errorf("Remove returned %v and left:\n%s", err, b.sh("nft list tables"))
			}
		})
	}
}

func TestKeptSetSurvivesLoadsUpgradesAndFlushes(t *testing.T) {
	b := newBench(t)
	const list = "list set netdev weir_test ports"
	first, lost := b.host(), make(chan bool, 100)
	table := first.Table(options(nftables.TableFamilyNetdev))
	b.load(table, recordPorts("first"))
	b.send(1001)
	b.await(list, "1001")
	b.load(table, recordPorts("changed"))
	b.await(list, "1001")

	o := options(nftables.TableFamilyNetdev)
	o.OnLoss = func() { lost <- true }
	successor := b.host().Table(o)
	b.load(successor, recordPorts("successor"))
	if !table.restore() || table.Current() || !successor.Current() {
		t.Error("the predecessor has replaced the successor's table")
	}
	first.Close()
	b.await(list, "1001")

	b.sh("nft flush ruleset")
	<-lost
	<-lost // the call is repeated
	want := []string{"fresh"}
	if weirtest.KernelAtLeast(t, 5, 12) { // only the backup sees this datagram
		b.send(1002)
		b.await("list ruleset", "1002")
		want = append(want, "1001", "1002")
	}
	b.load(successor, recordPorts("fresh"))
	for _, text := range want {
		b.await("list table netdev weir_test", text)
	}
}

func TestFailedLoadChangesNothing(t *testing.T) {
	b := newBench(t)
	table := b.host().Table(options(nftables.TableFamilyNetdev))
	b.load(table, recordPorts("first"))
	before := b.sh("nft list ruleset")
	err := table.Load(func(c *Contents) {
		for range 2000 { // the errors overflow the socket's buffer
			c.Rule(c.Chain("bad"), []expr.Any{&expr.Verdict{Kind: expr.VerdictGoto, Chain: "missing"}})
		}
	})
	if after := b.sh("nft list ruleset"); err == nil || after != before || !table.Current() {
		t.Errorf("Load returned %v, and changed\n%s\ninto\n%s", err, before, after)
	}
	b.load(table, func(c *Contents) {
		c.Chain("other_type")
		c.KeepSet(&nftables.Set{Name: "ports", KeyType: nftables.TypeIPAddr, Dynamic: true}, nil)
	})
	b.await("list set netdev weir_test ports", "ipv4_addr")
}

func TestManyTablesAndElementsAreRestored(t *testing.T) {
	b := newBench(t)
	h := b.host()
	var tables []*Table
	for i := range 200 {
		o := options(nftables.TableFamilyIPv4)
		o.Name = fmt.Sprint("weir_test", i)
		tables = append(tables, h.Table(o))
		b.load(tables[i], func(c *Contents) { c.Chain("empty") })
	}
	b.load(tables[0], func(c *Contents) {
		elements := make([]nftables.SetElement, 30_000)
		for i := range elements {
			key := binary.BigEndian.AppendUint32(nil, uint32(10<<24+i))
			elements[i] = nftables.SetElement{Key: key, Val: netip.MustParseAddr("192.0.2.1").AsSlice()}
		}
		c.Chain("empty")
		c.AddSet(&nftables.Set{Name: "large", IsMap: true, KeyType: nftables.TypeIPAddr, DataType: nftables.TypeIPAddr}, elements)
	})
	b.sh("nft flush ruleset")
	for _, table := range tables {
		weirtest.Eventually(t, time.Minute, table.Current, table.Name()+" is restored")
	}
	b.await("get element ip weir_test0 large { 10.0.117.47 }", "192.0.2.1")
}
