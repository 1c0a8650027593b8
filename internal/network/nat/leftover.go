package nat

import (
	"maps"
	"net/netip"
	"net/url"
	"strings"

	"golang.org/x/sys/unix"
)

// Leftover describes the open flows that an earlier process has forwarded to a server.
type Leftover struct {
	Local           netip.AddrPort // where one of the clients has connected
	UDP, KeepClient bool
}

// Leftovers returns the servers of a table that have open flows, and skips known services. It lists the flows only
// if the table has other services.
func Leftovers(table string, known func(service string) bool) (map[Server]Leftover, error) {
	m := newMarks(table)
	if err := readMarks(table, m); err != nil {
		return nil, err
	}
	unknown := make(map[uint32]Server)
	for n, s := range m.servers {
		if name, ok := decode(s.service); ok && !known(name) {
			unknown[n] = Server{name, s.addr}
		}
	}
	if len(unknown) == 0 {
		return nil, nil
	}
	all := make(map[Server]Leftover)
	err := eachFlow(func(f *flow) {
		if s, ok := unknown[f.mark&numberMask]; ok && f.state < timeWait {
			all[s] = Leftover{f.local, f.protocol == unix.IPPROTO_UDP, f.mark&keepClientFlag != 0}
		}
	})
	return all, err
}

// decode is the inverse of encode. It may fail for a name that encode has shortened.
func decode(encoded string) (name string, ok bool) {
	name, err := url.PathUnescape(strings.ReplaceAll(encoded, "_", "%"))
	return name, err == nil && encode(name) == encoded
}

// rename moves the numbers of renamed services to their new names, so that their flows can still fail over.
func (m *marks) rename(services []Service) {
	for _, s := range services {
		if s.RenamedTo == "" {
			continue
		}
		for _, addr := range s.Inactive {
			from, to := server{encode(s.Name), addr}, server{encode(s.RenamedTo), addr}
			if m.numbers[from] != 0 && m.numbers[to] == 0 {
				m.restore(to, markOwner|m.numbers[from])
			}
		}
	}
}

// withRenames returns a copy of an index by service name, in which renamed services also have their new names.
func withRenames[T any](index map[string]T, services []Service, serviceOf func(T) Service) map[string]T {
	listens := func(name string) bool { return len(serviceOf(index[name]).Addrs) > 0 }
	renamed := maps.Clone(index)
	for _, s := range services {
		if s.RenamedTo != "" && listens(s.Name) && !listens(s.RenamedTo) {
			renamed[s.RenamedTo] = index[s.Name]
		}
	}
	return renamed
}

// ReplaceCounters calls replace for each open flow, and continues the flow with the result.
func (f *Forwarder) ReplaceCounters(replace func(Counters) Counters) {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	for _, e := range f.flows.entries {
		if e.end == 0 {
			e.counters = replace(e.counters)
		}
	}
}
