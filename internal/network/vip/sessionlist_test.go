package vip

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"
)

func listOf(ip netip.Addr, tcp, udp int) *sessionList {
	l, client := &sessionList{ip: ip, mac: macAddr{1}}, ip
	for i := range tcp + udp {
		client = client.Next()
		l.udp = append(l.udp, Flow{netip.AddrPortFrom(client, uint16(i)), netip.AddrPortFrom(ip, 5432)})
	}
	l.tcp, l.udp = l.udp[:tcp], l.udp[tcp:]
	return l
}

func TestListArrivesDespiteLossAndReordering(t *testing.T) {
	rng, now := rand.New(rand.NewPCG(1, 2)), time.Unix(1e9, 0)
	for _, want := range []*sessionList{listOf(ip1, 0, 0), listOf(ip1, 200, 300), listOf(ip6, 0, 1), listOf(ip6, 5000, 0)} {
		messages := slices.Concat(listOf(want.ip, 500, 0).encode(version{1, 1})[1:], want.encode(version{1 << 62, 1 << 62}))
		var lists receivedLists
		for range 10 {
			for _, i := range rng.Perm(len(messages)) {
				c, err := decodeChunk(messages[i])
				if err != nil || len(messages[i]) > maxMessage {
					t.Fatalf("chunk of %d bytes: %v", len(messages[i]), err)
				}
				if rng.IntN(20) > 0 {
					lists.receive("lb-2", c, now)
				}
			}
		}
		if got := lists[listKey{"lb-2", want.ip}].list; got == nil || !got.equal(want) {
			t.Errorf("the list with %d sessions of %v has not arrived whole", want.size(), want.ip)
		}
	}
}

func TestLongestListHasFewEnoughChunks(t *testing.T) {
	if room := (maxMessage - chunkHeader) / 20; maxChunks*room < maxListed {
		t.Errorf("%d chunks have room for %d sessions of IPv6 clients, want %d", maxChunks, maxChunks*room, maxListed)
	}
}

func FuzzDecodeChunk(f *testing.F) {
	f.Add(listOf(ip1, 2, 1).encode(version{1, 2})[0])
	f.Add(listOf(ip6, 100, 1).encode(version{1, 2})[1])
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeChunk(b)
		if err != nil {
			return
		}
		var lists receivedLists
		if changed := lists.receive("lb-2", c, time.Unix(1e9, 0)); changed && c.count != 1 {
			t.Errorf("one of %d chunks has completed a list", c.count)
		}
		for _, flow := range slices.Concat(c.tcp, c.udp) {
			if flow.Client.Addr().BitLen() != c.ip.BitLen() || flow.Local.Addr() != c.ip {
				t.Errorf("flow %v in a list for %v", flow, c.ip)
			}
		}
	})
}
