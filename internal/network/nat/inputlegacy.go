package nat

import (
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// legacyTable is the table filter of iptables-legacy, in the format of linux/netfilter_ipv4/ip_tables.h.
type legacyTable struct {
	entries       []byte // empty if there is no such table
	input, policy int    // offsets of the first and the last entry of the chain INPUT
}

// hasLegacyFilter reports whether the table may exist. Reading it would otherwise create it.
func (f family) hasLegacyFilter() bool {
	prefix := [...]string{"ip", "ip6"}[f.index()]
	names, err := os.ReadFile("/proc/thread-self/net/" + prefix + "_tables_names")
	if errors.Is(err, os.ErrPermission) { // only root may read the names
		_, err := os.Stat("/sys/module/" + prefix + "table_filter")
		return err == nil
	}
	return slices.Contains(strings.Fields(string(names)), "filter")
}

// readLegacyTable needs CAP_NET_ADMIN.
func readLegacyTable(f family) (legacyTable, error) {
	if !f.hasLegacyFilter() {
		return legacyTable{}, nil
	}
	fd, err := unix.Socket(f.domain(), unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return legacyTable{}, err
	}
	defer unix.Close(fd)
	get := func(option uintptr, b []byte) unix.Errno {
		copy(b, "filter")
		level, size := [...]uintptr{unix.SOL_IP, unix.SOL_IPV6}[f.index()], uint32(len(b))
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), level, option, uintptr(unsafe.Pointer(&b[0])),
			uintptr(unsafe.Pointer(&size)), 0)
		return errno
	}
	const getInfo, infoSize, inputAt, policyAt, sizeAt = 64, 84, 40, 60, 80 // struct ipt_getinfo
	info := make([]byte, infoSize)
	if errno := get(getInfo, info); errno != 0 {
		return legacyTable{}, errno
	}
	field := func(offset int) int { return int(binary.NativeEndian.Uint32(info[offset:])) }
	const getEntries, nameSize, entriesAt = 65, 32, 40 // struct ipt_get_entries
	b := make([]byte, entriesAt+field(sizeAt))
	copy(b[nameSize:], info[sizeAt:])
	if errno := get(getEntries, b); errno != 0 {
		return legacyTable{}, errno
	}
	legacyLayouts[f.index()].clearCounters(b[entriesAt:])
	return legacyTable{b[entriesAt:], field(inputAt), field(policyAt)}, nil
}

// legacyLayout has offsets in struct ipt_entry or ip6t_entry. Both start with two addresses and their masks.
type legacyLayout struct {
	interfaces, protocol, flags, inverted, targetOffset, matches int
	gotoFlag, fragmentFlag                                       byte
}

var legacyLayouts = [...]legacyLayout{
	{interfaces: 16, protocol: 80, flags: 82, inverted: 83, targetOffset: 88, matches: 112, gotoFlag: 2, fragmentFlag: 1},
	{interfaces: 64, protocol: 128, flags: 131, inverted: 132, targetOffset: 140, matches: 168, gotoFlag: 4},
}

// clearCounters makes equal rules compare equal. The counters precede the matches.
func (l legacyLayout) clearCounters(entries []byte) {
	for len(entries) >= l.matches {
		clear(entries[l.matches-16 : l.matches])
		size := max(int(binary.NativeEndian.Uint16(entries[l.targetOffset+2:])), l.matches)
		entries = entries[min(size, len(entries)):]
	}
}

// extensionHeader is the size of what precedes the data of a match or a target: its size, name and revision.
const extensionHeader = 32

func (t legacyTable) inputChains(f family) []inputChain {
	if len(t.entries) == 0 {
		return nil
	}
	return []inputChain{{"chain INPUT of " + f.iptables() + "-legacy", func(p packetClass) fates {
		run := legacyRun{legacyLayouts[f.index()], t.entries, p, make(map[int]fates)}
		return run.from(t.input).replace(returned, run.from(t.policy))
	}}}
}

// legacyRun runs a legacyTable on a class of packets.
type legacyRun struct {
	legacyLayout
	entries []byte
	packet  packetClass
	visited map[int]fates
}

// from runs the entries from an offset to the end of their chain.
func (r *legacyRun) from(start int) fates {
	if f, known := r.visited[start]; known {
		return f
	}
	r.visited[start] = dropped
	f := continued
	for at := start; f&continued != 0; {
		entry := r.entries[min(at, len(r.entries)):]
		if len(entry) < r.matches {
			return dropped
		}
		target := int(binary.NativeEndian.Uint16(entry[r.targetOffset:]))
		size := int(binary.NativeEndian.Uint16(entry[r.targetOffset+2:]))
		if target < r.matches || target+extensionHeader > size || size > len(entry) {
			return dropped
		}
		at += size
		if m := r.match(entry[:target]); m != never {
			f = f.replace(continued, r.target(entry[target:size], at, entry[r.flags]&r.gotoFlag != 0).when(m))
		}
	}
	r.visited[start] = f
	return f
}

func (r *legacyRun) match(entry []byte) match {
	const invertLink, invertSource, invertDest, invertFragment, invertProtocol = 0x01, 0x08, 0x10, 0x20, 0x40
	p, n, inverted := r.packet, int(r.packet.family.addrBytes), entry[r.inverted]
	source := p.source.masked(entry[2*n : 3*n]).within(exactly(entry[:n]...))
	dest := p.dest.masked(entry[3*n : 4*n]).within(exactly(entry[n : 2*n]...))
	m := min(source.invertedIf(inverted&invertSource != 0), dest.invertedIf(inverted&invertDest != 0))
	if protocol := binary.NativeEndian.Uint16(entry[r.protocol:]); protocol != 0 {
		m = min(m, matchIf(protocol == uint16(p.protocol)).invertedIf(inverted&invertProtocol != 0))
	}
	if entry[r.flags]&r.fragmentFlag != 0 {
		m = min(m, never.invertedIf(inverted&invertFragment != 0))
	}
	if links := entry[r.interfaces:r.protocol]; slices.Max(links) != 0 {
		name, mask := links[:unix.IFNAMSIZ], links[2*unix.IFNAMSIZ:3*unix.IFNAMSIZ]
		incoming := p.linkName.masked(mask).within(exactly(name...).masked(mask))
		if links[unix.IFNAMSIZ] != 0 { // the outgoing interface
			incoming = sometimes
		}
		m = min(m, incoming.invertedIf(inverted&invertLink != 0))
	}
	for rest := entry[r.matches:]; len(rest) >= extensionHeader; {
		size := min(max(int(binary.NativeEndian.Uint16(rest)), extensionHeader), len(rest))
		m = min(m, p.xtMatch(extensionName(rest), uint32(rest[extensionHeader-1]), rest[extensionHeader:size]))
		rest = rest[size:]
	}
	return m
}

func extensionName(b []byte) string { return unix.ByteSliceToString(b[2 : extensionHeader-1]) }

// target returns the effect of an entry that matches. next is the offset of the following entry.
func (r *legacyRun) target(b []byte, next int, isGoto bool) fates {
	if extensionName(b) != "" || len(b) < extensionHeader+4 {
		return xtTarget(extensionName(b))
	}
	const acceptVerdict, returnVerdict = -2, -5
	switch to := int(int32(binary.NativeEndian.Uint32(b[extensionHeader:]))); {
	case to == acceptVerdict:
		return accepted
	case to == returnVerdict:
		return returned
	case to < 0:
		return dropped
	case to == next:
		return continued
	case isGoto:
		return r.from(to)
	default:
		return r.from(to).replace(returned, continued)
	}
}
