package l4

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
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
