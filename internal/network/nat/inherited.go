package nat

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// The rules of a previous process stay until the first Set, which waits for all health checks. One of their servers may
// have failed or lost its role while weir was not running.

// AvoidDown keeps the rules of a previous process from sending new clients to some servers. The affected clients
// reach this process instead. It has no effect after the first Set.
func (f *Forwarder) AvoidDown(servers []Server) {
	var down []server
	for _, s := range servers {
		down = append(down, server{encode(s.Service), s.Addr})
	}
	if len(down) > 0 {
		f.inbox.post(func(r *requests) { r.down = down })
	}
}

// restrictInherited disables the inherited rules of the services that have one of some servers as a target.
func (r *ruleset) restrictInherited(servers []server) {
	servers = slices.DeleteFunc(servers, func(s server) bool { return r.avoided[s] })
	if len(servers) == 0 || !r.kernel.hasTable(r.table) {
		return
	}
	if r.avoided == nil {
		r.avoided = make(map[server]bool)
		r.adoptMarks() // ending flows needs them
	}
	if err := r.kernel.disableServices(r.table, servers, r.marks); err != nil {
		r.report.logError(fmt.Errorf("cannot stop forwarding to servers that are down: %w", err))
		return
	}
	for _, s := range servers {
		r.avoided[s] = true
	}
}

// disableServices empties the chains that lead to some servers. The maps stay, because they store the marks.
func disableServices(table string, servers []server, m *marks) error {
	conn, err := dialNftables()
	if err != nil {
		return err
	}
	for _, s := range servers {
		name := familyOf(s.addr.Addr()).serversPrefix() + s.service
		set, err := conn.GetSetByName(tableOf(table), name)
		if errors.Is(err, unix.ENOENT) {
			continue
		}
		if err != nil {
			return err
		}
		targets, err := conn.GetSetElements(set)
		if err != nil {
			return err
		}
		want := serverElement(nil, s.addr).Val
		if slices.ContainsFunc(targets, func(e nftables.SetElement) bool { return bytes.Equal(e.Val, want) }) {
			conn.FlushChain(&nftables.Chain{Table: tableOf(table), Name: chainPrefix + s.service})
		}
	}
	err = conn.Flush()
	for _, s := range servers {
		err = errors.Join(err, deleteDSRSlots(conn, table, s, m))
	}
	return err
}

// deleteDSRSlots deletes a server's slots of direct server return. Emptying the chain would also interrupt the clients
// of the other servers, because each of their packets needs the rules.
func deleteDSRSlots(conn *nftables.Conn, table string, s server, m *marks) error {
	t := familyOf(s.addr.Addr()).table(table)
	if _, err := conn.ListTableOfFamily(t.Name, t.Family); errors.Is(err, unix.ENOENT) {
		return nil
	}
	sets, err := conn.GetSets(t)
	for _, set := range sets {
		value := s.addr.Addr().AsSlice()
		if set.DataType.Name == nftables.TypeMark.Name { // TCP
			value = native32(markOwner | m.numbers[s])
		}
		if name, _, _ := strings.Cut(set.Name, digestSeparator); name == dsrSlotsPrefix+s.service {
			err = errors.Join(err, deleteByValue(set, value))
		}
	}
	return err
}
