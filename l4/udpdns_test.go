package l4

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// dnsSockets are the options of an entrypoint for DNS only.
var dnsSockets = &SharedSockets{Protocol: flow.DNS}

// dnsQuery returns a query for a name with one label of up to 63 bytes.
func dnsQuery(id uint16, label string) string {
	q := binary.BigEndian.AppendUint16(nil, id)
	q = append(q, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, byte(len(label)))
	q = append(q, label...)
	return string(append(q, 0, 0, 1, 0, 1))
}

// dnsAnswer returns the response of dnsServer to dnsQuery.
func dnsAnswer(id uint16, label string) string {
	query := dnsQuery(id, label)
	return query[:2] + "\x81" + query[3:]
}

// dnsServer starts a server that returns each query as its response, and ignores names that start with "silent".
func dnsServer(t testing.TB) *weirtest.DatagramServer {
	t.Helper()
	return weirtest.ServeUDP(t, func(_ netip.AddrPort, query []byte) [][]byte {
		if len(query) < 13 || strings.HasPrefix(string(query[13:]), "silent") {
			return nil
		}
		query[2] |= 0x80
		return [][]byte{query}
	})
}

func TestOnlyDNSResponsesMayBeFragmented(t *testing.T) {
	const omit = 5 // IP_PMTUDISC_OMIT
	b := newUDPTestServer(t, Options{})
	service, _ := b.service(upstream.Options{})
	sockets := b.bind(netip.MustParseAddrPort("127.0.0.1:0"))
	fd := sockets.perLoop[0][0].FD()
	e := b.openOn(sockets, UDPOptions{}, nil)
	for _, shared := range []*SharedSockets{nil, dnsSockets, nil} {
		e.Set(e.settings.UDPOptions, &UDPRoute{Service: service, Shared: shared})
		mode, err := syscall.GetsockoptInt(fd, syscall.SOL_IP, syscall.IP_MTU_DISCOVER)
		if isDNS := shared != nil; err != nil || (mode == omit) != isDNS {
			t.Errorf("DNS %t: got IP_MTU_DISCOVER %d, %v", isDNS, mode, err)
		}
	}
}
