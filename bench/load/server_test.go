package load

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/pires/go-proxyproto"
)

// ask connects to a server and does one exchange.
func ask(addr string, request []byte) (string, error) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	if _, err := c.Write(request); err != nil {
		return "", err
	}
	said, err := io.ReadAll(c)
	return string(said), err
}

// A server with Everywhere answers at every loopback address.
func TestEverywhere(t *testing.T) {
	kind := Exchange{Request: 64, Answer: 128, Close: true}
	addr := netip.MustParseAddrPort(serveAs(t, ServerSpec{Kinds: []Exchange{kind}, Everywhere: true}))
	for _, host := range []string{"127.0.0.1", "127.96.0.1", "127.96.39.16"} {
		got, err := ask(netip.AddrPortFrom(netip.MustParseAddr(host), addr.Port()).String(), pattern(kind.Request))
		if err != nil || got != string(pattern(kind.Answer)) {
			t.Errorf("%s answers %q, %v", host, got, err)
		}
	}
}

// The server accepts PROXY headers of both versions, however they are split, and reports those that name another client.
func TestPROXYHeaders(t *testing.T) {
	header := func(version byte, from string) []byte {
		source := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(from))
		b, err := proxyproto.HeaderProxyFromAddrs(version, source, net.TCPAddrFromAddrPort(proxyDestination)).Format()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, tt := range map[string]struct {
		header []byte
		ok     bool
	}{
		"version 1":                 {header: header(1, "198.51.100.7:1234"), ok: true},
		"version 2":                 {header: header(2, "198.51.100.7:1234"), ok: true},
		"the balancer's own":        {header: header(2, "127.0.0.1:1234")},
		"the balancer's own, first": {header: header(1, "127.0.0.1:1234")},
		"none":                      {header: pattern(200)},
		"without an end":            {header: []byte("PROXY TCP4 " + strings.Repeat("1", 200))},
		"none of TCP":               {header: []byte("PROXY UNKNOWN\r\n")},
		"too long":                  {header: append([]byte(proxySignature), append([]byte{0x21, 0x11, 0xff, 0xff}, make([]byte, small)...)...)},
	} {
		t.Run(name, func(t *testing.T) {
			n := 0
			var err error
			for end := 0; end <= len(tt.header) && n == 0 && err == nil; end++ {
				n, err = parseProxyHeader(tt.header[:end])
			}
			if tt.ok != (err == nil && n == len(tt.header)) || (!tt.ok && !errors.Is(err, errProxyHeader)) {
				t.Errorf("%d of %d bytes, %v", n, len(tt.header), err)
			}
			kind := Exchange{Request: 64, Answer: 128, Close: true, Proxy: true}
			said, err := ask(serve(t, kind), append(tt.header, pattern(kind.Request)...))
			if (said == string(pattern(kind.Answer))) != tt.ok {
				t.Errorf("the server says %q, %v", said, err)
			}
		})
	}
}
