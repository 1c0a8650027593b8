package nat

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// portRange is an inclusive range of ports at one address.
type portRange struct {
	addr        netip.Addr // as in Service.Addrs
	first, last uint16
}

// maxMapPorts is the longest range that is expanded into map elements. A longer range gets its own rule, which adds a
// small cost to every new connection.
const maxMapPorts = 32

// rangesOf splits addresses into single ports and ranges longer than maxMapPorts.
func rangesOf(all []netip.AddrPort) (single []netip.AddrPort, long []portRange) {
	for start := 0; start < len(all); {
		end := start + 1
		for end < len(all) && all[end].Addr() == all[start].Addr() && all[end].Port() == all[end-1].Port()+1 &&
			all[end].Port() != 0 {
			end++
		}
		if end-start > maxMapPorts {
			long = append(long, portRange{all[start].Addr(), all[start].Port(), all[end-1].Port()})
		} else {
			single = append(single, all[start:end]...)
		}
		start = end
	}
	return single, long
}

// match matches packets of a protocol whose port, at an offset of the transport header, is in the range.
func (r portRange) match(network string, offset uint32) []expr.Any {
	return append(isProtocol(protocolOf(network)), loadL4(reg0, offset, 2), r.contains())
}

// contains matches if the port in reg0 is in the range.
func (r portRange) contains() expr.Any {
	first, last := binaryutil.BigEndian.PutUint16(r.first), binaryutil.BigEndian.PutUint16(r.last)
	return &expr.Range{Op: expr.CmpOpEq, Register: reg0, FromData: first, ToData: last}
}

func protocolOf(network string) byte {
	if network == "udp" {
		return unix.IPPROTO_UDP
	}
	return unix.IPPROTO_TCP
}

// portSet adds an interval set of ports, and merges overlapping ranges.
func (b *batch) portSet(name string, ranges []portRange) (*nftables.Set, error) {
	slices.SortFunc(ranges, func(a, b portRange) int { return cmp.Compare(a.first, b.first) })
	var merged []portRange
	for _, r := range ranges {
		if n := len(merged); n > 0 && int(r.first) <= int(merged[n-1].last)+1 {
			merged[n-1].last = max(merged[n-1].last, r.last)
		} else {
			merged = append(merged, r)
		}
	}
	var elements []nftables.SetElement
	for _, r := range merged {
		elements = append(elements, nftables.SetElement{Key: binaryutil.BigEndian.PutUint16(r.first)})
		if r.last < 1<<16-1 {
			end := binaryutil.BigEndian.PutUint16(r.last + 1)
			elements = append(elements, nftables.SetElement{Key: end, IntervalEnd: true})
		}
	}
	set := &nftables.Set{Table: b.table, Name: name, KeyType: portType, Interval: true}
	return set, b.addSet(set, elements)
}
