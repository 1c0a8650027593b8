package nat

import (
	"hash/fnv"
	"net/netip"
)

// The parts of a connection mark.
const (
	markOwner      = 0x57000000 // identifies this package's marks
	ownerMask      = 0xff000000
	keepClientFlag = 0x00800000 // the server sees the client's address
	numberMask     = 0x007fffff // the server number
)

// server identifies a server within a service. It has a number per service, so that flows can be ended per service.
type server struct {
	service string
	addr    netip.AddrPort
}

// marks assigns a number to each server.
type marks struct {
	numbers map[server]uint32
	servers map[uint32]server // the inverse of numbers
	last    uint32
}

// newMarks derives the first number from the table name, so that another weir on this host uses different marks.
func newMarks(table string) *marks {
	h := fnv.New32a()
	_, _ = h.Write([]byte(table)) // never fails
	return &marks{numbers: make(map[server]uint32), servers: make(map[uint32]server), last: h.Sum32() & numberMask}
}

// of returns the mark of a server, and assigns one if necessary.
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

// restore adopts the mark that a previous process assigned to a server.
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

// has reports whether a mark belongs to a known server.
func (m *marks) has(mark uint32) bool {
	_, ok := m.servers[mark&numberMask]
	return ok && mark&ownerMask == markOwner
}
