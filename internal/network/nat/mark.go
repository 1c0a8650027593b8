package nat

import (
	"hash/fnv"
	"net/netip"
)

// A flow's connection mark has these parts.
const (
	markOwner      = 0x57000000 // marks of this package
	ownerMask      = 0xff000000
	keepClientFlag = 0x00800000 // the server sees the client's address
	numberMask     = 0x007fffff // of the server
)

// server is one of a service's servers. It has a number of its own in each service, so that its flows can end there alone.
type server struct {
	service string
	addr    netip.AddrPort
}

// marks has the number of each server.
type marks struct {
	numbers map[server]uint32
	servers map[uint32]server // the same by number
	last    uint32
}

// newMarks returns the marks of a table. Their numbers begin where its name says, so that another weir on this machine has others.
func newMarks(table string) *marks {
	h := fnv.New32a()
	_, _ = h.Write([]byte(table)) // never fails
	return &marks{numbers: make(map[server]uint32), servers: make(map[uint32]server), last: h.Sum32() & numberMask}
}

// of returns the mark of a server, a new one if it has none.
func (m *marks) of(s server) uint32 {
	n, ok := m.numbers[s]
	for !ok {
		m.last = m.last%numberMask + 1
		if _, taken := m.servers[m.last]; !taken {
			n, ok = m.last, true
			m.numbers[s], m.servers[n] = n, s
		}
	}
	return markOwner | n
}

// restore takes the mark of a server from an earlier process.
func (m *marks) restore(s server, mark uint32) {
	if n := mark & numberMask; mark&ownerMask == markOwner && n != 0 {
		m.remove(s)
		m.remove(m.servers[n])
		m.numbers[s], m.servers[n] = n, s
	}
}

func (m *marks) remove(s server) {
	if n, ok := m.numbers[s]; ok {
		delete(m.servers, n)
		delete(m.numbers, s)
	}
}

// has reports whether a flow with this mark goes to a known server.
func (m *marks) has(mark uint32) bool {
	_, ok := m.servers[mark&numberMask]
	return ok && mark&ownerMask == markOwner
}
