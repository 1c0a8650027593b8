package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestKeysForHAProxyUsers(t *testing.T) {
	const (
		socket = `admin: { haproxySockets: [ { %s } ] }`
		tcp    = `listen: { a: { address: ":1", servers: [10.0.0.1], %s } }`
		udp    = `listen: { a: { address: ":1/udp", servers: [10.0.0.1], %s } }`
	)
	for _, tt := range []struct{ document, keys, want string }{
		{socket, `path: /a, mode: "660", user: "0", level: admin`, "<nil>"},
		{socket, `path: a`, "not an absolute path"},
		{socket, `path: /a, mode: "4755"`, "not an octal"},
		{socket, `path: /a }, { path: //a`, "another socket"},
		{tcp, `whenFull: wait, strategy: first, sourceAddress: 10.0.0.0/8, forwarding: auto`, "<nil>"},
		{tcp, `whenFull: wait, forwarding: kernel`, "needs the relay"},
		{tcp, `strategy: first, forwarding: kernel`, "needs the relay"},
		{tcp, `strategy: first, rebalance: 1s`, "contradicts"},
		{tcp, `sourceAddress: 10.0.0.2, forwarding: kernel`, "needs the relay"},
		{tcp, `sourceAddress: 10.0.0.2, forwarding: kernel, tls: { passthrough: true }`, "<nil>"},
		{udp, `sourceAddress: 10.0.0.2, forwarding: kernel`, "needs the relay"},
		{tcp, `sourceAddress: 0.0.0.0`, "to connect from"},
		{tcp, `sourceAddress: "10.0.0.2:80"`, "to connect from"},
		{tcp, `serversTransport: { proxyProtocol: { version: 1, tlvs: [alpn] } }`, "has no TLVs"},
		{tcp, `serversTransport: { proxyProtocol: { tlvs: [sni] } }`, "unknown TLV"},
		{udp, `serversTransport: { proxyProtocol: { tlvs: [alpn] } }`, "no effect for UDP"},
	} {
		if _, err := Parse("a.yaml", fmt.Appendf(nil, tt.document, tt.keys)); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %s", tt.keys, err, tt.want)
		}
	}
}
