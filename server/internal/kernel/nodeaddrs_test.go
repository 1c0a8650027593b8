package kernel

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/clustertag"
)

func TestNodeKeepsServersWithNewAddresses(t *testing.T) {
	servers := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:5432"), netip.MustParseAddrPort("[2001:db8::1]:6379")}
	current := append([]byte(clustertag.HostAddrs), completeList.AsSlice()...)
	var n nodeAddrs
	n.receive("lb1", localServersMessage(servers))
	n.receive("lb1", current)
	if got := n.byNode["lb1"]; !got.Complete || !slices.Equal(got.Servers, servers) {
		t.Errorf("got %+v, want a complete list and the servers %v", got, servers)
	}
	if n.receive("lb1", []byte(clustertag.HostAddrs)) {
		t.Error("a list without its first entry is accepted")
	}
}

func FuzzLocalServers(f *testing.F) {
	f.Add([]byte{})
	f.Add(make([]byte, serverSize))
	f.Add(make([]byte, serverSize+1))
	f.Add(make([]byte, (maxNodeServers+1)*serverSize))
	f.Fuzz(func(t *testing.T, list []byte) {
		message := append([]byte(clustertag.LocalServers), list...)
		var n nodeAddrs
		if !n.receive("lb1", message) {
			return
		}
		if again := localServersMessage(n.byNode["lb1"].Servers); !slices.Equal(again, message) {
			t.Errorf("%x is encoded again as %x", message, again)
		}
	})
}
