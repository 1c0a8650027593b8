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

// udpFailoverWindow is how long after an address has come a server of UDP may be the first to send in a flow that came along. Later, such a datagram
// begins another one: the server asks somebody itself, or answers past this machine.
const udpFailoverWindow = 3 * time.Minute

// bypassTimeout is how long the kernel remembers connections that clients make past this machine, without a packet of theirs.
const bypassTimeout = 24 * time.Hour

// maxBypassed is how many of these it remembers.
const maxBypassed = 1 << 16

// failoverAddrs returns the addresses of a service that may have come from another machine with their flows, and for how long servers may go on with
// these unasked; zero = for ever.
func (s Service) failoverAddrs(now time.Time) (addrs []netip.AddrPort, left time.Duration) {
	if !s.Continued || !s.KeepClient || len(s.Addrs) != 1 && !s.KeepPort {
		return nil, 0
	}
	if s.Network == "udp" {
		if left = s.addedAt.Add(udpFailoverWindow).Sub(now); left <= 0 {
			return nil, 0
		}
	}
	return s.Addrs, left
}

// addFailoverRules gives what servers send the address that their clients know, if this machine has taken the flow over from another one and the client
// is silent: conntrack sees the server as the one who began it then. That takes services with one address. Such a flow gets its server's mark
// before the firewall sees it: a firewall cannot recognize it otherwise, because its destination is not translated.
func (b *batch) addFailoverRules(postrouting *nftables.Chain, services []Service) error {
	now := time.Now()
	for _, f := range families {
		if err := b.trackBypassed(postrouting, f, services); err != nil {
			return err
		}
		var elements, marked []nftables.SetElement
		taken := make(map[string]bool)
		for _, s := range services {
			addrs, left := s.failoverAddrs(now)
			single, long := rangesOf(addrs)
			for _, a := range single {
				if !f.has(a.Addr()) || a.Addr().IsUnspecified() {
					continue
				}
				for _, t := range s.Targets {
					_, key := f.keyOf(s.Network, s.destination(t, a))
					if key != nil && !taken[string(key)] { // a server of two services keeps the first one's address
						taken[string(key)] = true
						elements = append(elements, nftables.SetElement{Key: key, Val: append(a.Addr().AsSlice(), portBytes(a)...), Timeout: left})
						marked = append(marked, nftables.SetElement{Key: key, Val: binaryutil.NativeEndian.PutUint32(b.markOf(s, t)), Timeout: left})
					}
				}
			}
			if err := b.addFailoverRanges(postrouting, s, f, long, left); err != nil {
				return err
			}
		}
		if len(elements) == 0 {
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
		if err := errors.Join(b.addSet(set, elements), b.addSet(marks, marked)); err != nil {
			return err
		}
		port := reg0 + f.words()
		sender := append(f.match(),
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: f.addrBytes},
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: port},
			&expr.Payload{DestRegister: port + 1, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2})
		b.rule(b.midstreamChain(), sender, lookUp(marks), setMark())
		b.rule(postrouting, sender, lookUp(set), []expr.Any{
			&expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(f.protocol), RegAddrMin: reg0, RegProtoMin: port},
		})
	}
	return nil
}

// addFailoverRanges does it for long ranges of a service with KeepPort.
func (b *batch) addFailoverRanges(postrouting *nftables.Chain, s Service, f family, ranges []portRange, left time.Duration) error {
	ranges = slices.DeleteFunc(ranges, func(r portRange) bool { return !f.has(r.addr) || r.addr.IsUnspecified() })
	servers := slices.CompactFunc(f.targets(s.Targets), func(a, b Target) bool { return a.Addr.Addr() == b.Addr.Addr() })
	if len(ranges) == 0 || len(servers) == 0 {
		return nil
	}
	set := &nftables.Set{
		Table: b.table, Name: "behind_" + f.name + "_" + encode(s.Name), IsMap: true, KeyType: f.addr, DataType: nftables.TypeMark, HasTimeout: true,
	}
	var elements []nftables.SetElement
	for _, t := range servers {
		elements = append(elements, nftables.SetElement{Key: t.Addr.Addr().AsSlice(), Val: binaryutil.NativeEndian.PutUint32(b.markOf(s, t)), Timeout: left})
	}
	if err := b.addSet(set, elements); err != nil {
		return err
	}
	for _, r := range ranges {
		sender := slices.Concat(f.match(), r.match(s.Network, 0), []expr.Any{
			&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: f.addrBytes},
		})
		b.rule(b.midstreamChain(), sender, lookUp(set), setMark())
		b.rule(postrouting, sender, []expr.Any{
			&expr.Lookup{SourceRegister: reg0, SetName: set.Name, SetID: set.ID},
			&expr.Immediate{Register: reg0, Data: r.addr.AsSlice()},
			&expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(f.protocol), RegAddrMin: reg0},
		})
	}
	return nil
}

// trackBypassed leaves connections alone that clients make to a server past this machine, if the server's answers come through it: the first one
// tells them from those that have moved here.
func (b *batch) trackBypassed(postrouting *nftables.Chain, f family, services []Service) error {
	servers := serverAddrs(f, services, func(s Service) bool { return s.Continued && s.KeepClient && s.Network == "tcp" })
	if len(servers) == 0 {
		return nil
	}
	set := &nftables.Set{
		Table: b.table, Name: "answered_" + f.name, Concatenation: true, Dynamic: true, HasTimeout: true, Timeout: bypassTimeout, Size: maxBypassed,
		KeyType: nftables.MustConcatSetType(f.addr, f.addr, nftables.TypeInetService, nftables.TypeInetService),
	}
	if err := b.addSet(set, nil); err != nil {
		return err
	}
	ports := reg0 + 2*f.words()
	ends := []expr.Any{
		&expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: f.source, Len: 2 * f.addrBytes},
		&expr.Payload{DestRegister: ports, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Payload{DestRegister: ports + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
	}
	b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: b.invalidChain(), Exprs: slices.Concat(f.match(), hasFlags(tcpSYN|tcpACK, tcpSYN|tcpACK), ends, []expr.Any{
		&expr.Dynset{SrcRegKey: reg0, SetName: set.Name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_UPDATE, Timeout: bypassTimeout},
	})})
	for _, chain := range []*nftables.Chain{b.midstreamChain(), postrouting} {
		b.rule(chain, f.match(), isProtocol(unix.IPPROTO_TCP), ends,
			[]expr.Any{&expr.Lookup{SourceRegister: reg0, SetName: set.Name, SetID: set.ID}}, verdict(expr.VerdictReturn))
	}
	return nil
}
