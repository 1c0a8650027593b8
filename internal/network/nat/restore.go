package nat

import (
	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
)

// restoreMarks gives new flows their mark back if another rule of this machine has changed it meanwhile, as rules for several uplinks do that save
// the mark of each packet. Otherwise a server would get the client's address, and the forwarder would not know the flow. The server and the port
// that the client used tell which mark it was.
func (b *batch) restoreMarks(leaving *nftables.Chain, services []Service) error {
	for _, f := range families {
		var known []nftables.SetElement
		taken := make(map[string]bool)
		for _, s := range services {
			single, _ := rangesOf(s.Addrs)
			for _, t := range s.Targets {
				if s.Direct || !f.has(t.Addr.Addr()) {
					continue
				}
				mark := binaryutil.NativeEndian.PutUint32(b.markOf(s, t))
				for _, a := range single {
					_, key := f.keyOf(s.Network, s.reached(t, a))
					key = append(key, portBytes(a)...)
					if !taken[string(key)] {
						taken[string(key)] = true
						known = append(known, nftables.SetElement{Key: key, Val: mark})
					}
				}
			}
		}
		if len(known) == 0 {
			continue
		}
		set := &nftables.Set{
			Table: b.table, Name: "marks_" + f.name, IsMap: true, Concatenation: true, DataType: nftables.TypeMark,
			KeyType: nftables.MustConcatSetType(f.addr, nftables.TypeInetProto, nftables.TypeInetService, nftables.TypeInetService),
		}
		if err := b.add(set, known); err != nil {
			return err
		}
		port := registers + f.words()
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: leaving, Exprs: append(f.is(),
			&expr.Ct{Key: expr.CtKeySTATUS, Register: registers},
			&expr.Bitwise{
				SourceRegister: registers, DestRegister: registers, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(translated), Xor: make([]byte, 4),
			},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: registers, Data: make([]byte, 4)},
			&expr.Ct{Key: expr.CtKeyMARK, Register: registers},
			&expr.Bitwise{
				SourceRegister: registers, DestRegister: registers, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(ownerMask), Xor: make([]byte, 4),
			},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: registers, Data: binaryutil.NativeEndian.PutUint32(markOwner)},
			&expr.Payload{DestRegister: registers, Base: expr.PayloadBaseNetworkHeader, Offset: f.target, Len: f.addrBytes},
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: port},
			&expr.Payload{DestRegister: port + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
			&expr.Ct{Key: expr.CtKeyPROTODST, Register: port + 2},
			&expr.Lookup{SourceRegister: registers, DestRegister: registers, IsDestRegSet: true, SetName: set.Name, SetID: set.ID},
			&expr.Ct{Key: expr.CtKeyMARK, Register: registers, SourceRegister: true})})
	}
	return nil
}
