package nat

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/nft"
)

const probeTablePrefix = "weir_probe"

// probeLinkName matches the sending end of a prober's veth pair. The digits are the suffix of the prober's table.
var probeLinkName = regexp.MustCompile(`^weir([0-9a-f]{8})a$`)

// probeMAC is the address of the receiving end.
var probeMAC = net.HardwareAddr(nft.FirewallProbeMAC)

// prober tests whether the host's firewall forwards a packet. It sends the packet into a veth pair, where a tc filter
// redirects it to the ingress of the interface that real traffic uses. The prober's table translates and marks the
// packet as usual, and drops it after the firewall, along with any error that the firewall sends in reply. The table is
// process-owned, so it exists for as long as any probe does.
type prober struct {
	routes     *netlink.Handle
	host       nft.Host
	table      *nft.Table
	in, out    netlink.Link // the receiving and the sending end; nil until created
	socket     int          // -1 if not open
	secret     [8]byte      // identifies probes
	lastID     uint32
	filters    map[int]bool // interfaces that have a filter
	dummyRules []*netlink.Rule

	knownRoutes map[routeQuery]netlink.Route // a cache for one round
}

// openProber needs CAP_NET_ADMIN, CAP_NET_RAW, packet sockets, and Linux 5.12.
func openProber() (*prober, error) {
	p := &prober{socket: -1, filters: make(map[int]bool), knownRoutes: make(map[routeQuery]netlink.Route)}
	_, _ = rand.Read(p.secret[:]) // never fails
	if err := p.open(); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (p *prober) open() (err error) {
	if p.socket, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0); err != nil {
		return fmt.Errorf("open a packet socket: %w", err)
	}
	if p.routes, err = netlink.NewHandle(unix.NETLINK_ROUTE); err != nil {
		return err
	}
	if p.table, err = p.host.ProcessTable(probeTablePrefix, nil); err != nil {
		return err
	}
	if !p.table.Owned() {
		return errors.New("the kernel has no owned nftables tables")
	}
	if err := p.table.Load(p.addRules); err != nil {
		return fmt.Errorf("load nftables rules: %w", err)
	}
	name := "weir" + strings.TrimSpace(strings.TrimPrefix(p.table.Name(), probeTablePrefix+"_"))
	pair := netlink.NewVeth(netlink.NewLinkAttrs())
	pair.Name, pair.PeerName, pair.PeerHardwareAddr = name+"a", name+"b", probeMAC
	if err := p.routes.LinkAdd(pair); err != nil {
		return fmt.Errorf("create a veth pair: %w", err)
	}
	p.out = pair
	if p.in, err = p.routes.LinkByName(pair.PeerName); err != nil {
		return err
	}
	for _, link := range []netlink.Link{p.in, p.out} {
		const noAddress = 1                                 // IN6_ADDR_GEN_MODE_NONE
		_ = p.routes.LinkSetIP6AddrGenMode(link, noAddress) // fails without IPv6
		if err := p.routes.LinkSetUp(link); err != nil {
			return err
		}
	}
	return nil
}

// close removes the veth pair before the table, which has to drop probes that are still queued.
func (p *prober) close() {
	if p.socket >= 0 {
		_ = unix.Close(p.socket)
	}
	for _, r := range p.dummyRules {
		_ = p.routes.RuleDel(r) // harmless without the veth pair
	}
	if p.out != nil {
		_ = p.routes.LinkDel(p.out) // otherwise removeProbeLinks deletes it
	}
	if p.routes != nil {
		p.routes.Close()
	}
	p.host.Close()
}

// removeProbeLinks deletes the veth pairs of killed processes, on a best-effort basis.
func removeProbeLinks() {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return
	}
	defer h.Close()
	links, _ := h.LinkList() // first, because a prober creates its table before its links
	tables, err := nft.ProcessTables(probeTablePrefix)
	for _, link := range links {
		m := probeLinkName.FindStringSubmatch(link.Attrs().Name)
		isItsTable := func(name string) bool { return strings.HasPrefix(name, probeTablePrefix+"_"+m[1]) }
		if err == nil && m != nil && link.Type() == "veth" && !slices.ContainsFunc(tables, isItsTable) {
			_ = h.LinkDel(link)
		}
	}
}

// Sets of probe IDs.
const (
	enteredSet = "entered" // probes that reached DNAT
	passedSet  = "passed"  // probes that the firewall accepted
)

// readResult adds the result of one probe to the outcome of its group.
func (p *prober) readResult(id uint32, sent *probe, o *outcome) error {
	if o.passed != nil {
		return nil
	}
	table, key := tableOf(p.table.Name()), binary.BigEndian.AppendUint32(nil, id)
	passed, err := p.host.HasElement(table, passedSet, key)
	switch {
	case passed:
		*o = outcome{passed: sent, entered: true}
	case err == nil && !o.entered:
		o.entered, err = p.host.HasElement(table, enteredSet, key)
	}
	return err
}

