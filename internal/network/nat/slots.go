package nat

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"math"
	"math/bits"
	"net/netip"
	"slices"
)

// hashSlots is the number of slots for hashing. It is fixed, because a change would move most clients. It is enough for
// a thousand weighted servers, and loads in milliseconds.
const hashSlots = 4096

// slotsOf returns the index of a target for each slot. New flows are spread evenly over the slots.
func slotsOf(targets []Target, h Hash) []int {
	if len(targets) == 0 {
		return nil
	}
	if needsRendezvous(targets, h) {
		return rendezvousSlots(targets)
	}
	return weightedSlots(targets)
}

// slotCount returns the length of slotsOf without hashing.
func slotCount(targets []Target, h Hash) int {
	if needsRendezvous(targets, h) {
		return hashSlots
	}
	return len(slotsOf(targets, h))
}

func needsRendezvous(targets []Target, h Hash) bool { return h != Random && len(targets) > 1 }

// aliased returns the targets with their addresses from Service.HashAddrs, in the same order.
func aliased(targets []Target, aliases map[netip.AddrPort]netip.AddrPort) []Target {
	targets = slices.Clone(targets)
	for i, t := range targets {
		targets[i].Addr = cmp.Or(aliases[t.Addr], t.Addr)
	}
	return targets
}

// weightedSlots gives each target slots in proportion to its weight, using as few slots as possible.
func weightedSlots(targets []Target) (slots []int) {
	divisor, sum := 0, 0
	for _, t := range targets {
		divisor, sum = gcd(divisor, t.Weight), sum+t.Weight
	}
	scale := 1 / float64(divisor)
	if sum/divisor > hashSlots {
		scale = hashSlots / float64(sum)
	}
	for i, t := range targets {
		for range max(1, int(math.Round(float64(t.Weight)*scale))) {
			slots = append(slots, i)
		}
	}
	return slots
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// rendezvousSlots gives each slot to the target with the highest score for it, so that adding or removing a target
// moves only that target's share. The order of the targets does not matter.
func rendezvousSlots(targets []Target) []int {
	hashes := make([]uint64, len(targets))
	equals := make(map[int][]int) // targets by weight; only the best of each weight needs a logarithm
	for i, t := range targets {
		h := fnv.New64a()
		_, _ = h.Write([]byte(t.Addr.String())) // never fails
		hashes[i] = h.Sum64()
		equals[t.Weight] = append(equals[t.Weight], i)
	}
	weights := slices.Sorted(maps.Keys(equals))
	slots := make([]int, hashSlots)
	for slot := range slots {
		best := math.Inf(-1)
		for _, weight := range weights {
			highest, winner := uint64(0), equals[weight][0]
			for _, i := range equals[weight] {
				if random := mix(hashes[i] + uint64(slot)*0x9e3779b97f4a7c15); random > highest {
					highest, winner = random, i
				}
			}
			// The upper 53 bits give a float64 in (0, 1].
			if score := math.Log((float64(highest>>11)+1)/(1<<53)) / float64(weight); score > best {
				best, slots[slot] = score, winner
			}
		}
	}
	return slots
}

// mix is the finalizer of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// sorted returns the targets in an order that is the same on all hosts.
func sorted(targets []Target) []Target {
	return slices.SortedFunc(slices.Values(targets), func(a, b Target) int {
		return cmp.Or(a.Addr.Addr().Compare(b.Addr.Addr()), cmp.Compare(a.Addr.Port(), b.Addr.Port()))
	})
}

// slotOf returns the slot that the rules of loadHashedSlot compute for a client.
func slotOf(h Hash, client netip.AddrPort, slots int) int {
	key := client.Addr().AsSlice()
	if h == SourcePort {
		key = append(key, portBytes(client)...)
	}
	return int(uint64(jhash(key, hashSeed)) * uint64(slots) >> 32)
}

// jhash is Bob Jenkins's lookup3 hash as nftables computes it. The key length must be a positive multiple of 4.
func jhash(key []byte, seed uint32) uint32 {
	start := 0xdeadbeef + uint32(len(key)) + seed
	v := [3]uint32{start, start, start}
	for ; len(key) > 12; key = key[12:] {
		for i := range v {
			v[i] += binary.NativeEndian.Uint32(key[4*i:])
		}
		for i, by := range [...]int{4, 6, 8, 16, 19, 4} {
			x, y, z := &v[i%3], &v[(i+1)%3], &v[(i+2)%3]
			*x = (*x - *z) ^ bits.RotateLeft32(*z, by)
			*z += *y
		}
	}
	for i := range len(key) / 4 {
		v[i] += binary.LittleEndian.Uint32(key[4*i:])
	}
	for i, by := range [...]int{14, 11, 25, 16, 4, 14, 24} {
		x, y := &v[(i+2)%3], v[(i+1)%3]
		*x = (*x ^ y) - bits.RotateLeft32(y, by)
	}
	return v[2]
}
