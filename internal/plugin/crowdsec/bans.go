package crowdsec

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"math"
	"net/netip"
	"slices"
	"time"
)

// ban is a decision in 24 bytes, because block lists have hundreds of thousands.
type ban struct {
	addr   [16]byte
	until  int32  // seconds since epoch
	kind   uint16 // hash of the decision's type; CrowdSec reports the longest decision of each network and type
	length uint8  // of the prefix, plus firstIPv4 for an IPv4 network
	missed bool   // the last complete list lacked the decision
}

const firstIPv4 = 129

var epoch = time.Now()

func seconds(t time.Time) int32 {
	return int32(min(max(math.Floor(t.Sub(epoch).Seconds()), math.MinInt32), math.MaxInt32))
}

func newBan(p netip.Prefix, kind string, until time.Time) ban {
	b := ban{
		addr: p.Addr().As16(), length: uint8(p.Bits()), until: seconds(until),
		kind: uint16(crc32.ChecksumIEEE([]byte(kind))),
	}
	if p.Addr().Is4() {
		b.length += firstIPv4
	}
	return b
}

func byAddress(a, b ban) int { return bytes.Compare(a.addr[:], b.addr[:]) }

func byKey(a, b ban) int {
	return cmp.Or(cmp.Compare(a.length, b.length), byAddress(a, b), cmp.Compare(a.kind, b.kind))
}

// banList is an immutable set of bans.
type banList struct {
	all      []ban   // sorted by key
	byLength [][]ban // the parts of all that have one prefix length
}

// newBanList takes over a list, and keeps the longest ban of each key.
func newBanList(all []ban) *banList {
	slices.SortFunc(all, func(a, b ban) int { return cmp.Or(byKey(a, b), cmp.Compare(b.until, a.until)) })
	l := &banList{all: slices.CompactFunc(all, func(a, b ban) bool { return byKey(a, b) == 0 })}
	start := 0
	for i, b := range l.all {
		if i+1 == len(l.all) || l.all[i+1].length != b.length {
			l.byLength = append(l.byLength, l.all[start:i+1])
			start = i + 1
		}
	}
	return l
}

func (l *banList) contains(addr netip.Addr, now time.Time) bool {
	for _, bans := range l.byLength {
		if (bans[0].length >= firstIPv4) != addr.Is4() {
			continue
		}
		network, _ := addr.Prefix(int(bans[0].length % firstIPv4)) // the length fits the family
		wanted := ban{addr: network.Addr().As16()}
		i, _ := slices.BinarySearchFunc(bans, wanted, byAddress)
		for ; i < len(bans) && bans[i].addr == wanted.addr; i++ {
			if seconds(now) < bans[i].until {
				return true
			}
		}
	}
	return false
}

// updated returns the list after a poll, and takes over added. deleted marks elements of l.all. CrowdSec reports a
// failed database query as an empty or partial list, so a ban ends only when a second complete list lacks it. missed
// counts the bans that await this confirmation.
func (l *banList) updated(added []ban, deleted map[int]bool, complete bool, now time.Time) (_ *banList, missed int) {
	slices.SortFunc(added, byKey)
	next, current := added, seconds(now)
	if !complete {
		next = slices.Grow(next, len(l.all))
	}
	for i, b := range l.all {
		if deleted[i] || b.missed || b.until <= current {
			continue
		}
		if complete {
			if _, listed := slices.BinarySearchFunc(added, b, byKey); listed {
				continue
			}
			b.missed = true
			missed++
		}
		next = append(next, b)
	}
	return newBanList(next), missed
}
