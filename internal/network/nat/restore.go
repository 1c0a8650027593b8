package nat

import (
	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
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
				mark := binaryutil.NativeEndian.PutUint32(b.markOf(s, t))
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
			KeyType: nftables.MustConcatSetType(f.addr, nftables.TypeInetProto, nftables.TypeInetService, nftables.TypeInetService),
		}
		if err := b.addSet(set, elements); err != nil {
			return err
		}
		port := reg0 + f.words()
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: postrouting, Exprs: append(f.match(),
			&expr.Ct{Key: expr.CtKeySTATUS, Register: reg0},
			&expr.Bitwise{
				SourceRegister: reg0, DestRegister: reg0, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(statusDNAT), Xor: make([]byte, 4),
			},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: make([]byte, 4)},
			&expr.Ct{Key: expr.CtKeyMARK, Register: reg0},
			&expr.Bitwise{
				SourceRegister: reg0, DestRegister: reg0, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(ownerMask), Xor: make([]byte, 4),
			},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: reg0, Data: binaryutil.NativeEndian.PutUint32(markOwner)},
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.dest, Len: f.addrBytes},
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: port},
			&expr.Payload{DestRegister: port + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
			&expr.Ct{Key: expr.CtKeyPROTODST, Register: port + 2},
			&expr.Lookup{SourceRegister: reg0, DestRegister: reg0, IsDestRegSet: true, SetName: set.Name, SetID: set.ID},
			&expr.Ct{Key: expr.CtKeyMARK, Register: reg0, SourceRegister: true})})
	}
	return nil
}