func (p *prober) addRules(c *nft.Contents) {
	b := &batch{Contents: c}
	hasSecret := func(offset uint32) []expr.Any { return equals(loadL4(reg0, offset, 8), p.secret[:]...) }
	record := make(map[string][]expr.Any)
	for _, name := range []string{enteredSet, passedSet} {
		set := &nftables.Set{
			Table: b.Table, Name: name, KeyType: nftables.TypeMark, Dynamic: true, HasTimeout: true,
			Timeout: 2 * time.Second,
		}
		b.AddSet(set, nil)
		record[name] = []expr.Any{loadL4(reg0, probeID, 4), addTo(set)}
	}
	drop := verdict(expr.VerdictDrop)
	arrived := b.Chain("arrived")
	passed := b.Chain("through")
	b.Rule(b.natChain("arriving", nftables.ChainHookPrerouting, beforeDNAT-2), hasSecret(probeSecret), goTo(arrived))
	b.Rule(arrived, []expr.Any{&expr.Immediate{Register: reg0, Data: native32(markOwner | keepClientFlag)}}, setMark())
	b.Rule(arrived, record[enteredSet])
	for _, f := range families {
		b.translateProbes(arrived, f)
	}
	postrouting := b.filterChainAt("leaving", nftables.ChainHookPostrouting, beforeSNAT-2)
	b.Rule(postrouting, hasSecret(probeSecret), goTo(passed))
	b.Rule(passed, record[passedSet])
	b.Rule(passed, drop)
	b.Rule(b.filterChainAt("local", nftables.ChainHookInput, beforeConntrack), hasSecret(probeSecret), drop)

	// ICMP messages quote the probe. IPv6 redirects have two addresses and one or two options before the quote.
	errs := b.filterChainAt("errors", nftables.ChainHookOutput, beforeConntrack)
	b.Rule(errs, isProtocol(unix.IPPROTO_ICMP), hasSecret(icmpLayouts[0].port+probeSecret), drop)
	for _, options := range []uint32{0, 40, 48} {
		b.Rule(errs, isProtocol(unix.IPPROTO_ICMPV6), hasSecret(icmpLayouts[1].port+options+probeSecret), drop)
	}
	// A reset acknowledges a SYN, and has the acknowledgment number of any other segment as its sequence number.
	number := binary.BigEndian.Uint32(p.secret[:])
	for offset, want := range map[uint32]uint32{4: number, 8: number + 1 + probeSize - tcpHeader} {
		b.Rule(errs, isProtocol(unix.IPPROTO_TCP), hasFlags(tcpRST, tcpRST),
			equals(loadL4(reg0, offset, 4), binary.BigEndian.AppendUint32(nil, want)...), drop)
	}
}

// translateProbes sends probes to the server in their body. nft 1.1 accepts no raw bytes as the target of DNAT, so the
// server first changes places with the destination in the headers. That keeps the TCP or UDP checksum valid.
func (b *batch) translateProbes(chain *nftables.Chain, f family) {
	const checksumOffset, portOffset = 10, 2
	hasServer := equals(loadL4(reg0, probeTranslate, 1), f.protocol)
	dest := expr.Payload{Offset: f.dest, Len: f.addrBytes}
	if f.protocol == unix.NFPROTO_IPV4 {
		dest.CsumType = expr.CsumTypeInet
		dest.CsumOffset = checksumOffset
	}
	destPort := expr.Payload{Offset: f.dest + f.addrBytes + portOffset, Len: 2} // probes have no IP options
	b.Rule(chain, hasServer, swapWithBody(dest, probeServer), swapWithBody(destPort, probeServerPort))
	port := reg0 + f.words()
	for _, protocol := range protocols {
		b.Rule(chain, f.match(), isProtocol(protocol), hasServer, []expr.Any{
			f.loadDest(), loadL4(port, portOffset, 2),
			&expr.NAT{Type: expr.NATTypeDestNAT, Family: uint32(f.protocol), RegAddrMin: reg0, RegProtoMin: port},
		})
	}
}

// swapWithBody exchanges a field, whose offset counts from the network header, with the bytes at an offset in a probe.
func swapWithBody(field expr.Payload, offset uint32) []expr.Any {
	const saved = reg0 + 4
	field.OperationType = expr.PayloadWrite
	field.Base = expr.PayloadBaseNetworkHeader
	field.SourceRegister = reg0
	body := expr.Payload{
		OperationType: expr.PayloadWrite, Base: expr.PayloadBaseTransportHeader, SourceRegister: saved, Offset: offset,
		Len: field.Len,
	}
	return []expr.Any{loadL3(saved, field.Offset, field.Len), loadL4(reg0, offset, field.Len), &field, &body}
}

