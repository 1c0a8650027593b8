//go:build system

package nft

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const fixedSets = 3 * fixedSetsAtOnce

// withFixedSets adds sets that have one port each, and rules that use them.
func withFixedSets(port byte) func(*Contents) {
	return func(c *Contents) {
		chain := c.Chain("lookups")
		for i := range fixedSets {
			set := &nftables.Set{Name: fmt.Sprintf("port%d_%d", port, i), KeyType: nftables.TypeInetService}
			c.AddFixedSet(set, elementList{{Key: []byte{0, port}}})
			c.Rule(chain, []expr.Any{
				Load(expr.PayloadBaseTransportHeader, 2, 2), &expr.Lookup{SourceRegister: Reg0, SetName: set.Name},
			})
		}
	}
}

// largestTransaction returns the most elements in one transaction, up to the next transaction that adds rules.
func (b bench) largestTransaction(monitor *netlink.Conn) (largest int) {
	elements, last := 0, false
	_ = monitor.SetReadDeadline(time.Now().Add(time.Minute))
	for {
		messages, err := monitor.Receive()
		if err != nil {
			b.Fatal(err)
		}
		for _, m := range messages {
			switch m.Header.Type {
			case messageType(unix.NFT_MSG_NEWSETELEM), messageType(unix.NFT_MSG_DELSETELEM):
				elements++
				largest = max(largest, elements)
			case messageType(unix.NFT_MSG_NEWRULE):
				last = true
			case messageType(unix.NFT_MSG_NEWGEN):
				if last {
					return largest
				}
				elements = 0
			}
		}
	}
}

func TestFixedSetsLoadInSmallTransactions(t *testing.T) {
	b := newBench(t)
	var monitor *netlink.Conn
	var err error
	b.node.Do(func() {
		monitor, err = netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{Groups: 1 << (unix.NFNLGRP_NFTABLES - 1)})
	})
	if err != nil {
		t.Fatal(err)
	}
	defer monitor.Close()
	_ = monitor.SetReadBuffer(monitorBuffer) // an overflow fails the test
	first, successor := b.host().Table(options(nftables.TableFamilyINet)), b.host().Table(options(nftables.TableFamilyINet))
	for i, table := range []*Table{first, first, successor} {
		b.load(table, withFixedSets(byte(i)))
		if got := b.largestTransaction(monitor); got != fixedSetsAtOnce {
			t.Errorf("load %d: a transaction has %d elements, want %d", i, got, fixedSetsAtOnce)
		}
	}

	b.node.Do(func() {
		err = successor.Load(func(c *Contents) {
			withFixedSets(3)(c)
			c.Rule(c.Chain("broken"), []expr.Any{&expr.Verdict{Kind: expr.VerdictGoto, Chain: "missing"}})
		})
	})
	rules := b.sh("nft list table inet weir_test")
	if err == nil || strings.Count(rules, "set port") != fixedSets || strings.Count(rules, "set port2") != fixedSets {
		t.Errorf("a broken load returned %v, and left:\n%s", err, rules)
	}
}
