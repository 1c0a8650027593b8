//go:build system

package nft

import (
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSavedCopyHasNoEffect(t *testing.T) {
	b := newBench(t)
	const list = "list set netdev weir_test ports"
	b.sh("nft 'table inet own { chain input { type filter hook input priority 0; udp dport 1002 counter; }; }'")
	first := b.host()
	b.load(first.Table(options(nftables.TableFamilyNetdev)), recordPorts("first"))
	weirtest.CopyRuleset(t, b.node, b.client)
	first.Close()
	b.send(1001) // the original outlives its process
	b.await(list, "1001")

	weirtest.CopyRuleset(t, b.client, b.node)
	b.send(1002)
	b.await("list table inet own", "packets 1 ")
	if rules := b.sh("nft list ruleset netdev"); strings.Contains(rules, "elements") {
		t.Errorf("a copy has recorded the datagram:\n%s", rules)
	}

	b.load(b.host().Table(options(nftables.TableFamilyNetdev)), recordPorts("first"))
	b.send(1003)
	b.await(list, "1003")
}

func TestSavedRulesetLoadsWhileItsProcessRuns(t *testing.T) {
	b := newBench(t)
	const list = "list set netdev weir_test ports"
	b.sh("nft add table inet own")
	table := b.host().Table(options(nftables.TableFamilyNetdev))
	b.load(table, recordPorts("first"))
	before := b.sh("nft list tables | sort")
	saved := b.sh("nft list ruleset")
	b.sh("nft delete table inet own")

	b.sh("nft -f - <<'E'\nflush ruleset\n" + saved + "\nE") // the copy has the version of the last load
	weirtest.Eventually(t, time.Minute, table.Current, "the table is restored")
	if after := b.sh("nft list tables | sort"); after != before {
		t.Errorf("the tables were\n%s\nand are\n%s", before, after)
	}
	b.send(1001)
	b.await(list, "1001")
}

func TestCopyOfOwnedTableHasNoEffect(t *testing.T) {
	b := newBench(t)
	b.sh("nft 'table inet own { chain input { type filter hook input priority 0; udp dport 1001 counter; }; }'")
	h := b.host()
	b.load(h.Table(options(nftables.TableFamilyNetdev)), recordPorts("first"))
	saved := strings.ReplaceAll(b.sh("nft list ruleset"), "flags owner", "") // so that the copy outlives nft
	h.Close()
	b.sh("nft -f - <<'E'\nflush ruleset\n" + saved + "\nE")
	b.send(1001)
	b.await("list table inet own", "packets 1 ")
	if rules := b.sh("nft list ruleset netdev"); strings.Contains(rules, "elements") {
		t.Errorf("a copy has recorded the datagram:\n%s", rules)
	}
}

func TestElementsOfSavedCopyAreNotKept(t *testing.T) {
	b := newBench(t)
	const list = "list set netdev weir_test ports"
	first := b.host()
	b.load(first.Table(options(nftables.TableFamilyNetdev)), recordPorts("first"))
	b.send(1001)
	b.await(list, "1001")
	first.Close()
	weirtest.ReloadRuleset(t, b.node)
	b.load(b.host().Table(options(nftables.TableFamilyNetdev)), recordPorts("first"))
	if set := b.sh("nft " + list); strings.Contains(set, "elements") {
		t.Errorf("the table has an element of the copy:\n%s", set)
	}
}
