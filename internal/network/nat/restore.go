package nat

import (
	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// restoreMarks restores the mark of a new flow if another rule has overwritten it, as multi-uplink rules that save every packet's mark do. Otherwise the flow would not be masqueraded, and the forwarder would not recognize it. The server and the original destination port identify the mark.
func (b *batch) restoreMarks(postrouting *nftables.Chain, services []Service) error {
	for _, f := range families {
		var elements []nftables.SetElement
		taken := make(map[string]bool)
		for _, s := range services {
			single, _ := rangesOf(s.Addrs)
			for _, t := range s.Targets {
				if s.Direct || !f.has(t.Addr.Addr()) {
					continue
				}
				mark := native32(b.markOf(s, t))
				for _, a := range single {
					_, key := f.keyOf(s.Network, s.destination(t, a))
					key = append(key, portBytes(a)...)
					if !taken[string(key)] {
						taken[string(key)] = true
						elements = append(elements, nftables.SetElement{Key: key, Val: mark})
					}
				}
			}
		}
		if len(elements) == 0 {
			continue
		}
		set := &nftables.Set{
			Table: b.table, Name: "marks_" + f.name, IsMap: true, Concatenation: true, DataType: nftables.TypeMark,
			KeyType: concatType(f.addr, protocolType, portType, portType),
		}
		if err := b.addSet(set, elements); err != nil {
			return err
		}
		port := reg0 + f.words()
		key := []expr.Any{
			f.loadDest(), loadProtocol(port), loadL4(port+1, 2, 2),
			&expr.Ct{Key: expr.CtKeyPROTODST, Register: port + 2},
		}
		b.rule(postrouting, f.match(), hasStatus(statusDNAT),
			masked(loadCT(expr.CtKeyMARK), ownerMask, expr.CmpOpNeq, markOwner), key, lookUp(set), setMark())
	}
	return nil
}
