package nat

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"

	"github.com/google/nftables"
)

// dsrConnections has elements for each map of a TCP service with direct server return.
type dsrConnections [len(dsrStages)][]nftables.SetElement

func isDirectTCP(s Service) bool { return s.hasDSRMaps(families[0]) || s.hasDSRMaps(families[1]) }

// withMovedConnections does the work of flowMover for direct server return, whose connections are in the maps of their
// service. It returns a copy of the wanted services with Service.moved, even after an error.
func (r *ruleset) withMovedConnections(want []Service) ([]Service, error) {
	if r.loadFailed || !slices.ContainsFunc(want, isDirectTCP) { // the connections may have made the load fail
		return want, nil
	}
	want = slices.Clone(want)
	owners, err := r.dsrOwners()
	errs := []error{err}
	for i, s := range want {
		if !isDirectTCP(s) {
			continue
		}
		name := encode(s.Name)
		ports := make(map[string]map[uint16]bool) // that s takes over, by the encoded name of their former service
		for _, addr := range s.Addrs {
			from := owners[addr]
			if from == "" || from == name {
				continue
			}
			if ports[from] == nil {
				ports[from] = make(map[uint16]bool)
			}
			ports[from][addr.Port()] = true
		}
		if len(ports) > 0 {
			errs = append(errs, r.adoptConnections(&want[i], ports))
		}
	}
	return want, errors.Join(errs...)
}

// adoptConnections adds to s.moved the connections to some ports of other services.
func (r *ruleset) adoptConnections(s *Service, ports map[string]map[uint16]bool) error {
	f, name := familyOf(s.Addrs[0].Addr()), encode(s.Name)
	own, err := r.kernel.readDSR(r.table, f, name)
	if err != nil {
		return err
	}
	taken := make(map[string]bool) // a second value for a key would make the load fail
	for _, e := range slices.Concat(own[:]...) {
		taken[string(e.Key)] = true
	}
	for from := range ports {
		all, err := r.kernel.readDSR(r.table, f, from)
		if err != nil {
			return err
		}
		for stage, elements := range all {
			for _, e := range elements {
				client, _ := netip.AddrFromSlice(e.Key[:f.addrBytes])
				port := binary.BigEndian.Uint16(e.Key[f.addrBytes+4:])
				addr := r.marks.servers[binary.NativeEndian.Uint32(e.Val)&numberMask].addr
				if !ports[from][port] || !s.adopts(client, addr) || taken[string(e.Key)] || len(taken) >= maxDSRConnections {
					continue
				}
				taken[string(e.Key)] = true
				mark := native32(r.marks.of(server{name, addr}))
				s.moved[stage] = append(s.moved[stage], nftables.SetElement{Key: e.Key, Val: mark})
			}
		}
	}
	return nil
}

func readDSRConnections(table string, f family, encodedName string) (all dsrConnections, err error) {
	maps := dsrMaps(f.table(table), f, encodedName)
	if !mayExist(maps[0]) {
		return all, nil
	}
	conn, err := dialNftables()
	if err != nil {
		return all, err
	}
	for stage, m := range maps {
		if all[stage], err = conn.GetSetElements(m); err != nil {
			return all, err
		}
	}
	return all, nil
}
