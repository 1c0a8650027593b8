package geoip

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

var sample = weirtest.CountryDatabase(map[string]string{"192.0.2.0/25": "DE", "198.51.100.0/24": "ZZ"})

func TestDatabase(t *testing.T) {
	d, err := Parse(sample)
	if err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]Country{"192.0.2.127": {'D', 'E'}, "192.0.2.128": {}, "198.51.100.1": {}, "2001:db8::1": {}} {
		if got := d.Country(netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s: got %q, want %q", addr, got, want)
		}
	}
	addr := netip.MustParseAddr("192.0.2.1")
	if n := weirtest.AllocsPerRun(100, func() { d.Country(addr) }); n != 0 {
		t.Errorf("a lookup allocates %v times", n)
	}
	for _, bad := range [][]byte{nil, sample[:len(sample)/2], weirtest.CountryDatabase(nil)} {
		if _, err := Parse(bad); err == nil {
			t.Errorf("accepted %q", bad)
		}
	}
}
