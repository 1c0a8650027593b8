package nat

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// continuedFor is how long after an address has come a server of UDP may be the first to send in a flow that came along. Later, such a datagram
// begins another one: the server asks somebody itself, or answers past this machine.
const continuedFor = 3 * time.Minute

// answeredFor is how long the kernel remembers connections that clients make past this machine, without a packet of theirs.
const answeredFor = 24 * time.Hour

// mostAnswered is how many of these it remembers.
const mostAnswered = 1 << 16

// continued returns the addresses of a service that may have come from another machine with their flows, and for how long servers may go on with
// these unasked; zero = for ever.
func (s Service) continued(now time.Time) (addrs []netip.AddrPort, left time.Duration) {
	if !s.Continued || !s.KeepClient || len(s.Addrs) != 1 && !s.KeepPort {
		return nil, 0
	}
	if s.Network == "udp" {
		if left = s.came.Add(continuedFor).Sub(now); left <= 0 {
			return nil, 0
		}
	}
	return s.Addrs, left
}

// continueFlows gives what servers send the address that their clients know, if this machine has taken the flow over from another one and the client
// is silent: conntrack sees the server as the one who began it then. That takes services with one address. Such a flow gets its server's mark
// before the firewall sees it: a firewall cannot recognize it otherwise, because its destination is not translated.
func (b *batch) continueFlows(leaving *nftables.Chain, services []Service) error {
	now := time.Now()
	for _, f := range families {
		if err := b.rememberAnswers(leaving, f, services); err != nil {
			return err
		}
		var known, marked []nftables.SetElement
		taken := make(map[string]bool)
		for _, s := range services {
			addrs, left := s.continued(now)
			single, long := rangesOf(addrs)
			for _, a := range single {
				if !f.has(a.Addr()) || a.Addr().IsUnspecified() {
					continue
				}
				for _, t := range s.Targets {
					_, key := f.keyOf(s.Network, s.reached(t, a))
					if key != nil && !taken[string(key)] { // a server of two services keeps the first one's address
						taken[string(key)] = true
						known = append(known, nftables.SetElement{Key: key, Val: append(a.Addr().AsSlice(), portBytes(a)...), Timeout: left})
						marked = append(marked, nftables.SetElement{Key: key, Val: binaryutil.NativeEndian.PutUint32(b.markOf(s, t)), Timeout: left})
					}
				}
			}
			if err := b.continueRanges(leaving, s, f, long, left); err != nil {
				return err
			}
		}
		if len(known) == 0 {
			continue
		}
		set := &nftables.Set{
			Table: b.table, Name: "addresses_" + f.name, IsMap: true, Concatenation: true, HasTimeout: true,
			KeyType:  nftables.MustConcatSetType(f.addr, nftables.TypeInetProto, nftables.TypeInetService),
			DataType: nftables.MustConcatSetType(f.addr, nftables.TypeInetService),
		}
		marks := &nftables.Set{
			Table: b.table, Name: "continued_" + f.name, IsMap: true, Concatenation: true, HasTimeout: true,
			KeyType: set.KeyType, DataType: nftables.TypeMark,
		}
		if err := errors.Join(b.add(set, known), b.add(marks, marked)); err != nil {
			return err
		}
		port := registers + f.words()
		sender := append(f.is(),
			&expr.Payload{DestRegister: registers, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: f.addrBytes},
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: port},
			&expr.Payload{DestRegister: port + 1, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2})
		b.rule(b.forwardedFirsts(), sender, lookUp(marks), setMark())
		b.rule(leaving, sender, lookUp(set), []expr.Any{
			&expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(f.protocol), RegAddrMin: registers, RegProtoMin: port},
		})
	}
	return nil
}

// continueRanges does it for long ranges of a service with KeepPort.
func (b *batch) continueRanges(leaving *nftables.Chain, s Service, f family, ranges []portRange, left time.Duration) error {
	ranges = slices.DeleteFunc(ranges, func(r portRange) bool { return !f.has(r.addr) || r.addr.IsUnspecified() })
	servers := slices.CompactFunc(f.targets(s.Targets), func(a, b Target) bool { return a.Addr.Addr() == b.Addr.Addr() })
	if len(ranges) == 0 || len(servers) == 0 {
		return nil
	}
	set := &nftables.Set{
		Table: b.table, Name: "behind_" + f.name + "_" + encode(s.Name), IsMap: true, KeyType: f.addr, DataType: nftables.TypeMark, HasTimeout: true,
	}
	var known []nftables.SetElement
	for _, t := range servers {
		known = append(known, nftables.SetElement{Key: t.Addr.Addr().AsSlice(), Val: binaryutil.NativeEndian.PutUint32(b.markOf(s, t)), Timeout: left})
	}
	if err := b.add(set, known); err != nil {
		return err
	}
	for _, r := range ranges {
		sender := slices.Concat(f.is(), r.matches(s.Network, 0), []expr.Any{
			&expr.Payload{DestRegister: registers, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: f.addrBytes},
		})
		b.rule(b.forwardedFirsts(), sender, lookUp(set), setMark())
		b.rule(leaving, sender, []expr.Any{
			&expr.Lookup{SourceRegister: registers, SetName: set.Name, SetID: set.ID},
			&expr.Immediate{Register: registers, Data: r.addr.AsSlice()},
			&expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(f.protocol), RegAddrMin: registers},
		})
	}
	return nil
}

// rememberAnswers leaves connections alone that clients make to a server past this machine, if the server's answers come through it: the first one
// tells them from those that have moved here.
func (b *batch) rememberAnswers(leaving *nftables.Chain, f family, services []Service) error {
	servers := addrsOf(f, services, func(s Service) bool { return s.Continued && s.KeepClient && s.Network == "tcp" })
	if len(servers) == 0 {
		return nil
	}
	set := &nftables.Set{
		Table: b.table, Name: "answered_" + f.name, Concatenation: true, Dynamic: true, HasTimeout: true, Timeout: answeredFor, Size: mostAnswered,
		KeyType: nftables.MustConcatSetType(f.addr, f.addr, nftables.TypeInetService, nftables.TypeInetService),
	}
	if err := b.add(set, nil); err != nil {
		return err
	}
	ports := registers + 2*f.words()
	ends := []expr.Any{
		&expr.Payload{DestRegister: registers, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: 2 * f.addrBytes},
		&expr.Payload{DestRegister: ports, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: ports + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: b.forwardedStrays(), Exprs: slices.Concat(f.is(), hasFlags(tcpSYN|tcpACK, tcpSYN|tcpACK), ends, []expr.Any{
		&expr.Dynset{SrcRegKey: registers, SetName: set.Name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_UPDATE, Timeout: answeredFor},
	})})
	for _, chain := range []*nftables.Chain{b.forwardedFirsts(), leaving} {
		b.rule(chain, f.is(), isProtocol(unix.IPPROTO_TCP), ends,
			[]expr.Any{&expr.Lookup{SourceRegister: registers, SetName: set.Name, SetID: set.ID}}, verdict(expr.VerdictReturn))
	}
	return nil
}
