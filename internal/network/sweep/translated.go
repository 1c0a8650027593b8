package sweep

import (
	"fmt"
	"net/netip"

	"github.com/ti-mo/conntrack"
)

// The states of enum tcp_conntrack. Those below timeWait belong to connections that have not ended.
const (
	established = 3
	timeWait    = 7
)

// Translated lists the open TCP connections to matching addresses that destination NAT has sent elsewhere, as
// kube-proxy's rules do. Such connections have no socket on this host, so they cannot be destroyed.
func Translated(match func(local netip.Addr) bool) (found []Socket, _ error) {
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return nil, fmt.Errorf("list conntrack entries: %w", err)
	}
	defer conn.Close()
	flows, err := conn.DumpFilter(conntrack.NewFilter().Status(conntrack.StatusSeenReply), nil)
	if err != nil {
		return nil, fmt.Errorf("list conntrack entries: %w", err)
	}
	for _, f := range flows {
		ip, ports, tcp := f.TupleOrig.IP, f.TupleOrig.Proto, f.ProtoInfo.TCP
		translated := f.Status.DstNAT() || f.TupleReply.IP.SourceAddress != ip.DestinationAddress // IPVS sets no status
		if tcp != nil && tcp.State < timeWait && translated && f.Status.SeenReply() && match(ip.DestinationAddress) {
			local := netip.AddrPortFrom(ip.DestinationAddress, ports.DestinationPort)
			client := netip.AddrPortFrom(ip.SourceAddress, ports.SourcePort)
			found = append(found, Socket{End: ClientEnd(local, client), Opening: tcp.State < established})
		}
	}
	return found, nil
}
