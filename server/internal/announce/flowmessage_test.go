package announce

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/l4/flow"
)

func FuzzFlowMessage(f *testing.F) {
	key := flow.Key{Client: netip.MustParseAddrPort("192.0.2.1:4000"), Local: netip.MustParseAddrPort("192.0.2.10:53")}
	list := flowMessage{7, []listedFlow{{key, time.Second}}}.encode()
	f.Add(list)
	f.Add(list[:len(list)-1])
	f.Add(flowMessage{id: 7}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, ok := decodeFlowMessage(b)
		if (ok || bytes.Equal(b, list)) && !bytes.Equal(m.encode(), b) {
			t.Errorf("got %x after decoding and encoding, want %x", m.encode(), b)
		}
	})
}
