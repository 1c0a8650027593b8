package nat

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// dsrOwners has the encoded names of the TCP services with direct server return, by local address.
type dsrOwners map[netip.AddrPort]string

// dsrOwners returns the owners in the active rules, which a previous process may have loaded.
func (r *ruleset) dsrOwners() (dsrOwners, error) {
	if r.loaded == nil {
		return r.kernel.readDSROwners(r.table)
	}
	owners := make(dsrOwners)
	for _, s := range r.loaded {
		if isDirectTCP(s) {
			name := encode(s.Name)
			for _, addr := range s.Addrs {
				owners[addr] = name
			}
		}
	}
	return owners, nil
}

// readDSROwners decodes the map and the rules of dispatchDSR.
func readDSROwners(table string) (dsrOwners, error) {
	conn, err := dialNftables()
	if err != nil {
		return nil, err
	}
	owners := make(dsrOwners)
	for _, f := range families {
		set := &nftables.Set{Table: f.table(table), Name: "arriving_services"}
		if !mayExist(set) {
			continue
		}
		elements, setErr := conn.GetSetElements(set)
		rules, rulesErr := conn.GetRules(set.Table, &nftables.Chain{Name: "arriving"})
		err = errors.Join(err, setErr, rulesErr)
		size := int(f.addrBytes)
		for _, e := range elements {
			if len(e.Key) == size+8 && e.Key[size] == unix.IPPROTO_TCP {
				owners.add(addrPortAt(e.Key, e.Key[size+4:], size), attrs(e.Val).text(unix.NFTA_VERDICT_CHAIN))
			}
		}
		for _, rule := range rules {
			owners.addRange(rule)
		}
	}
	return owners, err
}

func (o dsrOwners) add(addr netip.AddrPort, chain string) {
	if name, ok := strings.CutPrefix(chain, "to_"); ok {
		o[addr] = name
	}
}

// addRange adds the addresses of a rule for a range of TCP ports, and ignores other rules.
func (o dsrOwners) addRange(rule *nftables.Rule) {
	var r portRange
	var isTCP bool
	for _, e := range rule.Exprs {
		switch e := e.(type) {
		case *expr.Cmp:
			if ip, ok := netip.AddrFromSlice(e.Data); ok {
				r.addr = ip
			} else {
				isTCP = e.Data[0] == unix.IPPROTO_TCP
			}
		case *expr.Range:
			if len(e.FromData) == 2 {
				r.first, r.last = binary.BigEndian.Uint16(e.FromData), binary.BigEndian.Uint16(e.ToData)
			}
		case *expr.Verdict:
			for port := int(r.first); isTCP && port <= int(r.last); port++ {
				o.add(netip.AddrPortFrom(r.addr, uint16(port)), e.Chain)
			}
		}
	}
}