// redirect adds a tc filter that delivers frames from macOf(link) to the ingress of that interface.
func (p *prober) redirect(link int) error {
	in := p.in.Attrs().Index
	if link == in || p.filters[link] {
		return nil
	}
	ingress := netlink.MakeHandle(0xffff, 0)
	if len(p.filters) == 0 {
		attrs := netlink.QdiscAttrs{LinkIndex: in, Handle: ingress, Parent: netlink.HANDLE_INGRESS}
		if err := p.routes.QdiscAdd(&netlink.Ingress{QdiscAttrs: attrs}); err != nil {
			return fmt.Errorf("add an ingress qdisc: %w", err)
		}
	}
	action := netlink.NewMirredAction(link)
	action.MirredAction = netlink.TCA_INGRESS_REDIR
	const sourceMAC = -8 // offset from the IP header
	err := p.routes.FilterAdd(&netlink.U32{
		FilterAttrs: netlink.FilterAttrs{LinkIndex: in, Parent: ingress, Priority: 1, Protocol: unix.ETH_P_ALL},
		Sel: &netlink.TcU32Sel{
			Flags: nl.TC_U32_TERMINAL,
			Keys:  []netlink.TcU32Key{{Off: sourceMAC, Mask: 0xffffffff, Val: binary.BigEndian.Uint32(macOf(link))}},
		},
		Actions: []netlink.Action{action},
	})
	if err != nil {
		return fmt.Errorf("add a tc filter with the action mirred: %w", err)
	}
	p.filters[link] = true
	return nil
}

type outcome struct {
	passed  *probe // a probe that the firewall accepted, or nil
	entered bool   // a probe reached the firewall
}

func (o outcome) dropped() bool { return o.entered && o.passed == nil }

// sendGroups sends groups of probes, and waits until one probe of each group has passed or the timeout expires. It
// retries the failed groups once.
func (p *prober) sendGroups(groups [][]probe, timeout time.Duration) ([]outcome, error) {
	type place struct{ group, index int }
	outcomes, sent := make([]outcome, len(groups)), make(map[uint32]place)
	for range 2 {
		for i, group := range groups {
			for k := 0; k < len(group) && outcomes[i].passed == nil; k++ {
				if err := p.send(group[k]); err != nil {
					return nil, err
				}
				sent[p.lastID] = place{i, k}
			}
		}
		for _, wait := range []time.Duration{0, timeout / 2} {
			time.Sleep(wait)
			for id, at := range sent {
				if err := p.readResult(id, &groups[at.group][at.index], &outcomes[at.group]); err != nil {
					return nil, fmt.Errorf("read the results of probes: %w", err)
				}
			}
			if !slices.ContainsFunc(outcomes, func(o outcome) bool { return o.passed == nil }) {
				return outcomes, nil
			}
		}
	}
	return outcomes, nil
}

func (p *prober) send(r probe) error {
	if err := p.redirect(r.link); err != nil {
		return err
	}
	p.lastID++
	frame := r.frame(p.secret, p.lastID)
	to := &unix.SockaddrLinklayer{Ifindex: p.out.Attrs().Index, Protocol: binary.NativeEndian.Uint16(frame[12:])}
	if err := unix.Sendto(p.socket, frame, 0, to); err != nil {
		return fmt.Errorf("send a probe: %w", err)
	}
	return nil
}

// addDummySubnet gives the veth pair a subnet in place of one that the host does not have yet, and returns a client in
// it. That client's packets get a default route if the host has no route for them.
func (p *prober) addDummySubnet(f family) (client netip.Addr, err error) {
	const table, priority = replyRoutes + 1, 57000 // after the rule for the main table

	clear(p.knownRoutes)
	own := netip.MustParsePrefix([...]string{"198.18.87.1/30", "2001:2::5701/126"}[f.index()]) // benchmarking ranges
	mask := net.CIDRMask(own.Bits(), own.Addr().BitLen())
	addr := &netlink.Addr{IPNet: &net.IPNet{IP: own.Addr().AsSlice(), Mask: mask}, Flags: unix.IFA_F_NODAD}
	if err := p.routes.AddrAdd(p.in, addr); err != nil {
		if errors.Is(err, unix.EEXIST) {
			err = nil
		}
		return own.Addr().Next(), err
	}
	out := p.out.Attrs().Index
	route := &netlink.Route{Table: table, LinkIndex: out, Priority: out, Dst: f.defaultPrefix()}
	if err := p.routes.RouteAdd(route); err != nil {
		return client, err
	}
	r := netlink.NewRule()
	r.Family, r.Priority, r.Table, r.IifName = f.domain(), priority, table, p.in.Attrs().Name
	p.dummyRules = append(p.dummyRules, r)
	return own.Addr().Next(), p.routes.RuleAdd(r)
}
